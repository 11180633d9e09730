namespace Raft.Actors.Replication;

/// <summary>
/// Decides when to start the next round that confirms reads: a leader's heartbeats, or a follower's read index request. On a
/// short link, one round is in flight, and all reads that arrive meanwhile share the next. On a long link, that would cost them a
/// second round trip, so several are in flight. Time decides only when a round starts, and never what it confirms.
/// </summary>
internal sealed class RoundPacer
{
    public const int MaxInFlight = 32;

    // More frequent rounds would cost more CPU time than the reads that they carry.
    private static readonly TimeSpan TimePerRound = TimeSpan.FromMicroseconds(250);

    // A timer fires at the scheduler's next tick. On a shorter link, a response arrives before that.
    private static readonly TimeSpan TimerResolution = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan Period = TimeSpan.FromSeconds(1);

    private readonly Queue<(long Round, TimeSpan StartedAt)> _inFlight = new();
    private (TimeSpan Since, TimeSpan Shortest)? _period;
    private TimeSpan _lastStartedAt;
    private int _limit = 1;

    /// <summary>The duration of the shortest round of the last second or two; zero before the first.</summary>
    public TimeSpan RoundTrip { get; private set; }

    public bool HasRoundsInFlight => _inFlight.Count > 0;

    // Half of the rounds may start at once. The others are spread over the round trip, so that reads never wait for long.
    private TimeSpan NextStart => _inFlight.Count * 2 < _limit ? TimeSpan.MinValue : _lastStartedAt + (2 * RoundTrip / _limit);

    public bool MayStart(TimeSpan now) => _inFlight.Count < _limit && now >= NextStart;

    /// <summary>Returns when a timer should start the next round; null if a response will be in time for that.</summary>
    public TimeSpan? GetTimerDelay(TimeSpan now) =>
        RoundTrip > TimerResolution && _inFlight.Count < _limit && now < NextStart ? NextStart - now : null;

    public void OnStarted(long round, TimeSpan now)
    {
        _inFlight.Enqueue((round, now));
        _lastStartedAt = now;
    }

    /// <summary>Records that a round is confirmed, and with it all earlier ones.</summary>
    public void OnConfirmed(long round, TimeSpan now)
    {
        TimeSpan? duration = null;
        while (_inFlight.TryPeek(out var oldest) && oldest.Round <= round)
        {
            duration = now - _inFlight.Dequeue().StartedAt;
        }

        if (duration is { } measured)
        {
            Measure(measured, now);
        }
    }

    /// <summary>Forgets the rounds in flight, because they were lost.</summary>
    public void Clear() => _inFlight.Clear();

    private static TimeSpan Min(TimeSpan left, TimeSpan right) => left < right ? left : right;

    private void Measure(TimeSpan duration, TimeSpan now)
    {
        if (_period is var (since, shortest) && now - since < Period)
        {
            _period = (since, Min(shortest, duration));
            RoundTrip = Min(RoundTrip, duration);
        }
        else
        {
            RoundTrip = Min(_period?.Shortest ?? duration, duration);
            _period = (now, duration);
        }

        _limit = (int)Math.Clamp(RoundTrip / TimePerRound, 1, MaxInFlight);
    }
}
