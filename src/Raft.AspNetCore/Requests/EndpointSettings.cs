using System.Collections.Immutable;
using Akka.Actor;
using Raft.Actors.Startup;
using Raft.Messages;

namespace Raft.AspNetCore.Requests;

/// <summary>The settings of <c>MapRaft</c>. Raft.Host registers its own as a service.</summary>
internal record EndpointSettings
{
    /// <summary>The timeout for each request.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How long a command or a read waits for a new leader.</summary>
    public TimeSpan MaxHold { get; init; } = TimeSpan.FromSeconds(3);

    /// <summary>How a follower handles a request that only the leader can serve.</summary>
    public WritesOnFollower WritesOnFollower { get; init; } = WritesOnFollower.Forward;

    /// <summary>The servers' HTTP addresses by server id, used for redirects.</summary>
    public ImmutableDictionary<string, Uri> HttpAddresses { get; init; } = ImmutableDictionary<string, Uri>.Empty;

    /// <summary>The number of request body bytes that the web server may read ahead. The default matches Kestrel's.</summary>
    public virtual int ReadAheadBytes => 1024 * 1024;

    /// <summary>The idle time after which a watcher receives its position, and the server checks that it has a leader.</summary>
    public TimeSpan WatchKeepAlive { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The most watchers of one group, and the setting that changes that number, if any.</summary>
    public virtual (int Count, string? Setting) MaxWatchers => (64, null);

    /// <summary>Whether the process maps the key endpoints itself, for its clients. Otherwise they are for operators.</summary>
    public virtual bool MapsKeys => false;

    /// <summary>The HOCON sections that <c>/settings</c> shows.</summary>
    public virtual string[] ShownSections => ["raft", "akka.remote"];

    /// <summary>Returns the URL of another server's dashboard, or null if it is unknown.</summary>
    public virtual Uri? DashboardUrlOf(Server server, Configuration configuration) => null;

    /// <summary>Returns a function that describes the Akka.Cluster membership; its result is null if that is not shown.</summary>
    public virtual Func<object?> ObserveCluster(ActorSystem system) => static () => null;

    /// <summary>Returns whether a group is one of those whose key endpoints the process maps itself.</summary>
    public virtual bool HoldsKeys(StartedServer server) => false;
}
