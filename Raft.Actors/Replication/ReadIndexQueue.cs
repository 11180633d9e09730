namespace Raft.Actors.Replication;

/// <summary>
/// Queues requests until leadership is confirmed (read index, dissertation 6.4). Each request is assigned to the first
/// heartbeat round that starts after it arrived. A quorum's acknowledgement of that round proves that the server was still
/// leader after the request arrived, so its commit index is recent enough. Waiting requests share a round.
/// </summary>
/// <typeparam name="T">The type of a request.</typeparam>
internal sealed class ReadIndexQueue<T>(ServerId self)
{
    private readonly Queue<(long Round, T Request)> _waiting = new();
    private readonly Dictionary<ServerId, long> _acknowledged = [];
    private long _requested;

    // Caches the confirmed round until an acknowledgement, a new round or new voters invalidate it. The leader queries it
    // after every message.
    private (ImmutableArray<ServerId> Voters, long Round, long Confirmed)? _cached;

    /// <summary>The number of pending requests.</summary>
    public int Count => _waiting.Count;

    /// <summary>The number of the most recently started heartbeat round.</summary>
    public long Round { get; private set; }

    /// <summary>Whether a request is waiting for a heartbeat round that has not started.</summary>
    public bool NeedsRound => _requested > Round;

    /// <summary>Adds a request and assigns it to the next heartbeat round.</summary>
    public void Add(T request)
    {
        _requested = Round + 1;
        _waiting.Enqueue((_requested, request));
    }

    /// <summary>Starts a heartbeat round and returns its number, which is attached to the round's heartbeats.</summary>
    public long StartRound() => ++Round;

    /// <summary>Records that a server acknowledged a round, and therefore all earlier rounds.</summary>
    public void Acknowledge(ServerId server, long round)
    {
        if (round > _acknowledged.GetValueOrDefault(server))
        {
            _acknowledged[server] = round;
            _cached = null;
        }
    }

    /// <summary>
    /// Removes and returns the requests whose round a majority of voters has acknowledged, in arrival order.
    /// </summary>
    public IReadOnlyList<T> TakeConfirmed(ImmutableArray<ServerId> voters)
    {
        if (!_waiting.TryPeek(out var oldest) || oldest.Round > ConfirmedRound(voters))
        {
            return [];
        }

        var confirmed = ConfirmedRound(voters);
        var taken = new List<T>();
        while (_waiting.TryPeek(out var first) && first.Round <= confirmed)
        {
            taken.Add(_waiting.Dequeue().Request);
        }

        return taken;
    }

    /// <summary>Removes and returns the requests that match a predicate, such as those that have timed out.</summary>
    public IReadOnlyList<T> TakeWhere(Func<T, bool> isExpired)
    {
        var taken = new List<T>();
        for (var count = _waiting.Count; count > 0; count--)
        {
            var waiting = _waiting.Dequeue();
            if (isExpired(waiting.Request))
            {
                taken.Add(waiting.Request);
            }
            else
            {
                _waiting.Enqueue(waiting);
            }
        }

        return taken;
    }

    /// <summary>Removes and returns all requests, confirmed or not; used when the leader steps down.</summary>
    public IReadOnlyList<T> TakeAll()
    {
        T[] all = [.. _waiting.Select(static waiting => waiting.Request)];
        _waiting.Clear();
        return all;
    }

    /// <summary>Returns the latest round that a majority of voters has acknowledged.</summary>
    public long ConfirmedRound(ImmutableArray<ServerId> voters)
    {
        if (_cached is not { } cached || cached.Voters != voters || cached.Round != Round)
        {
            _cached = cached = (voters, Round, ComputeConfirmedRound(voters));
        }

        return cached.Confirmed;
    }

    private long ComputeConfirmedRound(ImmutableArray<ServerId> voters)
    {
        if (voters.IsEmpty)
        {
            return 0;
        }

        Span<long> rounds = stackalloc long[voters.Length];
        for (var i = 0; i < rounds.Length; i++)
        {
            rounds[i] = voters[i] == self ? Round : _acknowledged.GetValueOrDefault(voters[i]);
        }

        return Quorum.ReachedBy(rounds);
    }
}
