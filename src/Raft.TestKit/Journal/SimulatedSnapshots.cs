using Akka.Persistence;
using Akka.Serialization;
using Raft.Actors.Storage.Snapshots;
using Raft.TestKit.World;

namespace Raft.TestKit.Journal;

/// <summary>A server's simulated snapshot store, which survives restarts. Writes are concurrent and atomic.</summary>
internal sealed class SimulatedSnapshots(SimulatedWorld world, string name)
{
    private readonly SeededRandom _random = SeededRandom.Stream(world.Seed, $"snapshots {name}");
    private readonly SortedList<long, (string Manifest, byte[] Bytes)> _rows = [];
    private readonly List<Action> _pending = [];

    /// <summary>Whether a stored chunk was ever lost or corrupted.</summary>
    public bool WasDamaged { get; private set; }

    /// <summary>The virtual time until which requests are stalled.</summary>
    public long StalledUntil { get; set; }

    /// <summary>
    /// Whether the store acknowledges writes without keeping them, like a file that was deleted while open.
    /// </summary>
    public bool IsUnlinked { get; set; }

    public SeededRandom Random => _random;

    /// <summary>Schedules a save or a deletion, and returns its duration.</summary>
    public TimeSpan Change(Incarnation incarnation, DiskFaults faults, Action change)
    {
        var duration = _random.Between(faults.WriteTime / 5, faults.WriteTime * 2);
        if (_random.Chance(faults.SlowWriteRate))
        {
            duration += _random.Between(TimeSpan.Zero, faults.SlowWriteTime);
        }

        _pending.Add(change);
        world.Schedule(duration, null, () =>
        {
            if (_pending.Remove(change))
            {
                change();
            }
        });
        return duration;
    }

    public void Store(long sequenceNr, string manifest, byte[] bytes)
    {
        if (!IsUnlinked)
        {
            _rows[sequenceNr] = (manifest, bytes);
        }
    }

    /// <summary>Discards all stored chunks, and all further writes until the server restarts.</summary>
    public void Unlink()
    {
        IsUnlinked = true;
        WasDamaged = true;
        _rows.Clear();
    }

    public void CopyTo(SimulatedSnapshots target)
    {
        foreach (var (sequenceNr, row) in _rows)
        {
            target._rows.Add(sequenceNr, row);
        }
    }

    public void Remove(long sequenceNr) => _rows.Remove(sequenceNr);

    /// <summary>
    /// Returns the newest row at or below a sequence number, as the Akka.Persistence.Sql snapshot stores do.
    /// </summary>
    public (long SequenceNr, string Manifest, byte[] Bytes)? FindAtOrBelow(long sequenceNr)
    {
        var index = _rows.Count - 1;
        while (index >= 0 && _rows.GetKeyAtIndex(index) > sequenceNr)
        {
            index--;
        }

        return index < 0 ? null : (_rows.Keys[index], _rows.Values[index].Manifest, _rows.Values[index].Bytes);
    }

    /// <summary>Handles a process crash: each change in flight is randomly applied or lost.</summary>
    public void OnCrash()
    {
        foreach (var change in _pending)
        {
            if (_random.Chance(0.5))
            {
                change();
            }
        }

        _pending.Clear();
        IsUnlinked = false;
    }

    /// <summary>The number of snapshots that have at least one stored chunk.</summary>
    public int Count => _rows.Keys.Select(static sequenceNr => SnapshotKeys.Parse(sequenceNr).Number).Distinct().Count();

    /// <summary>The number of stored chunks.</summary>
    public int Chunks => _rows.Count;

    /// <summary>Damages one stored snapshot chunk, by deleting it or flipping a bit in it.</summary>
    public void Damage(double relativePosition, bool isLost)
    {
        if (_rows.Count == 0)
        {
            return;
        }

        WasDamaged = true;
        var sequenceNr = _rows.Keys[(int)(relativePosition * _rows.Count)];
        if (isLost)
        {
            _rows.Remove(sequenceNr);
            return;
        }

        var (manifest, bytes) = _rows[sequenceNr];
        byte[] damaged = [.. bytes];
        damaged[(int)(relativePosition * damaged.Length)] ^= 0x10;
        _rows[sequenceNr] = (manifest, damaged);
    }
}

