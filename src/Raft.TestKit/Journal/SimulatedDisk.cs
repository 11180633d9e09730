using Akka.Persistence;
using Akka.Serialization;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;
using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>The latency and fault settings of a simulated disk. Rates are probabilities per write.</summary>
internal sealed record DiskFaults
{
    public TimeSpan WriteTime { get; init; } = TimeSpan.FromMicroseconds(300);

    /// <summary>The maximum extra latency of a slow write.</summary>
    public TimeSpan SlowWriteTime { get; init; } = TimeSpan.FromMilliseconds(100);

    public double SlowWriteRate { get; init; }

    public double FailRate { get; init; }

    public double RejectRate { get; init; }

    /// <summary>
    /// The probability that the process crashes between the start of a write and just after its acknowledgement.
    /// </summary>
    public double CrashRate { get; init; }

    /// <summary>Whether a crash loses every write in flight. Otherwise it loses a random number of them.</summary>
    public bool LosesWritesInACrash { get; init; }

    /// <summary>
    /// Whether votes are dropped when the journal is replayed. Raft cannot tolerate this; it is a deliberate bug that the
    /// simulation's invariant checks must detect.
    /// </summary>
    public bool ForgetsVotes { get; init; }
}

/// <summary>A server's simulated disk, which survives restarts. Writes are sequential and atomic.</summary>
internal sealed class SimulatedDisk
{
    /// <summary>The call timeout of the persistence plugins' circuit breaker. A slower write is reported as failed.</summary>
    public static readonly TimeSpan BreakerTimeout = TimeSpan.FromSeconds(10);

    private readonly SimulatedWorld _world;
    private readonly SeededRandom _random;
    private readonly SortedDictionary<long, Row> _rows = [];
    private readonly List<PendingWrite> _pending = [];
    private readonly string _name;
    private long _busyUntil;
    private long _replays;

    public SimulatedDisk(SimulatedWorld world, string name)
    {
        _world = world;
        _name = name;
        State = new SimulatedState(SeededRandom.Stream(world.Seed, $"state of {name}"));
        _random = SeededRandom.Stream(world.Seed, $"disk {name}");
    }

    public DiskFaults Faults { get; set; } = new();

    /// <summary>The time that each journal write takes in addition.</summary>
    public TimeSpan SyncTime { get; set; }

    /// <summary>The virtual time until which no journal write completes.</summary>
    public long StalledUntil { get; set; }

    /// <summary>The virtual time until which every write and read fails.</summary>
    public long FailingUntil { get; set; }

    /// <summary>The point in the next write, if any, at which the process crashes.</summary>
    public CrashPoint CrashAtNextWrite { get; set; }

    public DurableLog Durable { get; private set; } = new();

    /// <summary>Whether the journal has lost events that no snapshot covers, so that every replay fails.</summary>
    public bool IsJournalDamaged { get; set; }

    /// <summary>
    /// Whether the disk holds another group's data, in which case whatever the server does with it must not be attributed to
    /// this group.
    /// </summary>
    public bool IsForeign { get; init; }

    /// <summary>The server's snapshot store, modeled as a separate file.</summary>
    public required SimulatedSnapshots Snapshots { get; set; }

    /// <summary>The on-disk state of a durable state machine.</summary>
    public SimulatedState State { get; }

    /// <summary>Returns the entries committed up to an index, which a snapshot at that index represents.</summary>
    public required Func<long, IEnumerable<EntryIdentity>> CommittedUpTo { get; init; }

    public long HighestSequenceNr { get; private set; }

    public long Writes { get; private set; }

    /// <summary>Crashes an incarnation. Called while a write is in flight.</summary>
    public required Action<Incarnation> Crash { get; init; }

    /// <summary>Called just before an event becomes durable.</summary>
    public required Action<IJournalEvent> BecomesDurable { get; init; }

    /// <summary>
    /// Whether a write that was reported as failed may still become durable after the journal has been replayed, as with a
    /// database transaction that outlives the plugin's timeout. Otherwise a replay waits for all writes in flight.
    /// </summary>
    public bool WritesMayComeLate { get; init; }

