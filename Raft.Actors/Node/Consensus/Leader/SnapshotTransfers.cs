using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Leader;

/// <summary>
/// The leader's side of InstallSnapshot (figure 13): sends a snapshot to followers that need compacted
/// entries.
/// </summary>
internal sealed class SnapshotTransfers(
    NodeState state, NodeOutput output, IMemberPolicy policy, LeaderState leadership, Followers followers,
    RetainedSnapshots retained, SnapshotCoordinator snapshots, LogCompactor compaction, ObservationPublisher observations)
{
    /// <summary>Starts sending a snapshot to a follower that needs one, if a suitable snapshot exists.</summary>
    public void OnSnapshotNeeded(SnapshotNeeded needed)
    {
        if (followers.Find(needed.Follower) is not { Transfer: null } follower)
        {
            return;
        }

        var isolatedAt = follower.Report?.IsolatedAt;
        var isTooOld = retained.Newest is null || retained.NewestIndex < isolatedAt;
        var maySend = policy.MaySendSnapshot(follower);
        if (isTooOld || !maySend || state.Now < follower.NoTransferBefore)
        {
            if (isTooOld)
            {
                snapshots.TakeIfPossible();
            }

            output.Tell(follower.Replicator, SnapshotNotInstalled.Instance);
            return;
        }

        Begin(follower, retained.Newest!);
    }

    /// <summary>Aborts all snapshot transfers, because this leader's state is damaged or has diverged.</summary>
    public void AbortAll()
    {
        foreach (var follower in followers.Members)
        {
            if (follower.Transfer is { } transfer)
            {
                output.Stop(transfer.Sender);
                follower.Transfer = null;
                output.Tell(follower.Replicator, SnapshotNotInstalled.Instance);
            }
        }
    }

    /// <summary>
    /// Restarts a transfer with the newest snapshot if the follower has received nothing yet. The older snapshot would only
    /// delay the follower, and would stay on disk for as long as the follower is unreachable.
    /// </summary>
    public void RestartIfOutdated()
    {
        foreach (var follower in followers.Members)
        {
            if (follower.Transfer is { } transfer && retained.Newest is { } newest && transfer.Snapshot.Index < newest.Index
                && HasNoProgress(transfer, follower))
            {
                output.Logger.Info(
                    "{Server} restarted the transfer to {Follower}, which had received nothing of the snapshot at index "
                        + "{OldIndex}, with the snapshot at index {Index}",
                    state.Name, follower.Server.Id, transfer.Snapshot.Index, newest.Index);
                output.Stop(transfer.Sender);
                Begin(follower, newest);
            }
        }
    }

    /// <summary>Records a snapshot transfer's progress, which decreases if the follower has restarted the transfer.</summary>
    public void OnProgress(SnapshotTransferProgress progress)
    {
        if (followers.Find(progress.Follower) is { Transfer: { } transfer } follower
            && transfer.Snapshot.Index == progress.Transfer.Index)
        {
            follower.Transfer = transfer with { Progress = progress.Transfer };
        }
    }

    /// <summary>Handles the completion or failure of a snapshot transfer.</summary>
    public void OnEnded(SnapshotTransferEnded ended)
    {
        if (followers.Find(ended.Follower) is not { Transfer: { } transfer } follower || transfer.Snapshot != ended.Snapshot)
        {
            return;
        }

        follower.Transfer = null;
        if (ended.Failure is null)
        {
            OnInstalled(follower, ended.Snapshot, ended.Journal);
        }
        else
        {
            OnFailed(follower, transfer, ended);
        }
    }

    /// <summary>
    /// Releases the entries retained for a follower that has installed a snapshot and is catching up from the log. They are
    /// protected from compaction only until the follower has them.
    /// </summary>
    public void ReleaseRetainedEntries(FollowerActors follower)
    {
        if (follower.CatchUpFrom is { } installed
            && Math.Max(installed, follower.Progress?.MatchIndex ?? 0) is var replicatedIndex)
        {
            follower.CatchUpFrom = replicatedIndex >= compaction.CompactableIndex ? null : replicatedIndex;
        }
    }

    private void Begin(FollowerActors follower, StoredSnapshot snapshot)
    {
        var store = retained.Store;
        var settings = state.Settings;
        var link = followers.LinkTo(follower.Server);
        var random = new Random(state.Random.Next());
        var props = Props.Create(() => new SnapshotSender(link, snapshot, store, settings, random));
        follower.Transfer = new Transfer(
            output.Spawn(props.On(settings.Dispatcher), $"snapshot-{followers.NewName(follower.Server.Id)}"),
            snapshot,
            new SnapshotTransfer(snapshot.Index, 0, snapshot.Content.Bytes));
        follower.CatchUpFrom = null;
    }

    /// <summary>
    /// Returns whether a follower has acknowledged none of a snapshot, or has been unreachable for so long that it has
    /// discarded what it received.
    /// </summary>
    private bool HasNoProgress(Transfer transfer, FollowerActors follower) =>
        transfer.Progress.BytesSent == 0
        || leadership.Lease.LastContact(follower.Server.Id) is not { } contact
        || state.Now - contact > state.Settings.Replication.SnapshotIdleTimeout;

    private void OnInstalled(FollowerActors follower, StoredSnapshot snapshot, JournalIdentity journal)
    {
        follower.CatchUpFrom = snapshot.Index;
        output.Tell(follower.Replicator, new SnapshotInstalled(snapshot.Index, journal));
        var bytes = snapshot.Content.Bytes;
        observations.PublishSnapshotProgress(SnapshotActivity.Sent, follower.Server.Id, snapshot.Index, bytes, bytes);
        ReleaseRetainedEntries(follower);
    }

    private void OnFailed(FollowerActors follower, Transfer transfer, SnapshotTransferEnded ended)
    {
        var snapshot = ended.Snapshot;
        if (ended.IsUnreadable)
        {
            output.Logger.Error(
                "{Server} failed to read its snapshot at index {Index} and will take a new one", state.Name, snapshot.Index);
            retained.Remove(snapshot);
        }

        observations.PublishSnapshotProgress(
            SnapshotActivity.Failed, ended.Follower, snapshot.Index, transfer.Progress.BytesSent, snapshot.Content.Bytes);

        // Back off before the next transfer, and take a new snapshot meanwhile, because the follower may need a newer one.
        follower.NoTransferBefore = state.Now + state.Settings.Replication.MaxBackoff;
        snapshots.TakeIfPossible();
        output.Tell(follower.Replicator, SnapshotNotInstalled.Instance);
    }
}
