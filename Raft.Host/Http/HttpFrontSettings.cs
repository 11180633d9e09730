using System.Collections.Immutable;
using System.Net;
using Raft.AspNetCore.Requests;
using Raft.Host.Access;
using Raft.Host.Hosting;

namespace Raft.Host.Http;

/// <summary>The settings of one node's HTTP front.</summary>
internal sealed record HttpFrontSettings : EndpointSettings
{
    public override int ReadAheadBytes => HttpFront.MaxRequestLineBytes;

    /// <summary>Where it listens.</summary>
    public required HttpEndpoint Endpoint { get; init; }

    /// <summary>The names by which clients reach this server, besides loopback names and addresses.</summary>
    public ImmutableArray<string> Names { get; init; } = [];

    /// <summary>Whether the log is JSON; otherwise text.</summary>
    public bool LogsJson { get; init; }

    /// <summary>The users and their roles.</summary>
    public UserList Users { get; init; } = new([]);

    /// <summary>How much of this server clients may use.</summary>
    public HttpLimits Limits { get; init; } = new();

    /// <summary>After this time without a change, a watcher gets a comment and the server checks that it has a leader.</summary>
    public TimeSpan WatchKeepAlive { get; init; } = TimeSpan.FromSeconds(10);

    public static HttpFrontSettings Create(NodeConfiguration configuration) => new()
    {
        Endpoint = configuration.Host.Http,
        RequestTimeout = configuration.Host.RequestTimeout,
        WritesOnFollower = configuration.Host.WritesOnFollower,
        HttpAddresses = configuration.Host.HttpAddresses,
        Names =
        [
            .. configuration.Host.AllowedHosts,
            .. configuration.Host.HttpAddresses.Values.Select(static address => address.IdnHost),
            configuration.PublicHost,
            Dns.GetHostName(),
        ],
        LogsJson = configuration.System.GetString("host.log-format") == "json",
        Users = configuration.Host.Users,
        Limits = configuration.Host.HttpLimits,
    };
}
