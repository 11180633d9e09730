using Akka.Event;
using Raft.Actors.Dispatch;
using Raft.Actors.Durable;
using Raft.Actors.Replication;
using Raft.Actors.Snapshots;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Applying;

/// <summary>
/// Streams on-disk state directly from the leader's state machine to a follower's, without an intermediate copy. The follower
/// requests the chunks, controls the rate and decides when to give up. It receives the leader's current state, which is at or
/// beyond the leader's checkpoint.
/// </summary>
internal sealed partial class StateMachineActor
{
    private const string NotDurable =
        "the snapshot is a checkpoint of on-disk state, but this server's state machine does not implement IDurableStateMachine";

    private readonly List<(ServerId Follower, long Stream, IActorRef Actor)> _senders = [];
    private long _sendersStarted;
    private bool _isReopened;
    private Fetch? _fetch;

    /// <summary>Whether the state is being restored or fetched, so that no entries are applied and no queries run.</summary>
    private bool IsWithoutState => _isWaitingForState || _fetch is not null;

    private void OnSend(SendState send)
    {
        var (follower, wanted) = (send.Link.Follower, send.Wanted);
        var sender = _senders.Find(known => known.Follower == follower && known.Stream == wanted.Stream).Actor;
        if (sender is null && wanted.Offset == 0 && _disk is not null && !IsWithoutState && TryGoToCommit())
        {
            _senders.FindAll(known => known.Follower == follower).ForEach(static known => Context.Stop(known.Actor));
            sender = StartSender(send);
        }

        sender?.Tell(wanted);
    }

    private IActorRef? StartSender(SendState send)
    {
        var (link, wanted, _) = send;
        IStateMachineSnapshot view;
        try
        {
            var leadsHere = !wanted.Mark.IsEmpty && wanted.Lineage == Bookmark.Lineage;
            view = leadsHere ? _disk!.TakeChanges(wanted.Mark) : _disk!.TakeSnapshot();
        }
        catch (StateDamagedException damage)
        {
            ReportDamage(damage);
            return null;
        }
        catch (Exception thrown)
        {
            Context.GetLogger().Warning(
                "{Server} failed to open a snapshot for follower {Follower}: {Reason}", settings.PersistenceId, link.Follower, thrown.Message);
            return null;
        }

        var (own, clock) = (settings, Context.System.Scheduler);
        var state = new OutgoingState(
            link.Header, wanted.Stream, Bookmark.Write(_sessions), view,
            own.Replication.MaxBytesPerMessage, own.Snapshots.MaxMessagesInFlight, () => clock.HighResMonotonicClock);
        var props = Props.Create(() => new StateSender(send, state, own)).On(DiskWorkers.Dispatcher);
        var sender = Context.Watch(Context.ActorOf(props, $"sender-{++_sendersStarted}"));
        _senders.Add((link.Follower, wanted.Stream, sender));
        return sender;
    }

    /// <summary>
    /// Brings the state to a commit boundary. After a fault this reopens the state in a new state machine, which still
    /// applies nothing but can send its state to a follower or receive the leader's. An isolated state is replaced by an
    /// empty one.
    /// </summary>
    /// <returns>False while other threads still use the state machine that must be replaced.</returns>
    private bool TryGoToCommit()
    {
        if (!_mustMoveState && (_fault is null || _isReopened))
        {
            Commit();
            return true;
        }

        if (!_workers.AreIdle || _senders.Count > 0 || _readers.Count > 0)
        {
            return false;
        }

        _disk!.Dispose();
        (_disk, _isReopened) = (null, _fault is not null);
        if (_mustMoveState)
        {
            MoveStateToQuarantine();
        }

        _stateMachine = factory();
        OpenIfDurable();
        return !_mustMoveState;
    }

