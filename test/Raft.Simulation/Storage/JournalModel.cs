using Akka.Persistence;
using static Raft.Simulation.Storage.StorageViolationException;

namespace Raft.Simulation.Storage;

/// <summary>Tracks the events that a journal must return, and those that it may return.</summary>
internal sealed class JournalModel(StorageServer server)
{
    // A node relies on a recovered event as it does on an acknowledged one, so both are here.
    private readonly List<IJournalEvent> _events = [];

    // The batches that failed since the last event. The leading events of one of them may be recovered.
    private readonly List<IJournalEvent[]> _unacknowledged = [];
    private long _deletedTo;

    public long LastSequenceNr => _events.Count;

    /// <summary>The sequence number up to which events may be missing.</summary>
    public long MayBeDeletedTo { get; private set; }

    public long LastIndex => _events.OfType<EntriesAppended>().LastOrDefault()?.LastIndex ?? 0;

    public long SnapshotIndex => _events.OfType<SnapshotCompleted>().LastOrDefault()?.Newest.Index ?? 0;

    /// <summary>The sequence number up to which the newest snapshot makes the events unnecessary.</summary>
    public long CoveredTo
    {
        get
        {
            var snapshotIndex = SnapshotIndex;
            var beforeSnapshot = Math.Max(0, _events.FindLastIndex(static written => written is SnapshotCompleted));
            return _events.Take(beforeSnapshot)
                .TakeWhile(written => written is not EntriesAppended appended || appended.LastIndex <= snapshotIndex)
                .Count();
        }
    }

    /// <summary>Records a batch. The write throws unless it is acknowledged.</summary>
    public void Append(IJournalEvent[] batch, Action write)
    {
        _unacknowledged.Add(batch);
        write();
        Acknowledge(batch);
    }

    /// <summary>Records a deletion. It throws unless it is acknowledged.</summary>
    public void Delete(long sequenceNr, Action delete)
    {
        // The journal writes nothing if it regards the events as deleted, which may rest on a deletion that failed.
        var isWritten = sequenceNr > MayBeDeletedTo;
        MayBeDeletedTo = Math.Max(MayBeDeletedTo, sequenceNr);
        delete();
        _deletedTo = isWritten ? sequenceNr : _deletedTo;
    }

    /// <summary>Allows deleted events to return. The loss of a final deletion record looks like a torn write.</summary>
    public void ForgetDeletions() => _deletedTo = 0;

    /// <summary>Checks a replay of the whole journal, and adopts the unacknowledged events that it returned.</summary>
    public void CheckRecovery(List<IPersistentRepresentation> replayed, long last, bool isDamaged)
    {
        Require(last >= LastSequenceNr, $"the journal ends with event {last}, but event {LastSequenceNr} was acknowledged");
        if (last > LastSequenceNr)
        {
            Adopt([.. replayed.Where(found => found.SequenceNr > LastSequenceNr)], (int)(last - LastSequenceNr));
        }

        var missingTo = last - replayed.Count;
        Require(missingTo >= _deletedTo, $"event {missingTo + 1} returned, although its deletion was acknowledged");
        if (missingTo > MayBeDeletedTo)
        {
            Require(isDamaged && missingTo <= CoveredTo, $"event {missingTo} is missing, although it is needed");
            server.Count("covered damage skipped");
            MayBeDeletedTo = missingTo;
        }

        CheckRead(replayed, missingTo + 1, last);
    }

    public void CheckRead(List<IPersistentRepresentation> replayed, long from, long to)
    {
        Require(replayed.Count == to - from + 1, $"a read of events {from} to {to} returned {replayed.Count}");
        foreach (var (offset, found) in replayed.Index())
        {
            var sequenceNr = from + offset;
            Require(
                found.SequenceNr == sequenceNr && Matches(_events[(int)sequenceNr - 1], found),
                $"event {sequenceNr} differs from what was written");
        }
    }

    private void Adopt(List<IPersistentRepresentation> recovered, int count)
    {
        var source = _unacknowledged.Find(batch =>
            batch.Length >= count && Enumerable.Zip(batch, recovered).All(pair => Matches(pair.First, pair.Second)));
        Require(source is not null, $"the events after {LastSequenceNr} were never written together");
        server.Count(count == source.Length ? "unacknowledged batch recovered" : "part of a batch recovered");
        Acknowledge(source[..count]);
    }

    private void Acknowledge(IJournalEvent[] batch)
    {
        _events.AddRange(batch);
        _unacknowledged.Clear();
    }

    private bool Matches(IJournalEvent written, IPersistentRepresentation found) =>
        server.Serialize(written).AsSpan().SequenceEqual(server.Serialize(found.Payload));
}