    /// <summary>
    /// Whether a write that started before the last journal replay became durable after it. The node has then not seen
    /// everything on the disk, and its next write fails.
    /// </summary>
    public bool HasUnreplayedWrite { get; private set; }

    public bool IsFailing => FailingUntil > _world.Now;

    /// <summary>The delay until the journal can be replayed.</summary>
    public TimeSpan ReadableIn =>
        WritesMayComeLate ? TimeSpan.Zero : new(Math.Max(0, Math.Max(_busyUntil, StalledUntil) - _world.Now));

    /// <summary>Randomly chooses the outcome of the next write.</summary>
    public SimulatedWriteOutcome DrawOutcome()
    {
        if (IsFailing)
        {
            return SimulatedWriteOutcome.Fails;
        }

        if (_random.Chance(Faults.FailRate))
        {
            if (_random.Chance(0.5))
            {
                return SimulatedWriteOutcome.Fails;
            }

            if (WritesMayComeLate && _random.Chance(0.5))
            {
                return SimulatedWriteOutcome.FailsAndIsWrittenLate;
            }

            return SimulatedWriteOutcome.FailsButIsWritten;
        }

        return _random.Chance(Faults.RejectRate) ? SimulatedWriteOutcome.IsRejected : SimulatedWriteOutcome.Succeeds;
    }

    /// <summary>Stalls the journal and the snapshot store until the given virtual time.</summary>
    public void Stall(long until)
    {
        StalledUntil = until;
        Snapshots.StalledUntil = until;
    }

    /// <summary>Returns a random response latency that is independent of the disk's speed.</summary>
    public TimeSpan DrawDelay() => _random.Between(TimeSpan.FromMicroseconds(20), TimeSpan.FromMilliseconds(2));

    /// <summary>Stores journal events on the disk while the server is not running.</summary>
    public void Preload(IEnumerable<IJournalEvent> events) =>
        Store(new PendingWrite([.. events.Select((change, i) => ToRow(new Persistent(change, HighestSequenceNr + i + 1)))])
        {
            ReplayCount = _replays,
        });

    /// <summary>Returns the stored rows, as the journal of a stopped server has them.</summary>
    public IEnumerable<JournalRow> ReadRows() => _rows.Values.Select(
        static row => new JournalRow(row.SequenceNr, RaftMessageSerializer.FixedIdentifier, row.Manifest, row.Bytes));

    /// <summary>Copies the journal and its snapshots to an empty disk, as a snapshot of the volume does.</summary>
    public void CopyTo(SimulatedDisk target)
    {
        foreach (var (sequenceNr, row) in _rows)
        {
            target._rows.Add(sequenceNr, row);
        }

        target.HighestSequenceNr = HighestSequenceNr;
        target.Durable = Durable.Copy();
        Snapshots.CopyTo(target.Snapshots);
    }

    /// <summary>Moves the journal and its snapshots aside. The state of a durable state machine stays.</summary>
    public void QuarantineJournal()
    {
        _rows.Clear();
        HighestSequenceNr = 0;
        Durable = new DurableLog();
        Snapshots = new SimulatedSnapshots(_world, _name);
        IsJournalDamaged = false;
    }

    /// <summary>Starts an atomic write of journal events, and schedules its completion and any injected crash.</summary>
    public PendingWrite Write(
        Incarnation incarnation, ImmutableArray<IPersistentRepresentation> events, SimulatedWriteOutcome outcome)
    {
        var start = Math.Max(Math.Max(_world.Now, _busyUntil), StalledUntil);
        var duration = SyncTime + _random.Between(Faults.WriteTime / 5, Faults.WriteTime * 2);
        if (_random.Chance(Faults.SlowWriteRate))
        {
            duration += _random.Between(TimeSpan.Zero, Faults.SlowWriteTime);
        }

        var crash = CrashAtNextWrite;
        CrashAtNextWrite = CrashPoint.None;
        if (crash == CrashPoint.BeforeDurable)
        {
            _world.Schedule(duration, incarnation, () => Crash(incarnation));
            return new PendingWrite([]) { DurableIn = TimeSpan.MaxValue };
        }

        var durableIn = new TimeSpan(start + duration.Ticks - _world.Now);
        var write = new PendingWrite([.. events.Select(ToRow)]) { DurableIn = durableIn, ReplayCount = _replays };
        var storedIn = durableIn;
        if (WritesMayComeLate && (durableIn > BreakerTimeout || outcome == SimulatedWriteOutcome.FailsAndIsWrittenLate))
        {
            // A write that outlives its reported failure does not keep the disk busy, so it does not delay subsequent writes.
            storedIn += _random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(4));
        }
        else
        {
            _busyUntil = start + duration.Ticks;
        }

