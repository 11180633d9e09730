using Akka.Event;
using Raft.Actors.Node.Applying;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.State;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>Measures the server's disk, and asks a state on disk to release space while it is down to its reserve.</summary>
internal sealed class DiskMonitor(
    NodeState state, NodeOutput output, StateMachineProxy machine, SnapshotCoordinator snapshots, bool usesDatabase)
{
    private static readonly TimeSpan ReleaseInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan WarningInterval = TimeSpan.FromMinutes(1);

    private TimeSpan _releaseAt;
    private TimeSpan _warnAt;

    /// <summary>Measures the disk if the last measurement is outdated.</summary>
    public void MeasureIfDue()
    {
        var now = state.Now;
        if (!state.Disk.IsDue(now))
        {
            return;
        }

        state.Disk.Measure(
            now, snapshots.NextSnapshotBytes, isStoringSnapshot: snapshots.Pending is not null,
            hasReserve: machine.Profile.IsDurable || !usesDatabase);
        if (state.Disk.Shortage is not { } disk)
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
