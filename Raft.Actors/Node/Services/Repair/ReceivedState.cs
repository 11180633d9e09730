using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Follower;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Faults;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Services.Repair;

/// <summary>
/// Brings the leader's state into the state machine, while the <see cref="SnapshotInstaller"/> follows figure 13. It adds two
/// things to the paper. A snapshot also repairs a damaged or diverged state, even if the log has its entries. And the snapshot
/// of a state on disk is only a checkpoint, so the state machine fetches the state itself before that is installed.
/// </summary>
internal sealed class ReceivedState(
    NodeState state, NodeOutput output, StateMachineProxy machine, ReplicaIntegrity integrity, StateMachineFaultHandler faults,
    SnapshotCoordinator snapshots, LocalMembership membership, VersionSupport version, DiskReserve disk) : IStateReceiver
{
    // The number of the latest checkpoint for which the state machine was told to fetch the leader's state.
    private long _fetchNumber;
    private TimeSpan? _lastChunkAt;

    public bool IsNeeded => machine.WantsLeaderSnapshot;

    public string? GetRejection(SnapshotDescriptor content) =>
        content.Index < integrity.Isolation?.Index ? "it is older than the state that it would repair" : null;

    /// <summary>Returns why the disk has no room for a snapshot, and tells a waiting repair; null if it has room.</summary>
    public string? CheckDiskSpace(SnapshotDescriptor content)
    {
        if (disk is not { BaseBytes: > 0, Space.FreeBytes: var free } || Checkpoint.Is(content))
        {
            return null;
        }

        var margin = RepairSpace.MarginOf(disk.BaseBytes, free);
        if (content.Bytes <= free - margin)
        {
            return null;
        }

        var shortage = RepairSpace.DescribeShortage(content.Bytes + margin, free);
        integrity.OnRepairBlocked(shortage);
        return shortage;
    }

    /// <summary>Lets the state machine load the stored part of the snapshot being received.</summary>
    public void OnChunksStored(ChunksStored stored)
    {
        if (snapshots.FindOrigin(stored.Snapshot) == SnapshotOrigin.Received && version.Supports(stored.Snapshot))
        {
            output.TellStateMachine(stored);
        }
    }

    /// <summary>
    /// Prepares the installation of a fully stored snapshot. If that is a checkpoint, the state on disk is told to reach it, and
    /// responds with <see cref="CheckpointReached"/>.
    /// </summary>
    /// <returns>Whether the snapshot has the whole state, and so can be installed at once.</returns>
    public bool PrepareInstall(StoredSnapshot snapshot, ServerId leader, IActorRef sender)
    {
        integrity.MarkAsCopy();
        if (!Checkpoint.Is(snapshot.Content))
        {
            return true;
        }

        _fetchNumber = snapshot.Number;
        output.TellStateMachine(new ReachCheckpoint(snapshot, state.HeaderTo(leader), sender));
        return false;
    }

    public bool IsFetching(long snapshotNumber) => snapshotNumber == _fetchNumber;

    public bool HasChunkWithin(TimeSpan time) => _lastChunkAt is { } at && state.Now - at <= time;

    /// <summary>
    /// Handles a chunk of a leader's on-disk state. It is accepted only while that leader's checkpoint is being received.
    /// </summary>
    public void OnStateChunk(StateChunk chunk)
    {
        if (snapshots.Pending?.FirstChunk?.Header is { } leader
            && (leader.From, leader.Term) == (chunk.Header.From, chunk.Header.Term))
        {
            _lastChunkAt = state.Now;
            output.TellStateMachine(chunk);
        }
    }

    /// <summary>Replaces the state with an installed snapshot. A stopped state machine needs a restart for that.</summary>
    public void Load(StoredSnapshot snapshot)
    {
        integrity.MarkAsCopy();
        membership.RecordMembership(snapshot.Content.Configuration);
        if (machine.StoppedAt is { } fault)
        {
            faults.RestartNode($"the leader's snapshot at index {snapshot.Index} is past {fault.Location}");
            return;
        }

        machine.Load(snapshot, libraryOnly: false);
    }
}
