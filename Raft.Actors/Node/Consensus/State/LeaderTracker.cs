namespace Raft.Actors.Node.Consensus.State;

/// <summary>Tracks the current leader, its address and the last contact with it.</summary>
/// <param name="startedAt">When this incarnation of the node started.</param>
internal sealed class LeaderTracker(TimeSpan startedAt)
{
    // The leader of the latest term known to have had one. Unlike Id, it is not cleared when contact is lost.
    private (long Term, ServerId Leader) _lastTermLeader;
    private TimeSpan? _firstContact;

    /// <summary>The current leader; none if it is unknown.</summary>
    public ServerId Id { get; private set; }

    /// <summary>The latest term in which this incarnation has known a leader; 0 if there is none.</summary>
    public long LastTerm => _lastTermLeader.Term;

    /// <summary>The address that the leader's messages came from; null if it is unknown.</summary>
    public string? ObservedAddress { get; private set; }

    /// <summary>The time of the last leader contact; null if there was none in this incarnation.</summary>
    public TimeSpan? LastContact { get; private set; }

    /// <summary>The time from the first to the last contact with the current leader; zero if it is unknown.</summary>
    public TimeSpan Tenure => (LastContact - _firstContact) ?? TimeSpan.Zero;

    /// <summary>Whether the leader's process seems to be gone. The next contact ends the suspicion.</summary>
    public bool IsSuspected { get; set; }

    /// <summary>When this server last received a heartbeat whose response extends a leader lease.</summary>
    public TimeSpan? LeaseGrantedAt { get; set; }

    /// <summary>Sets the current leader.</summary>
    /// <param name="leader">The leader; none if it is unknown.</param>
    /// <param name="observedAddress">The address that its messages came from; null if it is unknown.</param>
    public void Set(ServerId leader, string? observedAddress = null)
    {
        Id = leader;
        ObservedAddress = observedAddress;
        _firstContact = null;
    }

    /// <summary>Records contact with the leader.</summary>
    public void RecordContact(TimeSpan now)
    {
        _firstContact = _firstContact ?? now;
        LastContact = now;
        IsSuspected = false;
    }

    /// <summary>Returns the time since the last leader contact; null if there was none in this incarnation.</summary>
    public TimeSpan? TimeSinceContact(TimeSpan now) => now - LastContact;

    /// <summary>Returns the time since the last leader contact, or since the start if there was none.</summary>
    public TimeSpan TimeWithoutLeader(TimeSpan now) => now - (LastContact ?? startedAt);

    /// <summary>Returns whether a leader is known and was in contact within the given time.</summary>
    public bool IsLive(TimeSpan now, TimeSpan within) => !Id.IsNone && !IsSuspected && TimeSinceContact(now) < within;

    /// <summary>
    /// Returns whether the node started within the given time, in which case an earlier incarnation may have granted a leader
    /// lease that is still running.
    /// </summary>
    public bool StartedWithin(TimeSpan now, TimeSpan within) => now - startedAt < within;

    /// <summary>Returns whether a server has led a term, and this incarnation has known no later leader.</summary>
    public bool WasLastLeader(ServerId server, long term) => _lastTermLeader == (term, server);

    /// <summary>Records the leader of a term.</summary>
    public void RecordTermLeader(long term, ServerId leader) => _lastTermLeader = (term, leader);

    /// <summary>Verifies election safety: a term has at most one leader.</summary>
    /// <exception cref="SafetyBrokenException">
    /// Another server is known to lead this term, so acknowledged state has been lost.
    /// </exception>
    public void CheckElectionSafety(long term, ServerId leader)
    {
        if (_lastTermLeader.Term == term && _lastTermLeader.Leader != leader)
        {
            throw new SafetyBrokenException(
                $"server {leader} claims to be the leader of term {term}, but {_lastTermLeader.Leader} is",
                contradictsCommitted: false);
        }
    }
}