    private void OnReach(ReachCheckpoint order)
    {
        var (number, content) = (order.Checkpoint.Number, order.Checkpoint.Content);
        EndFetch();
        if (_disk is null || _restoration is not null || !TryGoToCommit())
        {
            Context.Parent.Tell(new SnapshotFailed(number, _disk is null ? NotDurable : "the state machine is busy"));
            return;
        }

        Join(content.Configuration.Identity);
        if (Has(content.Index, content.Term))
        {
            Sync(order.Checkpoint);
            return;
        }

        var mark = _overruled is null ? _disk.Mark().ToArray() : [];
        if (mark.Length > StateWanted.MaxMarkBytes)
        {
            var reason = $"the state machine's mark is {mark.Length} bytes long; the limit is {StateWanted.MaxMarkBytes}";
            Context.Parent.Tell(new SnapshotFailed(number, reason));
            return;
        }

        var wanted = new StateWanted(order.Header, _random.NextInt64(), 0, IsRepeated: false, Bookmark.Lineage, mark);
        _fetch = new Fetch(order, wanted, new IncomingState(bookmark => BeginRestore(Read(bookmark).Bookmark, content)));
        Ask(_fetch);
    }

    /// <summary>
    /// Starts restoring the leader's state. Throws if its bookmark is of another group, too old, or of an unsupported
    /// version.
    /// </summary>
    private IStateMachineRestore BeginRestore(Bookmark offered, SnapshotDescriptor checkpoint)
    {
        var needed = Math.Max(checkpoint.Index, _reported.Index);
        var flaw = offered.Group != _group ? $"belongs to group {offered.Group}, not to {_group}"
            : offered.Index < needed ? $"ends with entry {offered.Index}, before entry {needed}"
            : offered.Version > SupportedVersion
                ? $"has version {offered.Version}, but this server supports only up to {SupportedVersion}; upgrade this server"
            : null;
        return flaw is null ? _stateMachine.BeginRestore() : throw new InvalidDataException($"the leader's state {flaw}");
    }

    private void Ask(Fetch fetch)
    {
        var wanted = fetch.Wanted with { Offset = fetch.State.Offset, IsRepeated = fetch.Silence > TimeSpan.Zero };
        fetch.Order.Leader.Tell(wanted, Context.Parent);
        Timers.StartSingleTimer(Tick.Silence, Tick.Silence, settings.Replication.ResponseTimeout);
    }

    private void OnSilence()
    {
        var fetch = _fetch!;
        fetch.Silence += settings.Replication.ResponseTimeout;
        if (fetch.Silence < settings.Replication.TransferSilence)
        {
            Ask(fetch);
        }
        else
        {
            FailFetch($"the leader has sent no state data for {fetch.Silence}; check the leader's log for the cause");
        }
    }

    private void OnPiece(StatePiece piece)
    {
        if (_fetch is not { } fetch || piece.Stream != fetch.Wanted.Stream)
        {
            return;
        }

        try
        {
            if (!fetch.State.Take(piece))
            {
                return;
            }
        }
        catch (Exception thrown) when (thrown is not StateDamagedException)
        {
            // This also runs the application's restore code. After any exception the state is unchanged.
            FailFetch(thrown.Message);
            return;
        }

        if (!fetch.State.IsComplete)
        {
            fetch.Silence = TimeSpan.Zero;
            Ask(fetch);
            return;
        }

        _disk!.Commit(fetch.State.Bookmark);
        (_overruled, _isolation) = (null, null);
        GoOnFrom(fetch.State.Bookmark);
        Sync(fetch.Order.Checkpoint);
        EndFetch();
    }

    private void FailFetch(string reason)
    {
        if (_fetch is { } fetch)
        {
            Context.Parent.Tell(new SnapshotFailed(fetch.Order.Checkpoint.Number, reason));
            EndFetch();
        }
    }

    private void EndFetch()
    {
        if (_fetch is { } fetch)
        {
            _fetch = null;
            Timers.Cancel(Tick.Silence);
            fetch.State.Dispose();
            WaitForTimedCommand();
            ApplyHeld();
        }
    }

    /// <summary>One attempt to fetch the leader's state.</summary>
    private sealed record Fetch(ReachCheckpoint Order, StateWanted Wanted, IncomingState State)
    {
        /// <summary>The time since the stream last made progress.</summary>
        public TimeSpan Silence { get; set; }
    }
}
