namespace Raft.Actors.Node.Consensus.Elections;

/// <summary>
/// The election timeout, randomized between the base timeout and twice that value to avoid split votes (dissertation 3.4).
/// Contact with a leader only moves the deadline. The scheduled timer then fires early and is set again for the remaining
/// time, which avoids rescheduling on every heartbeat.
/// </summary>
internal sealed class ElectionTimer(Random random)
{
    private double _jitter;
    private TimeSpan _deadline;

    /// <summary>The current randomized timeout.</summary>
    public TimeSpan Timeout { get; private set; }

    /// <summary>Starts the timer with a new random timeout and returns that timeout.</summary>
    public TimeSpan Start(TimeSpan now, TimeSpan timeout)
    {
        _jitter = random.NextDouble();
        Timeout = timeout + (timeout * _jitter);
        _deadline = now + Timeout;
        return Timeout;
    }

    /// <summary>Restarts the timer with the current timeout.</summary>
    public void Extend(TimeSpan now) => _deadline = now + Timeout;

    /// <summary>Restarts the timer with additional time, which is randomized like the timeout.</summary>
    public void Extend(TimeSpan now, TimeSpan allowance) => Extend(now + allowance + (allowance * _jitter));

    /// <summary>Returns the time until the deadline; zero or negative once it has passed.</summary>
    public TimeSpan Remaining(TimeSpan now) => _deadline - now;
}
