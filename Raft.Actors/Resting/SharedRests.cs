namespace Raft.Actors.Resting;

/// <summary>
/// The quiescence tokens that this process shares with one remote process. Every coalesced heartbeat restates the full set,
/// so lost, late or duplicate messages cannot leave only one side quiescent: a token that the other side lacks is not
/// renewed, and expires.
/// </summary>
internal sealed class SharedRests
{
    private readonly SortedDictionary<ulong, Entry> _rests = [];
    private ulong _digest;

    // Whether the remote process's last coalesced heartbeat had the same digest.
    private bool _isAgreed;

    /// <summary>The number of tokens.</summary>
    public int Count => _rests.Count;

    /// <summary>Adds a node's token. Returns false if the limit is reached or the token is already registered.</summary>
    public bool TryAdd(BeginRest rest, IActorRef node, TimeSpan now)
    {
        if (Count >= Pulse.MaxTokens || !_rests.TryAdd(rest.Token, new Entry(rest, node) { VouchedAt = now }))
        {
            return false;
        }

        (_digest, _isAgreed) = (_digest + rest.Token, false);
        return true;
    }

    /// <summary>Removes a registered token.</summary>
    public void Remove(ulong token)
    {
        _rests.Remove(token);
        (_digest, _isAgreed) = (_digest - token, false);
    }

    /// <summary>Creates the next coalesced heartbeat for the remote process. The set must not be empty.</summary>
    public Pulse NextPulse() => new(_rests.Values.First().Rest.Header, _digest, _isAgreed ? [] : [.. _rests.Keys]);

    /// <summary>
    /// Renews the tokens that a coalesced heartbeat covers. Only the remote process knows these tokens, so the sender need
    /// not be identified.
    /// </summary>
    public void Hear(Pulse pulse, TimeSpan now)
    {
        if (pulse.Digest == _digest)
        {
            _isAgreed = true;
            foreach (var entry in _rests.Values)
            {
                entry.VouchedAt = now;
            }

            return;
        }

        foreach (var token in pulse.Tokens)
        {
            if (_rests.TryGetValue(token, out var entry))
            {
                (entry.VouchedAt, _isAgreed) = (now, false);
            }
        }
    }

    /// <summary>Returns the tokens that either process has failed to renew in time. Their nodes must wake.</summary>
    /// <param name="now">The current time.</param>
    /// <param name="ownSilence">
    /// The time since this process last sent a coalesced heartbeat. After a pause, the heartbeats in the mailbox are stale,
    /// and the remote process may already have timed out.
    /// </param>
    public List<(IActorRef Node, RestEnded Ended)> Overdue(TimeSpan now, TimeSpan ownSilence) =>
    [
        .. _rests.Values.Where(entry => now - entry.VouchedAt >= entry.Rest.Patience || ownSilence >= entry.Rest.Patience)
            .Select(static entry => (entry.Node, new RestEnded(entry.Rest.Token, entry.VouchedAt))),
    ];

    private sealed record Entry(BeginRest Rest, IActorRef Node)
    {
        public TimeSpan VouchedAt { get; set; }
    }
}
