using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>Decides whether a journal needs the events that it has lost.</summary>
internal static class SnapshotCoverage
{
    private static readonly string Appended = MessageTable.ByType[typeof(EntriesAppended)].Manifest;
    private static readonly string Completed = MessageTable.ByType[typeof(SnapshotCompleted)].Manifest;

    /// <summary>Returns whether these events supersede all earlier ones, as if compaction had deleted those.</summary>
    /// <remarks>
    /// A <see cref="SnapshotCompleted"/> repeats the term, the vote and the identities. It does not cover entries that were
    /// appended while the snapshot was written: with a snapshot of entry 10 and a log up to 12, entries 11 and 12 must be here.
    /// </remarks>
    public static bool SupersedesEarlierEvents(IEnumerable<JournalRow> events)
    {
        try
        {
            return HasCoveringSnapshot(events);
        }
        catch (MalformedMessageException)
        {
            // Events that this version cannot read prove nothing, so the caller reports the damage that it found.
            return false;
        }
    }

    private static bool HasCoveringSnapshot(IEnumerable<JournalRow> events)
    {
        var firstIndex = long.MaxValue;
        foreach (var row in events.Where(static row => row.Serializer == RaftMessageSerializer.FixedIdentifier))
        {
            var reader = new WireReader(row.Bytes);
            if (row.Manifest == Appended)
            {
                firstIndex = Math.Min(firstIndex, JournalFormat.ReadEntriesAppended(ref reader).FirstIndex);
            }
            else if (row.Manifest == Completed)
            {
                var completed = SnapshotFormat.ReadCompleted(ref reader);
                var firstNeeded = completed.Newest.Index + 1;
                if (completed.DiscardsLog || completed.LastLogIndex < firstNeeded || firstIndex <= firstNeeded)
                {
                    return true;
                }
            }
        }

        return false;
    }
}
