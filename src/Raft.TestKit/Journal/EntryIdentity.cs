using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>A fingerprint of a log entry, which the invariant checks compare.</summary>
/// <param name="Term">The entry's term.</param>
/// <param name="Content">A digest of the entry's other fields.</param>
internal readonly record struct EntryIdentity(long Term, ulong Content)
{
    public static EntryIdentity Of(LogEntry entry) => new(
        entry.Term,
        Mix(
            entry.Session,
            Digest.Of(
                entry.Extensions.Span,
                Digest.Of(
                    entry.Data.Bytes.Span, Digest.Mix(Digest.Mix(Digest.Start, (ulong)entry.Kind), (ulong)entry.Timestamp)))));

    private static ulong Mix(CommandSession? session, ulong digest) => session is null
        ? digest
        : Digest.Mix(
            Digest.Mix(Digest.Mix(digest, (ulong)session.SessionId), (ulong)session.Sequence),
            Digest.Mix((ulong)session.LowestPendingSequence, (ulong)(session.PreviousSequence ?? -1)));
}
