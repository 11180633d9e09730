namespace Raft.Actors.Resting;

/// <summary>
/// The rests between this process and one other. Each pulse states all of them anew, so no lost, late or doubled message leaves
/// one side resting alone: a rest that the other side lacks is no longer vouched for, and ends.
/// </summary>
internal sealed class SharedRests
{
    private readonly SortedDictionary<ulong, Entry> _rests = [];
    private ulong _digest;

    // Whether the other process's last pulse had the same digest.
    private bool _isAgreed;

    /// <summary>How many there are.</summary>
    public int Count => _rests.Count;

    /// <summary>Adds a rest of a node. False if there are too many, or its token is taken.</summary>
    public bool TryAdd(BeginRest rest, IActorRef node, TimeSpan now)
    {
        if (Count >= Pulse.MaxTokens || !_rests.TryAdd(rest.Token, new Entry(rest, node) { VouchedAt = now }))
        {
            return false;
        }

        (_digest, _isAgreed) = (_digest + rest.Token, false);
        return true;
    }

    /// <summary>Removes a rest that was added.</summary>
    public void Remove(ulong token)
    {
        _rests.Remove(token);
        (_digest, _isAgreed) = (_digest - token, false);
    }

    /// <summary>The next pulse for the other process. There must be a rest.</summary>
    public Pulse NextPulse() => new(_rests.Values.First().Rest.Header, _digest, _isAgreed ? [] : [.. _rests.Keys]);

    /// <summary>A pulse of any process. Only the other one knows these tokens, so that the pulse need not name it.</summary>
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

    /// <summary>The rests that either process has not vouched for in time. Their nodes must wake.</summary>
    /// <param name="now">The time.</param>
    /// <param name="ownSilence">
    /// The time since this process sent its last pulse. After a pause the other's pulses in the mailbox are old, and it may have
    /// given up meanwhile.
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
