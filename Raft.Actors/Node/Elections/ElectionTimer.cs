namespace Raft.Actors.Node.Elections;

/// <summary>
/// The election timeout, randomized between the base timeout and twice that value to avoid split votes (dissertation 3.4).
/// Contact with a leader only moves the deadline. The scheduled timer then fires early and is set again for the remaining
/// time, which avoids rescheduling on every heartbeat.
/// </summary>
internal sealed class ElectionTimer(Random random)
{
    private TimeSpan _timeout;
    private TimeSpan _deadline;

    /// <summary>Starts the timer with a new random timeout and returns that timeout.</summary>
    public TimeSpan Start(TimeSpan now, TimeSpan timeout)
    {
        _timeout = timeout + (timeout * random.NextDouble());
        _deadline = now + _timeout;
        return _timeout;
    }

    /// <summary>Restarts the timer with the current timeout.</summary>
    public void Extend(TimeSpan now) => _deadline = now + _timeout;

    /// <summary>Returns the time until the deadline; zero or negative once it has passed.</summary>
    public TimeSpan Remaining(TimeSpan now) => _deadline - now;
}
