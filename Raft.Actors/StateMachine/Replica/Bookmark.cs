using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// The library's metadata that is stored with an on-disk state, such as the last applied entry. It is committed atomically
/// with the state, so the two always match.
/// </summary>
/// <param name="Group">The group whose log produced the state.</param>
/// <param name="Index">The index of the last entry in the state.</param>
/// <param name="Term">The term of that entry.</param>
/// <param name="Version">The state machine version at that entry.</param>
/// <param name="LastSkip">The index of the last skip entry that the state has honored; 0 if there is none.</param>
internal sealed record Bookmark(GroupIdentity Group, long Index, long Term, int Version, long LastSkip)
{
    /// <summary>The group's level at that entry.</summary>
    public int Level { get; init; } = GroupLevel.First;

    /// <summary>The progress of a manual restore; empty if there has never been one.</summary>
    public ReadOnlyMemory<byte> Restore { get; init; }

    /// <summary>
    /// Deserializes the metadata of an on-disk state, and returns the bytes of its session table separately.
    /// </summary>
    /// <exception cref="MalformedMessageException">The bytes are damaged or were written by a later release.</exception>
    public static Bookmark Read(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> sessions)
    {
        var reader = new WireReader(bytes);
        StoredFormats.Bookmark.Check(reader.Byte());
        var body = reader.CheckedBody();
        var (group, index, term) = (body.Group(), body.Index(), body.Index());
        var (level, version) = LevelFormat.Read(ref body);
        var bookmark = new Bookmark(group, index, term, version, body.Index()) { Level = level };
        sessions = body.Block();
        var restore = body.Remaining > 0 ? body.Bytes() : default;
        body.End();
        return bookmark with { Restore = restore };
    }

    /// <summary>
    /// Serializes this metadata together with the session table, which includes the log time of the last applied entry.
    /// </summary>
    public byte[] Write(Sessions.SessionTable sessions)
    {
        var writer = new WireWriter(1024);
        writer.Byte(StoredFormats.Bookmark.WrittenAt(Level));
        writer.Group(Group);
        writer.Index(Index);
        writer.Index(Term);
        LevelFormat.Write(ref writer, Level, Version);
        writer.Index(LastSkip);
        var block = writer.BeginBlock();
        sessions.Write(ref writer);
        writer.EndBlock(block);
        if (!Restore.IsEmpty)
        {
            writer.Bytes(Restore.Span);
        }

        writer.Checksum();
        return writer.ToArray();
    }

    /// <summary>
    /// Returns whether the on-disk state conflicts with a committed entry. This can happen after a forced recovery from a
    /// server with a shorter log, because the group then reuses indexes in a higher term.
    /// </summary>
    public bool Contradicts(long index, long term) => index == Index ? term != Term : index < Index && term > Term;

    /// <summary>Returns whether the state has applied an entry that the group later decided to skip.</summary>
    public bool ViolatesSkip(SkippedEntry skip) => skip.At > LastSkip && skip.Index <= Index && Index < skip.At;
}
