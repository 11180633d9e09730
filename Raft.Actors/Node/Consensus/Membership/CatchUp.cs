namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Tracks the rounds in which a leader catches up a new server before promoting it to voter (dissertation 4.2.1). Each round
/// replicates the entries that the leader had when the round began. Once a round takes no more than an election timeout, the
/// server is close enough that it cannot delay a commit by more than that.
/// </summary>
internal sealed class CatchUp
{
    private readonly TimeSpan _electionTimeout;
    private TimeSpan _deadline;
    private (long MatchIndex, long SnapshotBytes) _furthest;
    private long _target;
    private TimeSpan _roundStartedAt;

    /// <summary>Starts the first round.</summary>
    /// <param name="lastIndex">The leader's last log index.</param>
    /// <param name="now">The current time.</param>
    /// <param name="electionTimeout">A round that completes within this time is the last one.</param>
    /// <param name="timeout">The longest time without progress.</param>
    public CatchUp(long lastIndex, TimeSpan now, TimeSpan electionTimeout, TimeSpan timeout)
    {
        _electionTimeout = electionTimeout;
        _deadline = now + timeout;
        Timeout = timeout;
        StartRound(lastIndex, now);
    }

    /// <summary>The longest time without progress.</summary>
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

    /// <summary>Restarts the timeout if the server has come further than ever, so that a large state may take any time.</summary>
    public void RecordProgress(long matchIndex, long snapshotBytes, TimeSpan now)
    {
        if (matchIndex < _target && (matchIndex, snapshotBytes).CompareTo(_furthest) > 0)
        {
            _furthest = (matchIndex, snapshotBytes);
            _deadline = now + Timeout;
        }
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
