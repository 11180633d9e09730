using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Durable;
using Raft.Actors.StateMachine.Integrity;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.StateMachine;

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

    private Lineage Lineage => new(_sessions.RevisionOffset, _lastSkip);

    /// <summary>Whether the state is being restored or fetched, so that no entries are applied and no queries run.</summary>
    private bool IsStateUnavailable => _isWaitingForState || _fetch is not null;

    private void OnSendState(SendState send)
    {
        var (follower, wanted) = (send.Link.Follower, send.Request);
        var sender = _senders.Find(existing => existing.Follower == follower && existing.Stream == wanted.Stream).Actor;
        if (sender is null && wanted.Offset == 0 && _disk is not null && !IsStateUnavailable && TryReachCommitBoundary())
        {
            _senders.FindAll(existing => existing.Follower == follower).ForEach(static existing => Context.Stop(existing.Actor));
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
            var canSendChanges = !wanted.Mark.IsEmpty && wanted.Lineage == Lineage;
            view = canSendChanges ? _disk!.TakeChanges(wanted.Mark) : _disk!.TakeSnapshot();
        }
        catch (StateDamagedException damage)
        {
            ReportDamage(damage);
            return null;
        }
        catch (Exception exception)
        {
            Context.GetLogger().Warning(
                "{Server} failed to open a snapshot for follower {Follower}: {Reason}",
                settings.PersistenceId, link.Follower, exception.Message);
            return null;
        }

        var (serverSettings, clock) = (settings, Context.System.Scheduler);
        var state = new OutgoingState(
            link.Header, wanted.Stream, Bookmark.Write(_sessions), view,
            serverSettings.Replication.MaxBytesPerMessage, serverSettings.Snapshots.MaxMessagesInFlight,
            () => clock.HighResMonotonicClock);
        var props = Props.Create(() => new StateSender(send, state, serverSettings)).On(DiskWorkers.Dispatcher);
        var sender = Context.Watch(Context.ActorOf(props, $"sender-{++_sendersStarted}"));
        _senders.Add((link.Follower, wanted.Stream, sender));
        return sender;
    }

    /// <summary>
    /// Ensures that the on-disk state has no uncommitted changes, so that it can be sent or replaced. After a fault, the
    /// state is reopened in a new state machine, which still applies nothing but can send its state to a follower or receive
    /// the leader's. A damaged or outvoted state is quarantined and replaced by an empty one.
    /// </summary>
    /// <returns>
    /// False while other threads still use the state machine that must be replaced, or if the state could not be quarantined.
    /// </returns>
    private bool TryReachCommitBoundary()
    {
        if (!_mustQuarantineState && (_fault is null || _isReopened))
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
        if (_mustQuarantineState)
        {
            MoveStateToQuarantine();
        }

        _stateMachine = factory();
        OpenIfDurable();
        return !_mustQuarantineState;
    }

    private void OnReachCheckpoint(ReachCheckpoint request)
    {
        var (number, content) = (request.Checkpoint.Number, request.Checkpoint.Content);
        EndFetch();
        if (_disk is not null && _isolation is null && _lastApplied < content.Index && _marks.IsDisputed)
        {
            // This replica has missed the end of the dispute. Isolation quarantines its side before that is replaced.
            Isolate(new StateIsolated("its state was disputed, and has fallen behind the log", 0));
        }

        if (_disk is null || _restoration is not null || !TryReachCommitBoundary())
        {
            Context.Parent.Tell(new SnapshotFailed(number, _disk is null ? NotDurable : "the state machine is busy"));
            return;
        }

        BindToGroup(content.Configuration.Identity);
        if (ContainsEntry(content.Index, content.Term))
        {
            Sync(request.Checkpoint);
            return;
        }

        if (space.TryBegin(Context.System.Scheduler.HighResMonotonicClock) is { } shortage)
        {
            Context.Parent.Tell(new SnapshotFailed(number, shortage));
            return;
        }

        var mark = _invalidReason is null ? _disk.Mark().ToArray() : [];
        if (mark.Length > StateTransferRequest.MaxMarkBytes)
        {
            var reason =
                $"the state machine's mark is {mark.Length} bytes long; the limit is {StateTransferRequest.MaxMarkBytes}";
            Context.Parent.Tell(new SnapshotFailed(number, reason));
            return;
        }

        var wanted = new StateTransferRequest(request.Header, _random.NextInt64(), 0, IsRepeated: false, Lineage, mark);
        _fetch = new Fetch(
            request, wanted, new IncomingState(bookmark => BeginRestore(ReadBookmark(bookmark).Bookmark, content)));
        RequestChunks(_fetch);
    }

    /// <summary>
    /// Starts restoring the state that the leader offers. Throws if that state belongs to another group, is too old, or has
    /// an unsupported version.
    /// </summary>
    private IStateMachineRestore BeginRestore(Bookmark offered, SnapshotDescriptor checkpoint)
    {
        var needed = Math.Max(checkpoint.Index, _reported.Index);
        var problem = offered.Group != _group ? $"belongs to group {offered.Group}, not to {_group}"
            : offered.Index < needed ? $"ends with entry {offered.Index}, before entry {needed}"
            : offered.Version > SupportedVersion
                ? $"has version {offered.Version}, but this server supports only up to {SupportedVersion}; upgrade this server"
            : null;
        return problem is null ? _stateMachine.BeginRestore() : throw new InvalidDataException($"the leader's state {problem}");
    }

    private void RequestChunks(Fetch fetch)
    {
        var wanted = fetch.Wanted with { Offset = fetch.State.Offset, IsRepeated = fetch.IdleTime > TimeSpan.Zero };
        fetch.Request.Leader.Tell(wanted, Context.Parent);
        Timers.StartSingleTimer(Tick.FetchTimeout, Tick.FetchTimeout, settings.Replication.ResponseTimeout);
    }

    private void OnFetchTimeout()
    {
        var fetch = _fetch!;
        fetch.IdleTime += settings.Replication.ResponseTimeout;
        if (fetch.IdleTime < settings.Replication.SnapshotIdleTimeout)
        {
            RequestChunks(fetch);
        }
        else
        {
            FailFetch($"the leader has sent no state data for {fetch.IdleTime}; check the leader's log for the cause");
        }
    }

    private void OnStateChunk(StateChunk chunk)
    {
        if (_fetch is not { } fetch || chunk.Stream != fetch.Wanted.Stream)
        {
            return;
        }

        if (space.FindShortage(fetch.State.Offset + chunk.Bytes.Length, Context.System.Scheduler.HighResMonotonicClock)
            is { } shortage)
        {
            Context.Parent.Tell(new RepairBlocked(shortage));
            FailFetch(shortage);
            return;
        }

        try
        {
            if (!fetch.State.Accept(chunk))
            {
                return;
            }
        }
        catch (Exception exception) when (exception is not StateDamagedException)
        {
            // Accept also runs the application's restore code. After any exception the state is unchanged.
            FailFetch(exception.Message);
            return;
        }

        if (!fetch.State.IsComplete)
        {
            fetch.IdleTime = TimeSpan.Zero;
            RequestChunks(fetch);
            return;
        }

        // The whole state has been received and verified. The commit may copy it at once, so the room must be there first.
        if (space.NeedsRoomOfQuarantine(fetch.State.Offset))
        {
            files.DeleteQuarantine();
            Context.GetLogger().Warning(
                "{Server} deleted its quarantined state after it had received the leader's, to keep its disk reserve",
                settings.PersistenceId);
        }

        _disk!.Commit(fetch.State.Bookmark);
        (_invalidReason, _isolation) = (null, null);
        ResumeFrom(fetch.State.Bookmark);
        SaveMarks(_marks with { IsDisputed = false });
        Sync(fetch.Request.Checkpoint);
        EndFetch();
    }

    private void FailFetch(string reason)
    {
        if (_fetch is { } fetch)
        {
            Context.Parent.Tell(new SnapshotFailed(fetch.Request.Checkpoint.Number, reason));
            EndFetch();
        }
    }

    private void EndFetch()
    {
        if (_fetch is { } fetch)
        {
            _fetch = null;
            Timers.Cancel(Tick.FetchTimeout);
            fetch.State.Dispose();
            ScheduleTimedCommand();
            ApplyDeferred();
        }
    }

    /// <summary>One attempt to fetch the leader's state.</summary>
    private sealed record Fetch(ReachCheckpoint Request, StateTransferRequest Wanted, IncomingState State)
    {
        /// <summary>The time since the stream last made progress.</summary>
        public TimeSpan IdleTime { get; set; }
    }
}
