using System.Collections.Immutable;

namespace Raft.AspNetCore.Requests;

/// <summary>The settings of the endpoints, whichever web server has them.</summary>
internal record EndpointSettings
{
    /// <summary>The time within which each request is answered.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>The way in which a follower treats a request that only the leader can do.</summary>
    public WritesOnFollower WritesOnFollower { get; init; } = WritesOnFollower.Forward;

    /// <summary>The servers' HTTP addresses, to redirect to.</summary>
    public ImmutableDictionary<string, Uri> HttpAddresses { get; init; } = ImmutableDictionary<string, Uri>.Empty;

    /// <summary>How many bytes of a request's body the web server may read ahead. By default, as many as Kestrel.</summary>
    public virtual int ReadAheadBytes => 1024 * 1024;
}
