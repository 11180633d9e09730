using Akka.Event;

namespace Raft.Actors.Replication;

/// <summary>
/// Sends heartbeats to one follower and reports its responses to the leader. It is a child of the leader's node for one term
/// and has its own timer, so heartbeats never wait for entries or for the leader's disk.
/// hashicorp/raft: <c>heartbeat</c>.
/// </summary>
internal sealed class HeartbeatActor(
    FollowerLink link, TimeSpan interval, TimeSpan silenceThreshold, bool wantsReports, LeaderReport leader)
    : UntypedActor, IWithTimers
{
    // Only this many recent heartbeats are tracked. Responses to older ones add no information.
    private const int HistorySize = 128;

    // Rounds follow the nearest majority, so a distant follower would get more of them than the history holds, and look silent.
    // With this many unacknowledged, the latest round waits for a response or for the timer.
    private const int MaxInFlight = HistorySize / 2;

    private readonly (long Sequence, long Round, TimeSpan SentAt)[] _sent = new (long, long, TimeSpan)[HistorySize];
    private readonly InvalidResponseLog _invalidResponses = new();
    private long _sequence;
    private long _round;
    private bool _isRoundWaiting;
    private long _statusSequence;
    private Capabilities? _capabilities;
    private string? _notServing;
    private StateReport? _state;
    private ReplicaReport? _report;
    private DiskSpace? _lowDisk;
    private TimeSpan _lastResponseAt;

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart()
    {
        _lastResponseAt = Now;
        Timers.StartPeriodicTimer(Tick.Interval, Tick.Interval, interval);
        Send();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case Tick.Interval:
                Send();
                break;
            case BeginRound begin:
                _round = Math.Max(_round, begin.Round);
                _isRoundWaiting = true;
                SendWaitingRound();
                break;
            case HeartbeatTiming timing:
                interval = timing.Interval;
                silenceThreshold = timing.SilenceThreshold;
                Timers.StartPeriodicTimer(Tick.Interval, Tick.Interval, interval);
                Send();
                break;
            case LeaderReport report:
                leader = report;
                break;
            case HeartbeatResponse response when link.IsResponseFromFollower(response.Header):
                OnResponse(response);
                SendWaitingRound();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void SendWaitingRound()
    {
        if (_isRoundWaiting && _sequence - _statusSequence < MaxInFlight)
        {
            Send();
        }
    }

    private void Send()
    {
        _isRoundWaiting = false;
        _sequence++;
        _sent[_sequence % HistorySize] = (_sequence, _round, Now);
        var heartbeat = new Heartbeat(link.Header, _sequence)
        {
            KnownCapabilities = _capabilities?.Digest ?? 0,
            KnownReport = wantsReports ? _report?.Revision ?? 0 : null,
            IsLeaderUntrusted = !leader.IsTrusted,
            LeaderApplied = leader.LastApplied,
            FewestFindings = leader.FewestFindings,
            ClaimsLease = link.ClaimsLease,
        };
        link.Peer.Tell(heartbeat, Self);
    }

    private void OnResponse(HeartbeatResponse response)
    {
        if (response.Sequence <= 0 || response.Sequence > _sequence)
        {
            _invalidResponses.Report(
                Context.GetLogger(), response,
                $"it acknowledges heartbeat {response.Sequence}, but only {_sequence} were sent", Now);
            return;
        }

        var sent = _sent[response.Sequence % HistorySize];
        if (sent.Sequence != response.Sequence || !link.IsCurrentOrReportLaterTerm(response.Header, Context.Parent))
        {
            return;
        }

        var now = Now;
        if (now - _lastResponseAt > silenceThreshold)
        {
            Context.Parent.Tell(new FollowerReturned(link.Follower, link.Term, now - _lastResponseAt));
        }

        _lastResponseAt = now;
        UpdateStatus(response);
        Context.Parent.Tell(
            new HeartbeatAcknowledged(response.Header, link.Term, sent.Round, sent.SentAt, _capabilities, _notServing, _state)
            {
                WallClock = response.State?.WallClock,
                Report = _report,
                LowDisk = _lowDisk,
            });
    }

    /// <summary>
    /// Records the follower's status from its newest response. The follower may have restarted with a different version, even
    /// an older one.
    /// </summary>
    private void UpdateStatus(HeartbeatResponse response)
    {
        if (response.Sequence <= _statusSequence)
        {
            return;
        }

        _statusSequence = response.Sequence;
        _notServing = response.NotServing;
        _state = response.State;
        _lowDisk = response.LowDisk;
        _report = response.Report ?? (response.ReportRevision == _report?.Revision ? _report : null);
        if (response.Capabilities is { } announced)
        {
            _capabilities = announced;
        }
        else if (response.CapabilitiesDigest != _capabilities?.Digest)
        {
            _capabilities = null;
        }
    }

    private enum Tick
    {
        Interval,
    }
}
