using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Sessions;

namespace Raft.Actors.StateMachine.Exporting;

/// <summary>The first block of a <see cref="ReplicaImage"/>: the last entry that the replica has applied.</summary>
/// <param name="Index">The entry's index.</param>
/// <param name="Term">Its term.</param>
/// <param name="Timestamp">Its timestamp, in milliseconds since the Unix epoch.</param>
/// <param name="Version">The state machine version at that entry.</param>
internal sealed record ImageHead(long Index, long Term, long Timestamp, int Version)
{
    /// <summary>The group's level at that entry.</summary>
    public int Level { get; init; } = GroupLevel.First;

    /// <exception cref="MalformedMessageException">The block is malformed, or was written by another release.</exception>
    public static ImageHead Read(ReadOnlyMemory<byte> block)
    {
        var reader = new WireReader(block);
        StoredFormats.ReplicaImage.Check(reader.Byte());
        var (index, term, timestamp) = (reader.Index(), reader.Index(), reader.Signed());
        var (level, version) = LevelFormat.Read(ref reader);
        reader.End();
        return new ImageHead(index, term, timestamp, version) { Level = level };
    }

    public byte[] Write()
    {
        var writer = new WireWriter(64);
        writer.Byte(StoredFormats.ReplicaImage.WrittenAt(Level));
        writer.Index(Index);
        writer.Index(Term);
        writer.Signed(Timestamp);
        LevelFormat.Write(ref writer, Level, Version);
        return writer.ToArray();
    }
}

/// <summary>
/// A view of everything that later entries depend on, which is the base of a log archive. A manual backup has only the state
/// machine's blocks, so the log cannot be replayed on it.
/// </summary>
/// <remarks>
/// The blocks are the <see cref="ImageHead"/>, the sessions, an empty block, the upload of an unfinished restore, another empty
/// block, and the state machine's.
/// </remarks>
internal sealed class ReplicaImage(AppliedState state, IStateMachineSnapshot machine) : IStateMachineSnapshot
{
    private readonly ImageHead _head =
        new(state.LastApplied, state.LastAppliedTerm, state.Sessions.Timestamp, state.Version) { Level = state.Level };

    private readonly ImmutableArray<ReadOnlyMemory<byte>> _sessions = SessionBlocks.Write(state.Sessions);
    private readonly IStateMachineSnapshot? _upload = state.Replacement.Write();

    public IEnumerable<ReadOnlyMemory<byte>> Blocks() => _sessions
        .Prepend(_head.Write())
        .Append(default)
        .Concat(_upload?.Blocks().Where(static block => !block.IsEmpty) ?? [])
        .Append(default)
        .Concat(machine.Blocks());

    public void Dispose()
    {
        using (machine)
        {
            _upload?.Dispose();
        }
    }
}
