namespace Raft.Actors.Node.Membership;

/// <summary>
/// Tracks the rounds in which a leader catches up a new server before promoting it to voter (dissertation 4.2.1). Each round
/// replicates the entries that the leader had when the round began. Once a round takes no more than an election timeout, the
/// server is close enough that it cannot delay a commit by more than that.
/// </summary>
internal sealed class CatchUp
{
    private readonly TimeSpan _electionTimeout;
    private readonly TimeSpan _deadline;
    private long _target;
    private TimeSpan _roundStartedAt;

    /// <summary>Starts the first round.</summary>
    /// <param name="lastIndex">The leader's last log index.</param>
    /// <param name="now">The current time.</param>
    /// <param name="electionTimeout">A round that completes within this time is the last one.</param>
    /// <param name="timeout">The time limit for all rounds together.</param>
    public CatchUp(long lastIndex, TimeSpan now, TimeSpan electionTimeout, TimeSpan timeout)
    {
        _electionTimeout = electionTimeout;
        _deadline = now + timeout;
        Timeout = timeout;
        StartRound(lastIndex, now);
    }

    /// <summary>The time limit for all rounds together.</summary>
    public TimeSpan Timeout { get; }

    /// <summary>The number of rounds started so far.</summary>
    public int Rounds { get; private set; }

    /// <summary>
    /// Returns whether the server has caught up, which requires a round that completed in time. Starts another round after a
    /// slow one.
    /// </summary>
    public bool IsCaughtUp(long matchIndex, long lastIndex, TimeSpan now)
    {
        if (matchIndex < _target)
        {
            return false;
        }

        if (now - _roundStartedAt <= _electionTimeout)
        {
            return true;
        }

        StartRound(lastIndex, now);
        return matchIndex >= _target;
    }

    /// <summary>Returns whether the catch-up has timed out.</summary>
    public bool HasTimedOut(TimeSpan now) => now >= _deadline;

    private void StartRound(long lastIndex, TimeSpan now)
    {
        Rounds++;
        _target = lastIndex;
        _roundStartedAt = now;
    }
}
