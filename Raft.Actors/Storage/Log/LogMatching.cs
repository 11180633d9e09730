namespace Raft.Actors.Storage.Log;

/// <summary>
/// The log matching rules of AppendEntries (dissertation 3.5): the follower's consistency check, and the leader's
/// backtracking after a mismatch.
/// </summary>
internal static class LogMatching
{
    /// <summary>
    /// Checks an AppendEntries request against the follower's log, and counts the entries that the log already has.
    /// </summary>
    /// <param name="log">The follower's log.</param>
    /// <param name="prevLogIndex">The index that precedes the first entry.</param>
    /// <param name="prevLogTerm">The leader's term at that index.</param>
    /// <param name="entries">The entries, with consecutive indexes after the previous index.</param>
    public static LogMatch Check(LogView log, long prevLogIndex, long prevLogTerm, ImmutableArray<LogEntry> entries)
    {
        if (prevLogIndex > log.LastIndex)
        {
            return LogMatch.Mismatch(conflictTerm: 0, conflictIndex: log.LastIndex + 1);
        }

        // Entries below the base index were committed before they were compacted, so they match the leader's.
        if (prevLogIndex >= log.BaseIndex && log.TermAt(prevLogIndex) is { } term && term != prevLogTerm)
        {
            return LogMatch.Mismatch(term, Math.Max(log.FirstIndexOfTermAtLeast(term), log.FirstIndex));
        }

        var known = 0;
        while (known < entries.Length
            && (entries[known].Index < log.BaseIndex || log.TermAt(entries[known].Index) == entries[known].Term))
        {
            known++;
        }

        return LogMatch.Matches(prevLogIndex + entries.Length, known);
    }

    /// <summary>
    /// Returns the leader's next index after a mismatch: the index after its own last entry of the conflicting term or, if it
    /// has none, the follower's first index of that term. Each round trip thus skips a whole term (dissertation 3.5).
    /// </summary>
    /// <param name="log">The leader's log.</param>
    /// <param name="rejectedIndex">The previous index that did not match.</param>
    /// <param name="conflictTerm">The follower's term at that index; 0 if its log is too short.</param>
    /// <param name="conflictIndex">The follower's hint.</param>
    public static long NextIndexAfterConflict(LogView log, long rejectedIndex, long conflictTerm, long conflictIndex)
    {
        var next = conflictIndex;
        if (conflictTerm > 0)
        {
            var lastOfTerm = log.FirstIndexOfTermAtLeast(conflictTerm + 1) - 1;
            if (lastOfTerm > log.BaseIndex && log.TermAt(lastOfTerm) == conflictTerm)
            {
                next = lastOfTerm + 1;
            }
        }

        // Regardless of the follower's hint, each mismatch moves the next index back, but never below 1.
        return Math.Clamp(Math.Min(next, rejectedIndex), 1, log.LastIndex + 1);
    }
}

/// <summary>The result of <see cref="LogMatching.Check"/>.</summary>
/// <param name="IsMatch">Whether the log matches at the previous entry.</param>
/// <param name="MatchIndex">
/// On a match, the request's last index. The logs are equal up to it once the entries are appended.
/// </param>
/// <param name="KnownEntries">On a match, the number of leading entries that the log already has.</param>
/// <param name="ConflictTerm">On a mismatch, the follower's term at the previous index; 0 if its log is too short.</param>
/// <param name="ConflictIndex">
/// On a mismatch, the first index of that term, or the index after the last entry if the log is too short.
/// </param>
internal readonly record struct LogMatch(bool IsMatch, long MatchIndex, int KnownEntries, long ConflictTerm, long ConflictIndex)
{
    internal static LogMatch Matches(long matchIndex, int knownEntries) => new(true, matchIndex, knownEntries, 0, 0);

    internal static LogMatch Mismatch(long conflictTerm, long conflictIndex) => new(false, 0, 0, conflictTerm, conflictIndex);
}
