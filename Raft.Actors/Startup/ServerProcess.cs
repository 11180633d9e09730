using System.Collections.Concurrent;
using System.Net;
using Raft.Actors.Discovery;
using Raft.Actors.Node;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Storage;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;
using Raft.Actors.Transport.Peers;

namespace Raft.Actors.Startup;

/// <summary>
/// Connects each server of a process to its discovery, and to what the process's groups share. <see cref="RaftExtension"/> and
/// the simulation both start their servers through it. Thread-safe.
/// </summary>
/// <param name="address">Returns the address that the process advertises.</param>
/// <param name="findHosts">Returns the search for the DNS names of a pattern.</param>
internal sealed class ServerProcess(Func<Address> address, Func<string, NumberedHosts> findHosts)
{
    private readonly ConcurrentDictionary<string, DiscoveryReport> _reports = new();
    private readonly ConcurrentDictionary<string, Func<IEnumerable<string>>> _contacts = new();
    private readonly ConcurrentDictionary<string, KnownGroups> _storages = new();

    public ElectionRateLimiter Elections { get; } = new();

    public EarlySnapshotLimiter EarlySnapshots { get; } = new();

    public LogCache LogCache { get; } = new();

    /// <summary>Returns whether a host is this machine's loopback, as that of a trial is. No host counts as loopback.</summary>
    public static bool IsLoopback(string? host) =>
        host is null || host.Equals("localhost", StringComparison.OrdinalIgnoreCase)
        || (IPAddress.TryParse(host, out var ip) && IPAddress.IsLoopback(ip));

    /// <summary>Returns the result of a group's last discovery round, or null.</summary>
    public DiscoveryReport? ReportOf(string group) => _reports.GetValueOrDefault(group);

    /// <summary>Returns the addresses at which a server without a configuration looks for the members of its group.</summary>
    public IEnumerable<string> ContactsOf(string group) => _contacts.GetValueOrDefault(group)?.Invoke() ?? [];

    /// <summary>Completes a node's environment, and returns it with a function that creates its discovery's.</summary>
    /// <param name="environment">The node's environment, with the transport's resolver.</param>
    /// <param name="cluster">The Akka.Cluster in which servers are discovered; null if there is none.</param>
    /// <param name="storage">Where the server's data is; the default for a simulated disk.</param>
    /// <exception cref="RaftConfigurationException">The settings of discovery are invalid.</exception>
    public (RaftEnvironment Node, Func<IActorRef, DiscoveryEnvironment> DiscoveryOf) Connect(
        RaftEnvironment environment, (Func<ClusterView> View, Action<string> Down)? cluster = null,
        StorageLocation? storage = null)
    {
        var settings = environment.Settings;
        if (settings.Discovery.Hosts.Length > 0)
        {
            settings = NumberedHosts.Apply(settings, address());
        }

        var resolver = new DiscoveredPeerResolver(environment.Peers);
        var node = environment with
        {
            Settings = settings,
            Peers = resolver,
            ListensBeforeBootstrap = true,
            Init = AddInitRule(settings, storage ?? new(string.Empty, Directory: null, EphemeralKind: null)),
            Elections = Elections,
            LogCache = LogCache,
            EarlySnapshots = EarlySnapshots,
        };
        return (node, supervisor =>
            CreateDiscovery(settings, supervisor, resolver, cluster) with { Report = found => _reports[settings.Group] = found });
    }

    private InitRule AddInitRule(RaftSettings settings, StorageLocation storage)
    {
        var isTrial = !settings.IsDeployed && IsLoopback(address().Host);
        var known = _storages.GetOrAdd(storage.Key, static _ => new KnownGroups());
        var rule = new InitRule(settings.Group, settings.AutoInit || isTrial, known)
        {
            Directory = storage.Directory,
            EphemeralKind = storage.EphemeralKind,
            Sharers = storage.Sharers,
        };
        known.Add(settings.Group, rule, storage.Groups);
        return rule;
    }

    private DiscoveryEnvironment CreateDiscovery(
        RaftSettings settings, IActorRef supervisor, DiscoveredPeerResolver resolver,
        (Func<ClusterView> View, Action<string> Down)? cluster)
    {
        if (settings.Discovery.Hosts.Length > 0)
        {
            var hosts = findHosts(settings.Discovery.Hosts);
            _contacts[settings.Group] = () => hosts.View.Members.Select(static member => member.Address);
            return new(settings, supervisor, (_, _) => hosts.View, resolver, static _ => { });
        }

        var initial = settings.InitialConfiguration.Servers.Select(static server => server.Address);
        if (cluster is var (view, down))
        {
            _contacts[settings.Group] = () => initial.Union(view().Members.Select(static member => member.Address));
            return new(settings, supervisor, (_, _) => view(), resolver, down);
        }

        _contacts[settings.Group] = () => initial;
        var listed = new ListedServers(address().ToString(), settings.InitialConfiguration);
        return new(settings with { Discovery = ListedServers.Settings }, supervisor, listed.GetView, resolver, static _ => { });
    }
}

/// <summary>Where a server keeps its data.</summary>
/// <param name="Key">A string that is equal for the groups that share a root directory and a database. It may be secret.</param>
/// <param name="Directory">The server's directory; null if its journal is elsewhere.</param>
/// <param name="EphemeralKind">See <see cref="InitRule.EphemeralKind"/>.</param>
internal sealed record StorageLocation(string Key, string? Directory, string? EphemeralKind)
{
    /// <summary>The list of the groups that the server has run; null if it has no directory.</summary>
    public IGroupList? Groups { get; init; }

    /// <inheritdoc cref="NewGroupStatus.Sharers"/>
    public ImmutableArray<string> Sharers { get; init; } = [];
}
