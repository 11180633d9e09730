namespace Raft.Actors.Replication;

/// <summary>
/// Tracks the leader's last contact with each voter. A leader that has had no response from a quorum within the lease timeout
/// steps down (dissertation 6.2), because it may have been replaced and its clients should try another server.
/// </summary>
internal sealed class LeaderLease
{
    private readonly ServerId _self;
    private readonly TimeSpan _startedAt;
    private readonly Dictionary<ServerId, TimeSpan> _contacts = [];
    private readonly Dictionary<ServerId, TimeSpan> _progressAt = [];

    /// <summary>
    /// Starts tracking for a new term. Every voter initially counts as in contact, because a quorum has just elected the
    /// leader.
    /// </summary>
    public LeaderLease(ServerId self, TimeSpan now)
    {
        _self = self;
        _startedAt = now;
    }

    /// <summary>
    /// Records that a server responded to a message sent at the given time in this term. Responses may arrive out of order.
    /// </summary>
    public void RecordContact(ServerId server, TimeSpan sentAt)
    {
        if (sentAt >= _startedAt && sentAt > _contacts.GetValueOrDefault(server, TimeSpan.MinValue))
        {
            _contacts[server] = sentAt;
        }
    }

    /// <summary>
    /// Records that a server has acknowledged further entries. On a slow link, large entries delay the heartbeats, but keep the
    /// follower from campaigning just as well. This keeps the leader in office, and never confirms a read.
    /// </summary>
    public void RecordProgress(ServerId server, TimeSpan now) => _progressAt[server] = now;

    /// <summary>
    /// Returns the send time of the last message to which a server responded; null if it has not responded in this term.
    /// </summary>
    public TimeSpan? LastContact(ServerId server) => _contacts.TryGetValue(server, out var contact) ? contact : null;

    /// <summary>
    /// Returns whether a server has responded recently. Early in a term, it may have acknowledged entries before responding
    /// to any heartbeat.
    /// </summary>
    /// <param name="server">The server.</param>
    /// <param name="hasAcknowledged">Whether it has acknowledged entries in this term.</param>
    /// <param name="now">The current time.</param>
    /// <param name="within">The maximum age of a recent contact.</param>
    public bool HasRecentContact(ServerId server, bool hasAcknowledged, TimeSpan now, TimeSpan within) =>
        (LastContact(server) ?? (hasAcknowledged ? _startedAt : null)) is { } contact && now - contact <= within;

    /// <summary>
    /// Returns the latest time at which a majority of voters, including the leader if it is a voter, was known to follow this
    /// leader.
    /// </summary>
    public TimeSpan QuorumContact(ImmutableArray<ServerId> voters, TimeSpan now, bool countsProgress = false) =>
        QuorumContact(voters, now, _startedAt, countsProgress);

    /// <summary>
    /// Returns the latest send time of messages that a majority of voters has acknowledged; no other leader could have been
    /// elected by then. Returns null until a majority has responded in this term. Reads depend on this, because the
    /// election's votes do not show which servers follow the leader now.
    /// </summary>
    public TimeSpan? ConfirmedAt(ImmutableArray<ServerId> voters, TimeSpan now) =>
        QuorumContact(voters, now, TimeSpan.MinValue, countsProgress: false) is var contact && contact > TimeSpan.MinValue
            ? contact
            : null;

    private TimeSpan QuorumContact(ImmutableArray<ServerId> voters, TimeSpan now, TimeSpan withoutContact, bool countsProgress)
    {
        if (voters.IsEmpty)
        {
            return TimeSpan.MinValue;
        }

        Span<TimeSpan> contacts = stackalloc TimeSpan[voters.Length];
        for (var i = 0; i < contacts.Length; i++)
        {
            contacts[i] = voters[i] == _self ? now : _contacts.GetValueOrDefault(voters[i], withoutContact);
            if (countsProgress && _progressAt.TryGetValue(voters[i], out var progressAt) && progressAt > contacts[i])
            {
                contacts[i] = progressAt;
            }
        }

        return Quorum.ReachedBy(contacts);
    }
}
