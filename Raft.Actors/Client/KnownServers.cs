namespace Raft.Actors.Client;

/// <summary>A group's servers, as far as a client knows them, and which of them leads.</summary>
/// <param name="contacts">The servers that can be asked now.</param>
/// <param name="next">Which of them is asked first.</param>
/// <param name="own">The address of the client's own actor system, which may have a server of the group.</param>
internal sealed class KnownServers(Func<ImmutableArray<string>> contacts, int next, Address own)
{
    // A silent server costs whoever asks it the time of an attempt, and a watcher asks all servers in turn.
    private static readonly TimeSpan Avoidance = TimeSpan.FromSeconds(30);

    private readonly Dictionary<string, TimeSpan> _avoidedUntil = [];
    private readonly string _own = own.ToString();
    private int _next = next;

    /// <summary>The leader's address; null: it is not known.</summary>
    public string? Leader { get; private set; }

    /// <summary>The server to ask; null: no server is known.</summary>
    public string? For(ClientCall call, TimeSpan now)
    {
        if (call is { Sent: 0, IsLocalRead: true } && !IsAvoided(_own, now) && contacts().Contains(_own))
        {
            return _own;
        }

        if (Leader is not null && call.IsForLeader)
        {
            return Leader;
        }

        var all = contacts();
        if (all.IsEmpty)
        {
            return null;
        }

        // Only first attempts avoid a server: it may be back, and the only one that can answer.
        for (var passed = 0; call.Sent == 0 && passed < all.Length && IsAvoided(all[_next % all.Length], now); passed++)
        {
            _next++;
        }

        _next %= all.Length;
        return all[_next++];
    }

    /// <summary>A server has not answered in time.</summary>
    public void LearnFromSilence(string address, TimeSpan now)
    {
        foreach (var over in _avoidedUntil.Keys.Where(known => !IsAvoided(known, now)).ToArray())
        {
            _avoidedUntil.Remove(over);
        }

        _avoidedUntil[address] = now + Avoidance;
        LearnFromFailure(address, null);
    }

    /// <summary>A server that does what only a leader can is the leader, whichever server was asked.</summary>
    public void LearnFromAnswer(ClientCall call, IActorRef sender)
    {
        if (!call.ProvesLeader || sender.IsNobody())
        {
            return;
        }

        var address = sender.Path.Address.HasGlobalScope ? sender.Path.Address : own;
        if (address.HasGlobalScope)
        {
            Leader = address.ToString();
        }
    }

    /// <summary>A server has not done what it was asked, or is silent.</summary>
    /// <param name="address">The server.</param>
    /// <param name="failure">Its answer; null: nothing.</param>
    public void LearnFromFailure(string address, RaftFailure? failure)
    {
        if (failure is ChangesForgotten)
        {
            // Any other server may remember them.
            _avoidedUntil.Clear();
        }

        if (failure is NotLeader { LeaderAddress: { } leader })
        {
            Leader = leader;
        }
        else if (failure is Overloaded or SessionLimitReached or EnqueueTimedOut)
        {
            Leader ??= address;
        }
        else if (Leader == address)
        {
            Leader = null;
        }
    }

    private bool IsAvoided(string address, TimeSpan now) => _avoidedUntil.TryGetValue(address, out var until) && now < until;
}
