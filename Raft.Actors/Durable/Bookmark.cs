using Raft.Actors.Elections;
using Raft.Actors.Log;
using Raft.Actors.Serialization;

namespace Raft.Actors.Durable;

/// <summary>The library's part of a state on disk. It is committed with the state, so the two never part.</summary>
/// <param name="Group">The group whose log made the state.</param>
/// <param name="Index">The last entry that is in the state.</param>
/// <param name="Term">That entry's term.</param>
/// <param name="Version">The version of the commands there.</param>
/// <param name="LastSkip">The index of the last skip that the state has heeded; 0 if there is none.</param>
internal sealed record Bookmark(GroupIdentity Group, long Index, long Term, int Version, long LastSkip)
{
    private const byte Format = 1;

    /// <inheritdoc cref="Protocol.Lineage" />
    public Lineage Lineage => new(Term >> TermLimits.ElectionBits, LastSkip);

    /// <summary>Reads a bookmark, and the bytes of its table of sessions.</summary>
    /// <exception cref="MalformedMessageException">The bytes are damaged, or of a later release.</exception>
    public static Bookmark Read(ReadOnlyMemory<byte> bytes, out ReadOnlyMemory<byte> sessions)
    {
        var reader = new WireReader(bytes);
        JournalFormat.CheckVersion(reader.Byte(), Format, "the bookmark of a state on disk");
        var body = reader.CheckedBody();
        var bookmark = new Bookmark(body.Group(), body.Index(), body.Index(), body.Int(), body.Index());
        sessions = body.Block();
        body.End();
        return bookmark;
    }

    /// <summary>The bytes of the bookmark, with the sessions and the log time at its entry.</summary>
    public byte[] Write(Sessions.SessionTable sessions)
    {
        var writer = new WireWriter(1024);
        writer.Byte(Format);
        writer.Group(Group);
        writer.Index(Index);
        writer.Index(Term);
        writer.Index(Version);
        writer.Index(LastSkip);
        var block = writer.BeginBlock();
        sessions.Write(ref writer);
        writer.EndBlock(block);
        writer.Checksum();
        return writer.ToArray();
    }

    /// <summary>
    /// Whether the state has another entry at the index of a committed one. That happens after a group was recovered from a
    /// shorter log, whose next term is above all earlier ones.
    /// </summary>
    public bool Contradicts(long index, long term) => index == Index ? term != Term : index < Index && term > Term;

    /// <summary>Whether the state was made with the entry that a committed skip leaves out.</summary>
    public bool Ignores(SkippedEntry skip) => skip.At > LastSkip && skip.Index <= Index && Index < skip.At;
}