        _pending.Add(write);
        _world.Schedule(storedIn, null, () =>
        {
            if (_pending.Remove(write))
            {
                Store(write);
                if (crash == CrashPoint.BeforeAcknowledged)
                {
                    Crash(incarnation);
                }
            }
        });
        if (_random.Chance(Faults.CrashRate))
        {
            _world.Schedule(
                _random.Between(TimeSpan.Zero, durableIn + TimeSpan.FromMilliseconds(1)), incarnation, () => Crash(incarnation));
        }

        return write;
    }

    /// <summary>Records the start of a journal replay.</summary>
    public void BeginReading()
    {
        _replays++;
        HasUnreplayedWrite = false;
    }

    public LogEntry ReadEntry(long sequenceNr, long index) =>
        ((EntriesAppended)Decode(_rows[sequenceNr])).Entries.Single(entry => entry.Index == index);

    /// <summary>Deletes the events up to a sequence number, in one transaction.</summary>
    /// <returns>The time until the deletion completes.</returns>
    public TimeSpan Delete(Incarnation incarnation, long toSequenceNr)
    {
        var duration = _random.Between(Faults.WriteTime / 5, Faults.WriteTime * 2);
        _world.Schedule(duration, incarnation, () =>
        {
            if (_world.Trace.KeepsText)
            {
                _world.Trace.Line(_world.Now, _name, $"  disk deletes up to #{toSequenceNr}");
            }

            foreach (var sequenceNr in _rows.Keys.TakeWhile(sequenceNr => sequenceNr <= toSequenceNr).ToArray())
            {
                _rows.Remove(sequenceNr);
            }
        });
        if (_random.Chance(Faults.CrashRate))
        {
            _world.Schedule(_random.Between(TimeSpan.Zero, duration * 2), incarnation, () => Crash(incarnation));
        }

        return duration;
    }

    /// <summary>Handles a process crash: a prefix of the writes in flight becomes durable, and the others are lost.</summary>
    public void OnCrash()
    {
        var survivors = Faults.LosesWritesInACrash || _random.Chance(0.5) ? 0 : _random.Next(_pending.Count + 1);
        for (var i = 0; i < survivors; i++)
        {
            Store(_pending[i]);
        }

        _pending.Clear();
        _busyUntil = _world.Now;
        Snapshots.OnCrash();
        State.OnCrash(Faults.LosesWritesInACrash);
    }

    /// <summary>Reads a range of events, deserializing each from its stored bytes.</summary>
    public IEnumerable<IPersistentRepresentation> Read(string persistenceId, long from, long to, long max)
    {
        foreach (var (sequenceNr, row) in _rows)
        {
            if (sequenceNr > to || (sequenceNr >= from && max-- <= 0))
            {
                yield break;
            }

            if (sequenceNr >= from)
            {
                yield return new Persistent(AsRead(Decode(row)), sequenceNr, persistenceId, row.Manifest);
            }
        }
    }

    private IJournalEvent AsRead(IJournalEvent change) =>
        Faults.ForgetsVotes && change is HardStateChanged hardState ? hardState with { VotedFor = default } : change;

    private Row ToRow(IPersistentRepresentation stored)
    {
        var serializer = (SerializerWithStringManifest)_world.System.Serialization.FindSerializerFor(stored.Payload);
        var bytes = serializer.ToBinary(stored.Payload);
        _world.Trace.Mix(Digest.Of(bytes));
        return new Row(stored.SequenceNr, serializer.Manifest(stored.Payload), bytes);
    }

    private void Store(PendingWrite write)
    {
        // A journal holds one event per sequence number (a database enforces this with a unique index), so the first writer
        // wins.
        if (write.Rows[0].SequenceNr <= HighestSequenceNr)
        {
            write.IsRefused = true;
            TraceLine($"  disk refuses #{write.Rows[0].SequenceNr}: it has another one");
            return;
        }

        if (write.ReplayCount != _replays)
        {
            HasUnreplayedWrite = true;
            TraceLine("  a late write is made");
        }

        foreach (var row in write.Rows)
        {
            var change = Decode(row);
            if (_world.Trace.KeepsText)
            {
                _world.Trace.Line(_world.Now, _name, $"  disk holds #{row.SequenceNr} {Text(change)}");
            }

            BecomesDurable(change);
            _rows.Add(row.SequenceNr, row);
            HighestSequenceNr = row.SequenceNr;
            Writes++;
            if (change is HardStateChanged hardState)
            {
                Durable.Change(hardState);
            }
            else if (change is JournalIdentified identified)
            {
                Durable.Identify(identified);
            }
            else if (change is EntriesAppended appended)
            {
                Durable.Append(appended);
            }
            else if (change is SnapshotBegun begun)
            {
                Durable.Begin(begun);
            }
            else if (change is SnapshotCompleted { DiscardsLog: true } completed)
            {
                Durable.Replace(CommittedUpTo(completed.Newest.Index));
            }
        }
    }

    private void TraceLine(string text)
    {
        if (_world.Trace.KeepsText)
        {
            _world.Trace.Line(_world.Now, _name, text);
        }
    }

    private static string Text(IJournalEvent change)
    {
        if (change is EntriesAppended appended)
        {
            return $"entries {appended.FirstIndex} to {appended.LastIndex}, terms {appended.Entries[0].Term} to "
                + $"{appended.Entries[^1].Term}";
        }

        if (change is SnapshotCompleted completed)
        {
            return $"snapshot {completed.Newest.Number} of {completed.Newest.Index}/{completed.Newest.Content.Term}"
                + (completed.DiscardsLog ? ", discards the log" : string.Empty);
        }

        return change.ToString()!;
    }

    private IJournalEvent Decode(Row row)
    {
        var serializer = (SerializerWithStringManifest)_world.System.Serialization.FindSerializerForType(typeof(IJournalEvent));
        return (IJournalEvent)serializer.FromBinary(row.Bytes, row.Manifest);
    }
}

