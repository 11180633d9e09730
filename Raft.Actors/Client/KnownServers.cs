namespace Raft.Actors.Client;

/// <summary>A group's servers, as far as a client knows them, and which of them leads.</summary>
/// <param name="contacts">The servers that can be asked now.</param>
/// <param name="next">Which of them is asked first.</param>
/// <param name="own">The address of the client's own actor system, which may have a server of the group.</param>
internal sealed class KnownServers(Func<ImmutableArray<string>> contacts, int next, Address own)
{
    private int _next = next;

    /// <summary>The leader's address; null: it is not known.</summary>
    public string? Leader { get; private set; }

    /// <summary>The server to ask; null: no server is known.</summary>
    public string? For(ClientCall call)
    {
        if (Leader is not null && call.IsForLeader)
        {
            return Leader;
        }

        var all = contacts();
        return all.IsEmpty ? null : all[_next++ % all.Length];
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
}
