namespace Raft.Actors.Resting;

/// <summary>
/// The rests between this process and one other. Each pulse states all of them anew, so no lost, late or doubled message leaves
/// one side resting alone: a rest that the other side lacks is no longer vouched for, and ends.
/// </summary>
internal sealed class SharedRests
{
    private readonly SortedDictionary<ulong, Entry> _rests = [];
    private ulong _digest;

    // The other process's digest, as long as it equals this one's.
    private ulong? _agreed;

    /// <summary>How many there are.</summary>
    public int Count => _rests.Count;

    /// <summary>Adds a rest of a node. False if there are too many, or its token is taken.</summary>
    public bool TryAdd(BeginRest rest, IActorRef node, TimeSpan now)
    {
        if (Count >= Pulse.MaxTokens || !_rests.TryAdd(rest.Token, new Entry(rest, node) { VouchedAt = now }))
        {
            return false;
        }

        _digest += rest.Token;
        return true;
    }

    /// <summary>Removes a rest that was added.</summary>
    public void Remove(ulong token)
    {
        _rests.Remove(token);
        _digest -= token;
    }

    /// <summary>The next pulse for the other process. There must be a rest.</summary>
    public Pulse NextPulse() => new(_rests.Values.First().Rest.Header, _digest, _agreed == _digest ? [] : [.. _rests.Keys]);

    /// <summary>A pulse of any process. Only the other one knows these tokens, so that the pulse need not name it.</summary>
    public void Hear(Pulse pulse, TimeSpan now)
    {
        if (pulse.Digest == _digest)
        {
            _agreed = _digest;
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
                (entry.VouchedAt, _agreed) = (now, null);
            }
        }
    }

    /// <summary>The rests that the other process has not vouched for in time. Their nodes must wake.</summary>
    public List<(IActorRef Node, RestEnded Ended)> Overdue(TimeSpan now) =>
    [
        .. _rests.Values.Where(entry => now - entry.VouchedAt >= entry.Rest.Patience)
            .Select(static entry => (entry.Node, new RestEnded(entry.Rest.Token, entry.VouchedAt))),
    ];

    private sealed record Entry(BeginRest Rest, IActorRef Node)
    {
        public TimeSpan VouchedAt { get; set; }
    }
}