/// <summary>An atomic write in flight.</summary>
internal sealed class PendingWrite(ImmutableArray<Row> rows)
{
    public ImmutableArray<Row> Rows => rows;

    /// <summary>The time until the write is durable, as seen by the writer.</summary>
    public TimeSpan DurableIn { get; init; }

    /// <summary>The number of journal replays that had started when the write started.</summary>
    public long ReplayCount { get; init; }

    /// <summary>Whether the write was refused because its sequence number was taken.</summary>
    public bool IsRefused { get; set; }
}

/// <summary>A serialized event on a simulated disk.</summary>
internal sealed record Row(long SequenceNr, string Manifest, byte[] Bytes);

/// <summary>The point in a write at which the process crashes.</summary>
internal enum CrashPoint
{
    None,

    /// <summary>Before the write is durable, so it is lost.</summary>
    BeforeDurable,

    /// <summary>After the write is durable, but before it is acknowledged.</summary>
    BeforeAcknowledged,
}

/// <summary>The outcome of a simulated write.</summary>
internal enum SimulatedWriteOutcome
{
    Succeeds,

    /// <summary>The write is reported as failed, and is not stored.</summary>
    Fails,

    /// <summary>The write is reported as failed, but the next replay finds it.</summary>
    FailsButIsWritten,

    /// <summary>The write is reported as failed, but is stored later, possibly after the next replay.</summary>
    FailsAndIsWrittenLate,

    IsRejected,
}
