using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Node.Services.Disk;

/// <summary>Measures the server's disk, and asks the journal and a state on disk to release space while it runs short.</summary>
internal sealed class DiskMonitor(
    NodeState state, NodeOutput output, StateMachineProxy machine, SnapshotCoordinator snapshots, DiskReserve reserve,
    bool usesDatabase, Func<IActorRef?> segmentJournal)
{
    // The journal's spare files go while this much is left above the reserve, so that they cause no refusal of a command.
    private const long SpareMarginBytes = 256 * 1024 * 1024;

    private static readonly TimeSpan ReleaseInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private TimeSpan _releaseAt;
    private TimeSpan _deleteSparesAt;
    private TimeSpan _warnAt;

    /// <summary>Measures the disk if the last measurement is outdated.</summary>
    public void MeasureIfDue()
    {
        var now = state.Now;
        if (!reserve.IsDue(now))
        {
            return;
        }

        // A state on disk takes no snapshot, but stores each entry a second time when it applies it.
        var growth = machine.Profile.IsDurable
            ? state.Log.EstimateSizeAfter(Math.Max(machine.LastApplied, state.Log.BaseIndex))
            : snapshots.NextSnapshotBytes;
        reserve.Measure(
            now, growth, isStoringSnapshot: snapshots.Pending is not null,
            hasReserve: machine.Profile.IsDurable || !usesDatabase);
        var isNearReserve = reserve.Space is { } space && space.FreeBytes - space.ReserveBytes < SpareMarginBytes;
        if (isNearReserve && now >= _deleteSparesAt && segmentJournal() is { } journal)
        {
            _deleteSparesAt = now + ReleaseInterval;
            output.Tell(journal, DeleteSpareFiles.Instance);
        }

        if (reserve.Shortage is not { } disk)
        {
            return;
        }

        if (now >= _warnAt)
        {
            _warnAt = now + WarningInterval;
            output.Logger.Warning(
                "{Server} reached its disk reserve: {FreeBytes} bytes are free, and {ReserveBytes} are reserved; delete data or "
                + "enlarge the disk (docs/operations/troubleshooting.md, Disk full)",
                state.Name, disk.FreeBytes, disk.ReserveBytes);
        }

        if (machine.Profile.IsDurable && now >= _releaseAt)
        {
            _releaseAt = now + ReleaseInterval;
            output.TellStateMachine(ReleaseSpace.Instance);
        }
    }
}
