namespace Raft.Actors.Replication.Quiescence;

/// <summary>
/// The quiescence tokens that this process shares with one remote process. Every coalesced heartbeat restates the full set,
/// so lost, late or duplicate messages cannot leave only one side quiescent: a token that the other side lacks is not
/// renewed, and expires.
/// </summary>
internal sealed class QuiescenceTokenSet
{
    private readonly SortedDictionary<ulong, Entry> _entries = [];
    private ulong _digest;

    // Whether the remote process's last coalesced heartbeat had the same digest as this token set.
    private bool _isInSync;

    // Lower bounds for every entry, so that an idle process does not visit each of its groups on every heartbeat.
    private TimeSpan? _allRenewedAt;
    private TimeSpan _minTimeout = TimeSpan.MaxValue;

    /// <summary>The number of tokens.</summary>
    public int Count => _entries.Count;

    /// <summary>Adds a node's token. Returns false if the limit is reached or the token is already registered.</summary>
    public bool TryAdd(RegisterQuiescence registration, IActorRef node, TimeSpan now)
    {
        if (Count >= CoalescedHeartbeat.MaxTokens
            || !_entries.TryAdd(registration.Token, new Entry(registration, node) { RenewedAt = now }))
        {
            return false;
        }

        _digest = _digest + registration.Token;
        _isInSync = false;
        _minTimeout = registration.Timeout < _minTimeout ? registration.Timeout : _minTimeout;
        return true;
    }

    /// <summary>Removes a registered token.</summary>
    public void Remove(ulong token)
    {
        _entries.Remove(token);
        _digest = _digest - token;
        _isInSync = false;
    }

    /// <summary>Creates the next coalesced heartbeat for the remote process. The set must not be empty.</summary>
    public CoalescedHeartbeat CreateHeartbeat() =>
        new(_entries.Values.First().Registration.Header, _digest, _isInSync ? [] : [.. _entries.Keys]);

    /// <summary>
    /// Renews the tokens that a coalesced heartbeat covers. Only the remote process knows these tokens, so the sender need
    /// not be identified.
    /// </summary>
    public void Renew(CoalescedHeartbeat coalescedHeartbeat, TimeSpan now)
    {
        if (coalescedHeartbeat.Digest == _digest)
        {
            _allRenewedAt = now;
            _isInSync = true;
            return;
        }

        foreach (var token in coalescedHeartbeat.Tokens)
        {
            if (_entries.TryGetValue(token, out var entry))
            {
                entry.RenewedAt = now;
                _isInSync = false;
            }
        }
    }

    /// <summary>Returns the tokens that either process has failed to renew in time. Their nodes must wake.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="timeSinceLastSend">
    /// The time since this process last sent a coalesced heartbeat. After a pause, the heartbeats in the mailbox are stale,
    /// and the remote process may already have timed out.
    /// </param>
    public List<(IActorRef Node, QuiescenceExpired Ended)> GetExpired(TimeSpan now, TimeSpan timeSinceLastSend)
    {
        if (now - _allRenewedAt < _minTimeout && timeSinceLastSend < _minTimeout)
        {
            return [];
        }

        return
        [
            .. _entries.Values
                .Where(entry =>
                    now - LastRenewalOf(entry) >= entry.Registration.Timeout || timeSinceLastSend >= entry.Registration.Timeout)
                .Select(entry => (entry.Node, new QuiescenceExpired(entry.Registration.Token, LastRenewalOf(entry)))),
        ];
    }

    private TimeSpan LastRenewalOf(Entry entry) => _allRenewedAt > entry.RenewedAt ? _allRenewedAt.Value : entry.RenewedAt;

    private sealed record Entry(RegisterQuiescence Registration, IActorRef Node)
    {
        public TimeSpan RenewedAt { get; set; }
    }
}
