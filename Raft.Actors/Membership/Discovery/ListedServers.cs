using Raft.Actors.Settings;

namespace Raft.Actors.Membership.Discovery;

/// <summary>
/// Where a group's servers may be, without a cluster that shows them: at the addresses of the log, and at those of this server's
/// own settings. When all servers have moved at once, only the settings know. A server at such an address is asked who it is; so
/// neither a stranger nor an old list does harm.
/// </summary>
/// <param name="self">This server's address.</param>
/// <param name="listed"><c>raft.servers</c>.</param>
internal sealed class ListedServers(string self, Configuration listed)
{
    private Configuration _atStart = Configuration.Empty;

    /// <summary>
    /// Discovery may then tell the node where a member has answered, and as the leader write that address down. It adds
    /// and removes nobody.
    /// </summary>
    public static DiscoverySettings Settings { get; } = new()
    {
        JoinAs = JoinPolicy.None,
        Interval = TimeSpan.FromSeconds(3),
        StableFor = TimeSpan.Zero,
    };

    /// <summary>The servers to ask.</summary>
    /// <param name="status">The node's status; null: none yet.</param>
    /// <param name="seen">The servers that have answered of late.</param>
    /// <returns>Nobody while there is a leader and no member is listed elsewhere than it is in the log.</returns>
    public ClusterView Look(RaftStatus? status, ImmutableArray<SeenServer> seen)
    {
        var known = status?.Configuration ?? Configuration.Empty;
        if (_atStart.IsEmpty)
        {
            _atStart = known;
        }

        var hasLeader = status is { LeaderId.IsNone: false };
        var addresses = known.Servers
            .Where(member => !hasLeader || ListedElsewhere(member) is not null)
            .SelectMany(member => seen.Any(server => server.Id == member.Id && server.Address == member.Address)
                ? [member.Address]
                : new[] { member.Address, ListedElsewhere(member) ?? member.Address })
            .ToList();
        return new ClusterView(
            self,
            addresses.Count == 0 ? [] :
            [
                .. addresses.Append(self).Distinct().Order(StringComparer.Ordinal)
                    .Select(static address => new ClusterMember(address, IsReachable: true)),
            ]);
    }

    /// <summary>
    /// The address that the settings have for a member, if it is another one than the log's. An address that an operator gave it
    /// since this server started is newer than the settings.
    /// </summary>
    private string? ListedElsewhere(Server member) =>
        listed.Find(member.Id) is { } server && server.Address != member.Address
        && _atStart.Find(member.Id)?.Address == member.Address
            ? server.Address
            : null;
}
