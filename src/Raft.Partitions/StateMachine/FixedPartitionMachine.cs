using System.Buffers.Binary;
using Raft.Actors.Protocol.Serialization;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.StateMachine;

/// <summary>
/// The state machine of a fixed partition, whose hash slots never move. It wraps a single durable state machine for all its
/// slots, so a request is routed by one slot but may access any slot of the partition. The wrapper's own state is prepended
/// as a header to each snapshot, and to the bookmark (the record of the last applied entry that each commit stores).
/// </summary>
internal sealed class FixedPartitionMachine(IDurableStateMachine state, PayloadCodec codec)
    : IDurableStateMachine, IConfigurationObserver, IVersionedStateMachine, IRestoreObserver, IStateMachineWrapper,
        IDiskReserveRule, IBackupSource, IOperatorRule
{
    // The header's first byte. It cannot be confused with a bookmark without a header, which starts with a small format
    // number.
    private const byte HeaderTag = 0xF7;
    private const int HeaderOffset = 1 + sizeof(int);

    private Header _header = new(null, new Members(0, []));

    public IStateMachine Inner => state;

    public int SupportedVersion => (state as IVersionedStateMachine)?.SupportedVersion ?? 0;

    public ReadOnlyMemory<byte> Open(string directory)
    {
        var bookmark = state.Open(directory);
        if (!bookmark.IsEmpty)
        {
            _header = ReadHeader(ref bookmark)
                ?? throw new InvalidDataException($"{directory} holds the state of an unpartitioned group; move it away");
        }

        return bookmark;
    }

    public object? Apply(in Command command)
    {
        if (Serves(command.Extensions.Span))
        {
            return SlotEnvelope.WrapResult(state.Apply(command with { Extensions = command.Extensions[SlotEnvelope.Length..] }));
        }

        // An application's command for another partition's slot is never a control command, whatever its bytes are.
        var isForSlot = SlotEnvelope.SlotOf(command.Extensions.Span) is not null;
        var step = isForSlot ? null : PartitionJson.TryRead<PartitionCommand>(command.Bytes);
        if (step is StartPartitionEpoch)
        {
            Epoch.RecoveryAt(command).StartIn(state);
            return PartitionJson.Write(new StepResult(IsDone: true));
        }

        if (step is not OpenPartition { Slots: [_, ..], Map: not null } open)
        {
            return SlotEnvelope.Refusal;
        }

        // This partition replaces a lost one. A recovered partition has started its epoch with the forced configuration.
        if (open.Fence > 0 && _header.Partition is null)
        {
            Epoch.RecoveryAt(command).StartIn(state);
        }

        _header = _header with
        {
            Partition = _header.Partition ?? new(open.Map, new SlotRange(open.Slots[0], open.Slots.Length)),
        };
        return PartitionJson.Write(new StepResult(IsDone: true));
    }

    public object? Query(object query) =>
        Unwrap(query) is { } innerQuery ? SlotEnvelope.WrapResult(state.Query(innerQuery))
        : PartitionJson.TryRead<PartitionQuery>(query) switch
        {
            ReadMembers => PartitionJson.Write(_header.Members),
            ReadOwnership => PartitionJson.Write(new Ownership(
                _header.Partition?.Slots is { } slots ? [.. Enumerable.Range(slots.First, slots.Count)] : [],
                Frozen: [], OpenMove: null, Concluded: 0, _header.Members)),
            _ => SlotEnvelope.Refusal,
        };

    public Func<object?>? BeginQuery(object query) =>
        Unwrap(query) is { } innerQuery && state.BeginQuery(innerQuery) is { } work
            ? () => SlotEnvelope.WrapResult(work())
            : null;

    public void OnConfiguration(long index, Configuration configuration) =>
        _header = _header with { Members = Members.Of(index, configuration) };

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        var header = PartitionJson.Write(_header);
        byte[] whole = [HeaderTag, 0, 0, 0, 0, .. header, .. bookmark.Span];
        BinaryPrimitives.WriteInt32LittleEndian(whole.AsSpan(1), header.Length);
        state.Commit(whole);
    }

    public void Sync() => state.Sync();

    public IEnumerable<long> Scrub() => state.Scrub();

    public bool ReleaseSpace() => state.ReleaseSpace();

    public bool EraseDeleted() => state.EraseDeleted();

    public bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions) =>
        SlotEnvelope.SlotOf(extensions.Span) is null
            ? PartitionJson.TryRead<PartitionCommand>(command) is OpenPartition or StartPartitionEpoch
            : state is IDiskReserveRule rule && rule.MayUseDiskReserve(command, extensions[SlotEnvelope.Length..]);

    bool IOperatorRule.RequiresOperator(ReadOnlySpan<byte> command, ReadOnlySpan<byte> extensions) =>
        SlotEnvelope.RequiresOperator(Inner, command, extensions);

    public ReadOnlyMemory<byte> Mark() => state.Mark();

    public IStateMachineSnapshot TakeSnapshot()
    {
        var header = _header;
        var view = state.TakeSnapshot();
        var snapshot = new BlockSnapshot([PartitionJson.Write(header)], view);

        // The member list is excluded from the comparison between replicas, because it only mirrors the Raft configuration in
        // the log.
        return view is ICanonicalSnapshot canonical
            ? snapshot.AsCanonical(
                () => $"fixed-partition/1 {canonical.Format}",
                () => canonical.CanonicalBlocks().Prepend(PartitionJson.Write(header.Partition)))
            : snapshot;
    }

    public IStateMachineSnapshot TakeChanges(ReadOnlyMemory<byte> mark) =>
        new BlockSnapshot([PartitionJson.Write(_header)], state.TakeChanges(mark));

    public IStateMachineSnapshot TakeBackup(ReadOnlyMemory<byte> selection, long index, long logTime) =>
        ((IBackupSource)state).TakeBackup(selection, index, logTime);

    public IStateMachineRestore BeginRestore() => new Restore(this, state.BeginRestore());

    public void OnRestored(long revision) => (state as IRestoreObserver)?.OnRestored(revision);

    public void OnEpochStarted(Epoch epoch) => (state as IRestoreObserver)?.OnEpochStarted(epoch);

    public void Dispose() => state.Dispose();

    /// <summary>
    /// Strips the partition header from the bookmark stored with a commit, and returns the header; null if there is none.
    /// </summary>
    private static Header? ReadHeader(ref ReadOnlyMemory<byte> bookmark)
    {
        if (bookmark.Length < HeaderOffset || bookmark.Span[0] != HeaderTag)
        {
            return null;
        }

        var length = BinaryPrimitives.ReadUInt32LittleEndian(bookmark.Span[1..]);
        var end = HeaderOffset + (int)Math.Min(length, bookmark.Length - HeaderOffset);
        var header = PartitionJson.Read<Header>(bookmark[HeaderOffset..end]);
        bookmark = bookmark[end..];
        return header;
    }

    private bool Serves(ReadOnlySpan<byte> envelope) =>
        SlotEnvelope.SlotOf(envelope) is { } slot && _header.Partition?.Slots.Contains(slot) == true;

    /// <summary>
    /// Returns the application's query from an envelope; null if there is no envelope, or its slot belongs to another
    /// partition.
    /// </summary>
    private object? Unwrap(object query) =>
        SlotEnvelope.BytesOf(query) is { } bytes && Serves(bytes.Span) ? SlotEnvelope.QueryOf(bytes, codec) : null;

    private sealed record Header(FixedPartition? Partition, Members Members);

    private sealed class Restore(FixedPartitionMachine machine, IStateMachineRestore state) : IStateMachineRestore
    {
        private Header? _header;

        public void Add(ReadOnlyMemory<byte> block)
        {
            if (_header is null)
            {
                _header = PartitionJson.Read<Header>(block);
            }
            else
            {
                state.Add(block);
            }
        }

        public void Check() => throw BlockSnapshot.ManualRestoreNotSupported();

        public void Complete()
        {
            var header = _header ?? throw new InvalidDataException("the snapshot has no header");
            state.Complete();
            machine._header = header;
        }

        public void Dispose() => state.Dispose();
    }
}
