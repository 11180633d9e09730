namespace Raft.Actors.Client;

/// <summary>
/// A client's route around a cut link. While the leader is silent towards the client, but responds through another member, that
/// member forwards the client's requests.
/// </summary>
internal sealed class Detour
{
    // When each server was sent the first probe to which it has not responded.
    private readonly Dictionary<string, TimeSpan> _silentSince = [];
    private readonly HashSet<string> _serversWithLeader = [];

    /// <summary>The address of the member that forwards; null while the client sends to the leader itself.</summary>
    public string? Member { get; private set; }

    /// <summary>Returns whether a server is worth a request. During a detour, the leader must respond through it.</summary>
    public bool Includes(string address) => Member is null || _serversWithLeader.Contains(address);

    /// <summary>Returns whether a server has not responded to a probe from before a given time.</summary>
    public bool IsSilent(string address, TimeSpan before) => _silentSince.TryGetValue(address, out var since) && since <= before;

    public void OnProbeSent(string address, TimeSpan now) => _silentSince.TryAdd(address, now);

    /// <summary>Forgets the silence of a server that has responded, or that may never be probed again.</summary>
    public void ForgetSilence(string address) => _silentSince.Remove(address);

    /// <summary>Records that the leader has responded through a member.</summary>
    public void Include(string member) => _serversWithLeader.Add(member);

    /// <summary>Records that a server has failed or lost the leader. That ends the detour through it.</summary>
    public void Exclude(string address)
    {
        _serversWithLeader.Remove(address);
        if (address == Member)
        {
            End();
        }
    }

    public void Begin(string member)
    {
        End();
        Member = member;
        Include(member);
    }

    public void End()
    {
        Member = null;
        _serversWithLeader.Clear();
    }
}
