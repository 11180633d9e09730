using System.Collections.Immutable;

namespace Raft.AspNetCore.Requests;

/// <summary>The endpoint settings shared by Raft.Host and ASP.NET Core applications.</summary>
internal record EndpointSettings
{
    /// <summary>The timeout for each request.</summary>
    public TimeSpan RequestTimeout { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>How a follower handles a request that only the leader can serve.</summary>
    public WritesOnFollower WritesOnFollower { get; init; } = WritesOnFollower.Forward;

    /// <summary>The servers' HTTP addresses by server id, used for redirects.</summary>
    public ImmutableDictionary<string, Uri> HttpAddresses { get; init; } = ImmutableDictionary<string, Uri>.Empty;

    /// <summary>The number of request body bytes that the web server may read ahead. The default matches Kestrel's.</summary>
    public virtual int ReadAheadBytes => 1024 * 1024;
}
