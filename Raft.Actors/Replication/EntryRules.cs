using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Replication;

/// <summary>
/// Validates an AppendEntries message independently of the local log (figure 2). A message that no correct
/// leader could have sent must not be appended.
/// </summary>
internal static class EntryRules
{
    /// <summary>
    /// The highest valid index. Reaching it at a million entries per second would take a hundred thousand years.
    /// </summary>
    public const long MaxIndex = TermLimits.MaxTerm;

    /// <summary>Returns the reason why the message is invalid, or null if it is valid.</summary>
    public static string? GetValidationError(AppendEntries append)
    {
        var entries = append.Entries;
        var term = append.PrevLogTerm;
        if (append.PrevLogIndex < 0 || append.PrevLogIndex > MaxIndex)
        {
            return $"index {append.PrevLogIndex} is out of range";
        }

        if (term > append.Header.Term)
        {
            return $"entry {append.PrevLogIndex} has term {term}, which is later than the leader's term {append.Header.Term}";
        }

        for (var i = 0; i < entries.Length; i++)
        {
            var entry = entries[i];
            if (entry.Index != append.PrevLogIndex + 1 + i)
            {
                return $"found entry {entry.Index} where entry {append.PrevLogIndex + 1 + i} was expected";
            }

            if (entry.Term < term || entry.Term > append.Header.Term)
            {
                return $"entry {entry.Index} has term {entry.Term}, which is not between the preceding entry's term {term} "
                    + $"and the leader's term {append.Header.Term}";
            }

            term = entry.Term;
            if (GetDecodeError(entry) is { } unreadable)
            {
                return $"entry {entry.Index} cannot be decoded: {unreadable}";
            }
        }

        return null;
    }

    /// <summary>Decodes an entry whose data the library itself interprets, and returns the error or null.</summary>
    private static string? GetDecodeError(LogEntry entry)
    {
        if (entry.Kind is not (EntryKind.Configuration or EntryKind.SkipEntry or EntryKind.Witness or EntryKind.EraseResults)
            && !IntegrityFormat.IsCheckEntry(entry) && !ClockFormat.IsIn(entry))
        {
            return null;
        }

        try
        {
            _ = entry.Kind switch
            {
                EntryKind.SkipEntry => SkippedEntry.Of(entry),
                EntryKind.Configuration => ConfigurationCodec.Decode(entry.Data),
                EntryKind.EraseResults => SessionFormat.DecodeEraseResults(entry.Data),
                EntryKind.Barrier or EntryKind.CompleteRestore => ClockFormat.Decode(entry),
                _ => IntegrityFormat.Decode(entry),
            };
            return null;
        }
        catch (MalformedMessageException malformed)
        {
            return malformed.Message;
        }
    }
}
