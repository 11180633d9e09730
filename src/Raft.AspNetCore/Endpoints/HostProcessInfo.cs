using System.Collections.Immutable;
using Raft.Hosting.Health;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The process-wide information that a group's endpoints need.</summary>
/// <param name="Groups">The names of all groups in the process.</param>
/// <param name="MayOperate">Tests whether a request's caller has the operate role.</param>
internal sealed record HostProcessInfo(ImmutableArray<string> Groups, Func<HttpContext, Task<bool>> MayOperate)
{
    /// <summary>Tests whether the caller of a health probe may see the reason for a failure.</summary>
    public Func<HttpContext, Task<bool>> MaySeeReasons { get; init; } = static _ => Task.FromResult(true);

    /// <summary>Returns the URL of another server's dashboard, or null if it is unknown.</summary>
    public Func<Server, Configuration, Uri?> DashboardUrlOf { get; init; } = static (_, _) => null;

    /// <summary>Returns the Akka.Cluster membership, or null if it is not shown.</summary>
    public Func<object?> Cluster { get; init; } = static () => null;

    /// <summary>The group names, or null if there is only one group.</summary>
    public string[]? GroupsIfSeveral => Groups.Length > 1 ? [.. Groups] : null;

    /// <summary>Returns the further groups that a health request covers: all of them, unless its path names a group.</summary>
    public Func<HttpContext, ServerHealth[]> OtherGroupsOf { get; init; } = static _ => [];
}
