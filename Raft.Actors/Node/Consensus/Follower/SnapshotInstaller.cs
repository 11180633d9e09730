using Akka.Event;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Replication;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>
/// The receiver side of InstallSnapshot (figure 13). A leader sends its snapshot to a follower that needs compacted entries.
/// Until the last chunk is stored, the follower's log and state are unchanged. One journal event then installs the snapshot.
/// </summary>
/// <remarks>
/// The rules of figure 13, after the node has checked the term (rule 1):
/// <list type="bullet">
/// <item>2, begin a snapshot at offset 0: <see cref="BeginReceiving"/>.</item>
/// <item>
/// 3 and 4, store each chunk and respond: <see cref="Receive"/> passes it to the <see cref="Snapshotter"/>. A chunk has no flag
/// "done", because each one states the snapshot's size.
/// </item>
/// <item>5 and 7, save the snapshot and discard the log: <see cref="Install"/>.</item>
/// <item>6, keep a log that has the snapshot's last entry: <see cref="AlreadyCovers"/>, usually at the first chunk.</item>
/// <item>8, reset the state machine: <see cref="OnInstalled"/>.</item>
/// </list>
/// <see cref="IStateReceiver"/> has our additions to the paper: the repair of a damaged state, and a state that is on disk.
/// </remarks>
internal sealed class SnapshotInstaller(
    NodeState state, NodeOutput output, RetainedSnapshots retained, SnapshotCoordinator snapshots, IStateReceiver receivedState,
    ObservationPublisher observations)
{
    // The latest chunk of the snapshot being received. The final response is sent to its sender.
    private (InstallSnapshot Chunk, IActorRef Sender, TimeSpan At) _latest;

    /// <summary>Handles a snapshot chunk from the current leader.</summary>
    public void OnInstallSnapshot(InstallSnapshot install)
    {
        state.CheckAgainstCommitted(install.Content.Index, install.Content.Term, install.Header.From);
        if (AlreadyCovers(install.Content))
        {
            // Rule 6: the log is kept, so the chunks are not needed.
            AcknowledgeInstalled(install, output.Sender);
        }
        else if (GetRejection(install.Content) is not null)
        {
            Refuse(install, output.Sender);
        }
        else if (snapshots.Pending is { FirstChunk: { } first } receiving && IsSameTransfer(first, install))
        {
            Receive(receiving, install);
        }
        else if (snapshots.Pending is { IsStored: true } || snapshots.IsBackingOffFromReceiving)
        {
            // A stored snapshot is still being recorded in the journal, or the store has just failed. The leader will resend
            // the chunk.
            return;
        }
        else if (install.Offset > 0)
        {
            // This server does not know the transfer, for example after a restart. The leader must begin again at offset 0.
            Respond(output.Sender, install, InstallStatus.Receiving, 0);
        }
        else if (receivedState.CheckDiskSpace(install.Content) is { } shortage)
        {
            Refuse(install, output.Sender, shortage);
        }
        else
        {
            BeginReceiving(install);
        }
    }

    private static bool IsSameTransfer(InstallSnapshot first, InstallSnapshot later) =>
        first.Header.From == later.Header.From && first.Header.Term == later.Header.Term && first.Content == later.Content;

    /// <summary>
    /// Returns whether this server already has, or will reach from its own log, everything that a snapshot covers.
    /// </summary>
    private bool AlreadyCovers(SnapshotDescriptor content) =>
        !receivedState.IsNeeded && (content.Index <= state.CommitIndex || state.Log.TermAt(content.Index) == content.Term);

    private string? GetRejection(SnapshotDescriptor content)
    {
        if (!state.Settings.Snapshots.IsEnabled)
        {
            return "this server has no snapshot store";
        }

        if (content.Configuration.Voters.IsEmpty || content.ConfigurationIndex > content.Index)
        {
            return "its configuration is invalid";
        }

        if (content.Index is < 1 or > EntryRules.MaxIndex)
        {
            return $"its index {content.Index} is invalid";
        }

        if (content.Term < 1 || content.Term > state.Term)
        {
            return $"its last entry has term {content.Term}, but the leader's term is {state.Term}";
        }

        if (content.Index < state.Log.BaseIndex)
        {
            return "it is older than the start of the log, which would leave a gap";
        }

        return receivedState.GetRejection(content);
    }

    /// <summary>Rejects a snapshot, and logs the reason at a limited rate.</summary>
    public void Refuse(InstallSnapshot install, IActorRef leader, string? shortage = null)
    {
        var rejection = GetRejection(install.Content);
        if ((rejection ?? shortage) is { } reason && output.ShouldLog(install.Header.From, rejection ?? nameof(DiskFull)))
        {
            output.Logger.Warning(
                "{Server} rejected the snapshot at index {Index} from {Leader}: {Reason}",
                state.Name, install.Content.Index, install.Header.From, reason);
        }

        Respond(leader, install, InstallStatus.Refused, 0);
    }

    /// <summary>
    /// Acknowledges a snapshot whose entries this server already has, and commits them, once they are durable.
    /// </summary>
    private void AcknowledgeInstalled(InstallSnapshot install, IActorRef leader)
    {
        state.Journal.WhenDurable(
            () =>
            {
                if (state.Term == install.Header.Term)
                {
                    Respond(leader, install, InstallStatus.Installed, install.Content.Bytes);
                    state.CommitUpTo(install.Content.Index);
                }
            },
            key: nameof(InstallSnapshot));
    }

    private void BeginReceiving(InstallSnapshot install)
    {
        snapshots.Abandon("a snapshot is being received from the leader");
        output.Logger.Info(
            "{Server} started receiving a snapshot at index {Index} ({Bytes} bytes) from {Leader}",
            state.Name, install.Content.Index, install.Content.Bytes, install.Header.From);
        _latest = (install, output.Sender, state.Now);
        var number = snapshots.Begin(SnapshotOrigin.Received, install);
        observations.PublishSnapshotProgress(
            SnapshotActivity.Receiving, install.Header.From, install.Content.Index, 0, install.Content.Bytes);
        var sender = output.Sender;
        state.Journal.WhenDurable(() =>
        {
            if (snapshots.Pending?.Number == number)
            {
                output.Tell(retained.Snapshotter, new BeginReceive(number, install, sender));
            }
        });
    }

    private void Receive(PendingSnapshot receiving, InstallSnapshot install)
    {
        _latest = (install, output.Sender, state.Now);
        if (receivedState.IsFetching(receiving.Number))
        {
            Respond(output.Sender, install, InstallStatus.Receiving, install.Content.Bytes);
        }
        else if (!receiving.IsStored)
        {
            output.Tell(retained.Snapshotter, new ReceiveChunk(receiving.Number, install, output.Sender));
        }
    }

    /// <summary>Abandons the snapshot being received if the term has changed or the leader has stopped sending.</summary>
    public void AbandonIfStale()
    {
        if (snapshots.Pending is not { FirstChunk: { } first })
        {
            return;
        }

        var timeout = state.Settings.Replication.SnapshotIdleTimeout;
        if (first.Header.Term != state.Term)
        {
            snapshots.Abandon("a new term has started");
        }
        else if (state.Now - _latest.At > timeout && !receivedState.HasChunkWithin(timeout))
        {
            snapshots.Abandon("the leader stopped sending it");
        }
    }

    /// <summary>Installs a fully stored snapshot, unless its state is still on its way.</summary>
    public void OnStored(StoredSnapshot snapshot)
    {
        var isComplete = receivedState.PrepareInstall(snapshot, _latest.Chunk.Header.From, _latest.Sender);
        if (isComplete)
        {
            Install(snapshot);
        }
    }

    /// <summary>
    /// Records a stored snapshot in the journal (rule 5). The log is retained if it contains the snapshot's last entry (rule 6),
    /// and discarded otherwise (rule 7).
    /// </summary>
    public void Install(StoredSnapshot snapshot)
    {
        var content = snapshot.Content;
        var (message, leader, _) = _latest;
        var isRedundant = AlreadyCovers(content);
        if (isRedundant || GetRejection(content) is not null)
        {
            // The snapshot is no longer of use. Respond immediately, so that the leader does not have to retry.
            snapshots.Discard();
            if (isRedundant)
            {
                AcknowledgeInstalled(message, leader);
            }
            else
            {
                Refuse(message, leader);
            }

            return;
        }

        snapshots.Complete(snapshot, discardsLog: state.Log.TermAt(content.Index) != content.Term, whenDurable: OnInstalled);
    }

    /// <summary>Acknowledges a durably installed snapshot to the leader, and loads it (rule 8).</summary>
    private void OnInstalled(StoredSnapshot snapshot)
    {
        var index = snapshot.Index;
        var bytes = snapshot.Content.Bytes;
        output.Logger.Info("{Server} installed a snapshot at index {Index} ({Bytes} bytes)", state.Name, index, bytes);
        var (message, leader, _) = _latest;
        if (state.Term == message.Header.Term)
        {
            Respond(leader, message, InstallStatus.Installed, bytes);
        }

        observations.PublishSnapshotProgress(SnapshotActivity.Installed, message.Header.From, index, bytes, bytes);
        state.CommitSnapshot(snapshot);
        receivedState.Load(snapshot);
    }

    private void Respond(IActorRef leader, InstallSnapshot install, InstallStatus status, long offset) =>
        output.Tell(leader, new InstallSnapshotResponse(state.HeaderTo(install.Header.From), install.Sequence, status, offset));
}