/// <summary>
/// The simulation's snapshot store plugin. It implements the Akka.Persistence protocol directly, without tasks or real
/// timers.
/// </summary>
internal sealed class SimulatedSnapshotStore : UntypedActor
{
    private readonly SimulatedWorld _world = Context.System.Settings.Setup.Get<WorldSetup>().Value.World;
    private readonly JournalDisks _disks = JournalDisks.Of(Context.System);

    protected override void OnReceive(object message)
    {
        var incarnation = _world.IncarnationOf(Sender.Path);
        if (!incarnation.IsAlive)
        {
            return;
        }

        var disk = _disks.Of(incarnation);
        switch (message)
        {
            case SaveSnapshot save:
                var serializer = (SerializerWithStringManifest)_world.System.Serialization.FindSerializerFor(save.Snapshot);
                var bytes = serializer.ToBinary(save.Snapshot);
                var manifest = serializer.Manifest(save.Snapshot);
                _world.Trace.Mix(Digest.Of(bytes));
                Change(
                    incarnation, disk, () => disk.Snapshots.Store(save.Metadata.SequenceNr, manifest, bytes),
                    new SaveSnapshotSuccess(save.Metadata), cause => new SaveSnapshotFailure(save.Metadata, cause));
                break;
            case DeleteSnapshot delete:
                Change(
                    incarnation, disk, () => disk.Snapshots.Remove(delete.Metadata.SequenceNr),
                    new DeleteSnapshotSuccess(delete.Metadata), cause => new DeleteSnapshotFailure(delete.Metadata, cause));
                break;
            case LoadSnapshot load:
                Load(incarnation, disk, load);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void Change(
        Incarnation incarnation, SimulatedDisk disk, Action change, object success, Func<Exception, object> failure)
    {
        var snapshots = disk.Snapshots;
        var sender = Sender;
        var self = Self;
        if (disk.IsFailing || snapshots.Random.Chance(disk.Faults.FailRate))
        {
            // The change is reported as failed, but may have been applied.
            if (snapshots.Random.Chance(0.5))
            {
                change();
            }

            _world.Schedule(
                disk.DrawDelay(),
                incarnation,
                () => sender.Tell(failure(new SimulatedFaultException("the snapshot store fails")), self));
            return;
        }

        var stalled = new TimeSpan(Math.Max(0, disk.Snapshots.StalledUntil - _world.Now));
        var duration = snapshots.Change(incarnation, disk.Faults, change) + stalled;
        if (snapshots.Random.Chance(disk.Faults.CrashRate))
        {
            _world.Schedule(
                snapshots.Random.Between(TimeSpan.Zero, duration + TimeSpan.FromMilliseconds(1)),
                incarnation, () => disk.Crash(incarnation));
        }

        _world.Schedule(duration + disk.DrawDelay(), incarnation, () => sender.Tell(success, self));
    }

    private void Load(Incarnation incarnation, SimulatedDisk disk, LoadSnapshot load)
    {
        var sender = Sender;
        var self = Self;
        _world.Schedule(
            disk.DrawDelay() + new TimeSpan(Math.Max(0, disk.Snapshots.StalledUntil - _world.Now)),
            incarnation,
            () => sender.Tell(Read(disk, load), self));
    }

    private object Read(SimulatedDisk disk, LoadSnapshot load)
    {
        if (disk.IsFailing)
        {
            return new LoadSnapshotFailed(new SimulatedFaultException("the snapshot store cannot be read"));
        }

        if (disk.Snapshots.FindAtOrBelow(load.Criteria.MaxSequenceNr) is not { } row)
        {
            return new LoadSnapshotResult(null, load.ToSequenceNr);
        }

        try
        {
            var serializer = (SerializerWithStringManifest)_world.System.Serialization.FindSerializerForType(
                typeof(ISnapshotRecord));
            var metadata = new SnapshotMetadata(load.PersistenceId, row.SequenceNr, DateTime.UnixEpoch);
            return new LoadSnapshotResult(
                new SelectedSnapshot(metadata, serializer.FromBinary(row.Bytes, row.Manifest)), load.ToSequenceNr);
        }
        catch (System.Runtime.Serialization.SerializationException exception)
        {
            return new LoadSnapshotFailed(exception);
        }
    }
}
