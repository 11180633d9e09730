using Akka.Actor;
using Raft.Actors.Transport;
using Raft.Messages;

namespace Raft.AspNetCore.Dashboard;

/// <summary>Requests the <see cref="GroupHistory"/>.</summary>
internal sealed record GetHistory
{
    public static GetHistory Instance { get; } = new();
}

/// <summary>
/// Records a group's history. It polls the local server and also the leader, which alone tracks the followers' progress, so
/// that every server can show the whole group.
/// </summary>
internal sealed class HistoryActor : ReceiveActor, IWithTimers
{
    private static readonly TimeSpan RefreshTimeout = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan PauseCheckInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MinPause = TimeSpan.FromSeconds(2);

    // After a pause, the node needs a moment to hear from the others again.
    private static readonly TimeSpan SettlingTime = TimeSpan.FromSeconds(2);

    private readonly string _group;
    private readonly ServerId _self;
    private readonly IActorRef _raft;
    private readonly List<IActorRef> _waiting = [];
    private readonly TimeProvider _time;

    // The followers that seem silent just after a pause of this server, which is the likelier cause.
    private readonly Dictionary<ServerId, HeartbeatFailed> _doubted = [];
    private long _ranAt;
    private long? _resumedAt;
    private GroupHistory _history = GroupHistory.Empty;
    private DateTimeOffset _lastLeaderStatusAt;

    /// <summary>Creates the actor.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="self">The id of the local server.</param>
    /// <param name="raft">The local server's actor.</param>
    /// <param name="time">The clock.</param>
    public HistoryActor(string group, ServerId self, IActorRef raft, TimeProvider time)
    {
        _group = group;
        _self = self;
        _raft = raft;
        _time = time;
        _ranAt = time.GetTimestamp();
        Receive<PauseCheck>(_ => ConfirmDoubted());
        Receive<Tick>(_ =>
        {
            RefreshStatus(time.GetUtcNow());
            Timers.StartSingleTimer(SampleDue.Instance, SampleDue.Instance, RefreshTimeout);
        });
        Receive<SampleDue>(_ => _history = IsSettling ? _history : _history.Record(time.GetUtcNow()));
        Receive<GetHistory>(_ =>
        {
            // Refresh the status before responding, but do not wait long for an unresponsive leader.
            _waiting.Add(Sender);
            if (_waiting.Count == 1)
            {
                RefreshStatus(time.GetUtcNow());
                Timers.StartSingleTimer(RefreshTimedOut.Instance, RefreshTimedOut.Instance, RefreshTimeout);
            }
        });
        Receive<RaftStatus>(status => OnStatus(status, time.GetUtcNow()));
        Receive<RaftFailure>(_ =>
        {
            _history = _history with { Own = null };
            RespondToAll();
        });
        Receive<RefreshTimedOut>(_ => RespondToAll());
        Receive<RaftObservation>(OnObserved);
    }

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    private bool IsSettling => _resumedAt is { } resumedAt && _time.GetElapsedTime(resumedAt) < SettlingTime;

    /// <inheritdoc />
    protected override bool AroundReceive(Receive receive, object message)
    {
        // Any message may be the first after a pause.
        var idle = _time.GetElapsedTime(_ranAt);
        _ranAt = _time.GetTimestamp();
        if (idle >= PauseCheckInterval + MinPause)
        {
            _history = _history.RecordPause(_self, idle - (PauseCheckInterval / 2), _time.GetUtcNow());
            _resumedAt = _ranAt;
        }

        return base.AroundReceive(receive, message);
    }

    /// <inheritdoc />
    protected override void PreStart()
    {
        _raft.Tell(new Observe(Self));
        Timers.StartPeriodicTimer(Tick.Instance, Tick.Instance, TimeSpan.Zero, GroupHistory.Interval);
        Timers.StartPeriodicTimer(PauseCheck.Instance, PauseCheck.Instance, PauseCheckInterval);
    }

    private void OnObserved(RaftObservation observed)
    {
        if (observed is HeartbeatFailed failed && IsSettling)
        {
            _doubted[failed.Follower] = failed;
        }
        else if (observed is not HeartbeatResumed resumed || !_doubted.Remove(resumed.Follower))
        {
            _history = _history.Record(observed, _time.GetUtcNow());
        }

        // Only a leader learns that a follower is back.
        if (observed is LeaderChanged)
        {
            _doubted.Clear();
        }
    }

    private void ConfirmDoubted()
    {
        if (!IsSettling)
        {
            _history = _doubted.Values.Aggregate(_history, (history, failed) => history.Record(failed, _time.GetUtcNow()));
            _doubted.Clear();
        }
    }

    private void RefreshStatus(DateTimeOffset now)
    {
        if (now - _lastLeaderStatusAt > GroupHistory.Interval)
        {
            _history = _history with { Leader = null };
        }

        _raft.Tell(new GetStatus());
    }

    private void OnStatus(RaftStatus status, DateTimeOffset now)
    {
        if (status.ServerId == _self)
        {
            _history = _history with { Own = status };
            if (status is { Role: not RaftRole.Leader, LeaderAddress: { } leader })
            {
                Remoting.Of(Context.System).Select($"{leader}/user/raft-{_group}").Tell(new GetStatus(), Self);
                return;
            }
        }

        if (status.Role == RaftRole.Leader && status.Term >= (_history.Own?.Term ?? 0))
        {
            _history = _history with { Leader = status };
            _lastLeaderStatusAt = now;
        }

        RespondToAll();
    }

    private void RespondToAll()
    {
        Timers.Cancel(RefreshTimedOut.Instance);
        _waiting.ForEach(requester => requester.Tell(_history));
        _waiting.Clear();
    }

    private sealed record PauseCheck
    {
        public static PauseCheck Instance { get; } = new();
    }

    private sealed record RefreshTimedOut
    {
        public static RefreshTimedOut Instance { get; } = new();
    }

    private sealed record SampleDue
    {
        public static SampleDue Instance { get; } = new();
    }

    private sealed record Tick
    {
        public static Tick Instance { get; } = new();
    }
}
