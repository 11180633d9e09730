using Akka.Event;
using Raft.Actors.Durable;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.Identity;
using Raft.Actors.Node.Machine;
using Raft.Actors.Node.State;
using Raft.Actors.Replication;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Node.Snapshotting;

/// <summary>
/// InstallSnapshot at its receiver (dissertation, figure 5.3). A leader sends its snapshot to a follower that needs entries
/// that the leader's log no longer has. The follower stores the pieces as they come (<see cref="OnInstallSnapshot"/>). Once
/// all of it is stored (<see cref="OnStored"/>) one event of the journal makes it the follower's own (<see
/// cref="OnInstalled"/>). Before that event everything is as it was.
/// </summary>
internal sealed class Installation(
    NodeState state, Outbox outbox, MachineState machine, MachineFaults faults, KeptSnapshots kept, LocalSnapshots snapshots,
    OwnMembership membership, Observing observing)
{
    // The latest piece of the snapshot that is being received. The last answer goes to its sender.
    private (InstallSnapshot Piece, IActorRef Sender, TimeSpan At) _latest;

    /// <summary>A piece of a snapshot, of the leader that this server follows.</summary>
    public void OnInstallSnapshot(InstallSnapshot install)
    {
        state.CheckAgainstCommitted(install.Content.Index, install.Content.Term, install.Header.From);
        if (Holds(install.Content))
        {
            ConfirmInstalled(install, outbox.Sender);
        }
        else if (WhyNot(install.Content) is not null)
        {
            Refuse(install, outbox.Sender);
        }
        else if (snapshots.UnderWay is { First: { } first } receiving
            && (first.Header.From, first.Header.Term) == (install.Header.From, install.Header.Term)
            && first.Content == install.Content)
        {
            Receive(receiving, install);
        }
        else if (snapshots.UnderWay is { IsStored: true } || snapshots.IsPausing)
        {
            // The one that has just been stored is on its way to the journal, or the store has failed: it is sent again.
            return;
        }
        else if (install.Offset > 0)
        {
            Answer(outbox.Sender, install, InstallStatus.Receiving, 0);
        }
        else
        {
            BeginReceiving(install);
        }
    }

    /// <summary>Whether this server has, or is about to have, all that is in a snapshot, without being sent it.</summary>
    private bool Holds(SnapshotDescriptor content) =>
        machine.IsOnItsWay && (content.Index <= state.CommitIndex || state.Log.TermAt(content.Index) == content.Term);

    private string? WhyNot(SnapshotDescriptor content) =>
        !state.Settings.Snapshots.AreOn ? "this server has no snapshot store"
        : content.Configuration.Voters.IsEmpty || content.ConfigurationIndex > content.Index ? "its configuration cannot be"
        : content.Index is < 1 or > EntryRules.HighestIndex ? $"entry {content.Index} cannot be"
        : content.Term < 1 || content.Term > state.Term
            ? $"its last entry is of term {content.Term}, and the leader's term is {state.Term}"
        : content.Index < state.Log.BaseIndex ? "it is older than the log, which could not go on behind it"
        : content.Index < machine.Integrity.Isolation?.Index ? "it is older than the state that it would repair"
        : null;

    /// <summary>This server does not take the snapshot; says so in the log where that is worth a line.</summary>
    public void Refuse(InstallSnapshot install, IActorRef leader)
    {
        if (WhyNot(install.Content) is { } reason && outbox.ShouldLog(install.Header.From, reason))
        {
            outbox.Logger.Warning(
                "{0} refused the snapshot of entry {1} of {2}: {3}",
                state.Name, install.Content.Index, install.Header.From, reason);
        }

        Answer(leader, install, InstallStatus.Refused, 0);
    }

    /// <summary>
    /// This server has all that is in the snapshot. So it is committed, and as soon as it is durable the leader may count on it.
    /// </summary>
    private void ConfirmInstalled(InstallSnapshot install, IActorRef leader)
    {
        state.Journal.WhenDurable(
            () =>
            {
                if (state.Term == install.Header.Term)
                {
                    Answer(leader, install, InstallStatus.Installed, install.Content.Bytes);
                    state.CommitUpTo(install.Content.Index);
                }
            },
            key: nameof(InstallSnapshot));
    }

    private void BeginReceiving(InstallSnapshot install)
    {
        snapshots.Abandon("a snapshot of the leader is being received");
        outbox.Logger.Info(
            "{0} receives a snapshot of entry {1} ({2} bytes) from {3}",
            state.Name, install.Content.Index, install.Content.Bytes, install.Header.From);
        _latest = (install, outbox.Sender, state.Now);
        var number = snapshots.Begin(install);
        observing.TellSnapshot(SnapshotActivity.Receiving, install.Header.From, install.Content.Index, 0, install.Content.Bytes);
        var sender = outbox.Sender;
        state.Journal.WhenDurable(() =>
        {
            if (snapshots.UnderWay?.Number == number)
            {
                outbox.Tell(kept.Keeper, new BeginReceive(number, install, sender));
            }
        });
    }

    private void Receive(SnapshotUnderWay receiving, InstallSnapshot install)
    {
        _latest = (install, outbox.Sender, state.Now);
        if (!receiving.IsStored)
        {
            outbox.Tell(kept.Keeper, new ReceivePiece(receiving.Number, install, outbox.Sender));
        }
    }

    /// <summary>Gives a snapshot up of which its leader sends no more.</summary>
    public void AbandonIfLeft()
    {
        if (snapshots.UnderWay is not { First: { } first })
        {
            return;
        }

        if (first.Header.Term != state.Term)
        {
            snapshots.Abandon("a new term has begun");
        }
        else if (state.Now - _latest.At > state.Settings.Replication.TransferSilence)
        {
            snapshots.Abandon("its leader has fallen silent");
        }
    }

    /// <summary>Whether a snapshot is the one that is being received.</summary>
    public bool Awaits(StoredSnapshot snapshot) =>
        snapshots.UnderWay is { IsReceived: true, IsStored: false } underWay && underWay.Number == snapshot.Number;

    /// <summary>
    /// All of the snapshot is in the store. A checkpoint holds no state: it counts only once the state on disk has reached it.
    /// </summary>
    public void OnStored(StoredSnapshot snapshot)
    {
        machine.MarkAsCopy();
        if (Checkpoint.Is(snapshot.Content))
        {
            machine.Tell(new ReachCheckpoint(snapshot, state.HeaderTo(_latest.Piece.Header.From), _latest.Sender));
        }
        else
        {
            Install(snapshot);
        }
    }

    /// <summary>A piece of a leader's state on disk. It counts only while that leader's checkpoint is being received.</summary>
    public void OnStatePiece(StatePiece piece)
    {
        if (snapshots.UnderWay?.First?.Header is { } leader
            && (leader.From, leader.Term) == (piece.Header.From, piece.Header.Term))
        {
            _latest.At = state.Now;
            machine.Tell(piece);
        }
    }

    /// <summary>
    /// Where the log has the snapshot's last entry, the log goes on as it is; otherwise all of the log goes (rules 6 to 8).
    /// </summary>
    public void Install(StoredSnapshot snapshot)
    {
        var content = snapshot.Content;
        var (message, leader, _) = _latest;
        var isSuperfluous = Holds(content);
        if (isSuperfluous || WhyNot(content) is not null)
        {
            // It came too late to be of use. The leader is told so at once, and need not ask.
            snapshots.Discard();
            if (isSuperfluous)
            {
                ConfirmInstalled(message, leader);
            }
            else
            {
                Refuse(message, leader);
            }

            return;
        }

        snapshots.Complete(snapshot, discardsLog: state.Log.TermAt(content.Index) != content.Term, whenDurable: OnInstalled);
    }

    /// <summary>It is this server's snapshot from now on. The leader is told; the state machine is to have its state.</summary>
    private void OnInstalled(StoredSnapshot snapshot)
    {
        var (index, bytes) = (snapshot.Index, snapshot.Content.Bytes);
        outbox.Logger.Info("{0} has installed a snapshot of entry {1} ({2} bytes)", state.Name, index, bytes);
        var (message, leader, _) = _latest;
        if (state.Term == message.Header.Term)
        {
            Answer(leader, message, InstallStatus.Installed, bytes);
        }

        observing.TellSnapshot(SnapshotActivity.Installed, message.Header.From, index, bytes, bytes);
        state.CommitSnapshot(snapshot);
        machine.MarkAsCopy();
        membership.Learn(snapshot.Content.Configuration);
        if (machine.StoppedAt is { } fault)
        {
            faults.RestartAtOnce($"the leader's snapshot of entry {index} goes beyond {fault.Place}");
            return;
        }

        machine.Load(snapshot, libraryOnly: false);
    }

    private void Answer(IActorRef leader, InstallSnapshot install, InstallStatus status, long offset) =>
        outbox.Tell(leader, new InstallSnapshotResponse(state.HeaderTo(install.Header.From), install.Sequence, status, offset));
}
