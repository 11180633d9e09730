using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Discovery;

/// <summary>
/// Tracks which server was discovered at each address, and for how long it has been continuously visible. Its size is bounded
/// by the number of cluster members.
/// </summary>
internal sealed class DiscoveredServers(TimeSpan maxAge)
{
    private readonly SortedDictionary<string, Observation> _byAddress = new(StringComparer.Ordinal);
    private readonly Dictionary<string, ServerId> _lastIdByAddress = [];

    /// <summary>Returns the currently visible servers, sorted by address.</summary>
    public ImmutableArray<DiscoveredServer> GetVisible(TimeSpan now) =>
    [
        .. _byAddress.Values.Select(observation => new DiscoveredServer(
            observation.Description.ServerId,
            observation.Description.Address,
            now - observation.Since,
            observation.Description.IsEmpty,
            observation.Description.Configuration)
        {
            BootstrapExpect = observation.Description.BootstrapExpect,
            BootstrapVotedFor = observation.Description.BootstrapVotedFor,
            IsNewcomer = observation.Description.IsNewcomer,
            Journal = observation.Description.Journal,
            LastEntry = (observation.Description.LastLogTerm, observation.Description.LastLogIndex),
        }),
    ];

    /// <summary>Records a server's description of itself. It is ignored unless the address is a cluster member's.</summary>
    public void Add(ServerDescription description, ClusterView view, TimeSpan now)
    {
        if (!view.Members.Any(member => member.Address == description.Address))
        {
            return;
        }

        var since = _byAddress.TryGetValue(description.Address, out var before)
            && before.Description.ServerId == description.ServerId
                ? before.Since
                : now;
        _byAddress[description.Address] = new Observation(description, since, now);
        _lastIdByAddress[description.Address] = description.ServerId;
    }

    /// <summary>Removes the servers that have left the cluster, are unreachable or have stopped responding.</summary>
    public void Update(ClusterView view, TimeSpan now)
    {
        foreach (var (address, observation) in _byAddress.ToArray())
        {
            if (now - observation.LastSeenAt > maxAge
                || !view.Members.Any(member => member.Address == address && member.IsReachable))
            {
                _byAddress.Remove(address);
            }
        }

        foreach (var gone in _lastIdByAddress.Keys
            .Where(address => view.Members.All(member => member.Address != address))
            .ToArray())
        {
            _lastIdByAddress.Remove(gone);
        }
    }

    /// <summary>
    /// Removes the old addresses of members whose configured address has changed. A server that is still there is
    /// rediscovered.
    /// </summary>
    public void OnConfigurationChanged(Configuration before, Configuration after)
    {
        foreach (var (address, observation) in _byAddress.ToArray())
        {
            var id = observation.Description.ServerId;
            if (after.Find(id) is { } member && member.Address != address && before.Find(id)?.Address != member.Address)
            {
                _byAddress.Remove(address);
            }
        }
    }

    /// <summary>
    /// Returns the addresses of unreachable cluster members whose server is now visible at another address. A process never
    /// changes its address, so the old process has certainly terminated. Only such members are safe to down: any other may be
    /// alive on the other side of a network partition.
    /// </summary>
    public ImmutableArray<string> FindSuperseded(ClusterView view) =>
    [
        .. view.Members
            .Where(member => !member.IsReachable
                && _lastIdByAddress.TryGetValue(member.Address, out var id)
                && _byAddress.Values.Any(observation =>
                    observation.Description.ServerId == id && observation.Description.Address != member.Address))
            .Select(static member => member.Address),
    ];

    private sealed record Observation(ServerDescription Description, TimeSpan Since, TimeSpan LastSeenAt);
}
