using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Discovery;

/// <summary>
/// Discovery without Akka.Cluster: looks for servers at the addresses in the log and in this server's settings. If all
/// servers move at once, only the settings have the new addresses. Each address is asked to identify itself, so an unknown
/// server or an outdated list is harmless.
/// </summary>
/// <param name="self">This server's address.</param>
/// <param name="listed">The servers in <c>raft.servers</c>.</param>
internal sealed class ListedServers(string self, Configuration listed)
{
    private Configuration _atStart = Configuration.Empty;

    /// <summary>
    /// Discovery settings that only track address changes, which the leader records in the configuration. Servers are never
    /// added or removed.
    /// </summary>
    public static DiscoverySettings Settings { get; } = new()
    {
        JoinAs = JoinPolicy.None,
        Interval = TimeSpan.FromSeconds(3),
        StableFor = TimeSpan.Zero,
    };

    /// <summary>
    /// Describes the servers that the settings list beyond all of a group's members; null if there are none. An operator may
    /// expect a longer list to add them.
    /// </summary>
    public static string? FindNonmembers(Configuration listed, Configuration actual)
    {
        var missing = listed.Servers.Select(static server => server.Id).Where(id => !actual.Contains(id)).ToList();
        if (missing.Count == 0 || actual.IsEmpty || !actual.Servers.All(member => listed.Contains(member.Id)))
        {
            return null;
        }

        return $"nothing is replicated to {string.Join(", ", missing)}: raft.servers only bootstraps a group, and adds no "
            + "members later. Run 'raftctl member add' for each, or shorten the list";
    }

    /// <summary>Returns the addresses to query.</summary>
    /// <param name="status">The node's status; null if it is not available yet.</param>
    /// <param name="discovered">The servers that have responded recently.</param>
    /// <returns>An empty view while there is a leader and the settings agree with the log on all addresses.</returns>
    public ClusterView GetView(RaftStatus? status, ImmutableArray<DiscoveredServer> discovered)
    {
        var configuration = status?.Configuration ?? Configuration.Empty;
        if (_atStart.IsEmpty)
        {
            _atStart = configuration;
        }

        var hasLeader = status is { LeaderId.IsNone: false };
        var addresses = configuration.Servers
            .Where(member => !hasLeader || GetDifferingAddress(member) is not null
                || WithOwnTls(member.Address) != member.Address)
            .SelectMany(member => discovered.Any(server => server.Id == member.Id && server.Address == member.Address)
                ? [member.Address]
                : new[] { member.Address, GetDifferingAddress(member) ?? member.Address })
            .Select(WithOwnTls)
            .ToList();
        return new ClusterView(
            self,
            addresses.Count == 0 ? [] :
            [
                .. addresses.Append(self).Distinct().Order(StringComparer.Ordinal)
                    .Select(static address => new ClusterMember(address, IsReachable: true)),
            ]);
    }

    private string WithOwnTls(string address) => AddressScheme.WithTlsOf(self, address);

    /// <summary>
    /// Returns a member's address from the settings if it differs from the one in the log. Returns null if the address in the
    /// log has changed since this server started, because it is then newer than the settings.
    /// </summary>
    private string? GetDifferingAddress(Server member) =>
        listed.Find(member.Id) is { } server && server.Address != member.Address
        && _atStart.Find(member.Id)?.Address == member.Address
            ? server.Address
            : null;
}
