using System.Collections.Immutable;
using System.Net;
using Akka.Actor;
using Raft.Actors.Startup;
using Raft.AspNetCore.Requests;
using Raft.Host.Security;
using Raft.Host.Settings;
using Raft.Messages;

namespace Raft.Host.Http;

/// <summary>The settings of one node's HTTP API.</summary>
internal sealed record HttpApiSettings : EndpointSettings
{
    public override int ReadAheadBytes => HttpApi.MaxRequestLineBytes;

    public override string[] ShownSections => ["host", .. base.ShownSections];

    public override (int Count, string? Setting) MaxWatchers => (Limits.MaxWatchers, "host.http.max-watchers");

    public override bool MapsKeys => true;

    /// <summary>The address and port to listen on.</summary>
    public required HttpEndpoint Endpoint { get; init; }

    /// <summary>The allowed host names, in addition to localhost and IP addresses.</summary>
    public ImmutableArray<string> AllowedHosts { get; init; } = [];

    /// <summary>The users and their roles.</summary>
    public UserList Users { get; init; } = new([]);

    /// <summary>Whether <c>host.insecure</c> gives all roles even to a request that a proxy has forwarded.</summary>
    public bool AdmitsAnyone { get; init; }

    /// <summary>The resource limits for clients.</summary>
    public HttpLimits Limits { get; init; } = HttpLimits.Default;

    /// <summary>The groups that hold locks instead of keys.</summary>
    public IReadOnlyCollection<string> LockGroups { get; init; } = [];

    public static HttpApiSettings Create(NodeConfiguration configuration) => new()
    {
        Endpoint = configuration.Host.Http,
        RequestTimeout = configuration.Host.RequestTimeout,
        WritesOnFollower = configuration.Host.WritesOnFollower,
        HttpAddresses = configuration.Host.HttpAddresses,
        AllowedHosts =
        [
            .. configuration.Host.AllowedHosts,
            .. configuration.Host.HttpAddresses.Values.Select(static address => address.IdnHost),
            configuration.PublicHost,
            Dns.GetHostName(),
        ],
        Users = configuration.Host.Users,
        AdmitsAnyone = configuration.Host.Users.IsOpen && configuration.Host.Insecure != InsecureMode.Off,
        Limits = configuration.Host.HttpLimits,
        LockGroups = configuration.Host.LockGroups,
    };

    public override bool HoldsKeys(StartedServer server) =>
        server.Changes is not null && !LockGroups.Contains(server.Settings.Group);

    public override Uri? DashboardUrlOf(Server server, Configuration configuration) =>
        DashboardLinks.UrlOf(server, configuration, this);

    public override Func<object?> ObserveCluster(ActorSystem system) =>
        ClusterMembers.Of(system) is { } cluster ? cluster.View : base.ObserveCluster(system);
}
