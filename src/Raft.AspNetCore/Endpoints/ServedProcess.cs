using System.Collections.Immutable;
using Raft.Actors.Model;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The process around a group, as far as the group's endpoints show it.</summary>
/// <param name="Groups">The names of all its groups.</param>
/// <param name="MayOperate">Whether the sender of a request may operate them.</param>
internal sealed record ServedProcess(ImmutableArray<string> Groups, Func<HttpContext, Task<bool>> MayOperate)
{
    /// <summary>Whether the sender of a probe may learn why it fails.</summary>
    public Func<HttpContext, Task<bool>> MaySeeReasons { get; init; } = static _ => Task.FromResult(true);

    /// <summary>Gives the address of another server's dashboard; null if it is unknown.</summary>
    public Func<Server, Configuration, Uri?> PageOf { get; init; } = static (_, _) => null;

    /// <summary>Gives the members of its Akka.Cluster; null if none are shown.</summary>
    public Func<object?> Cluster { get; init; } = static () => null;

    /// <summary>Says whether a group holds the map of a partitioned state.</summary>
    public Func<string, bool> IsPartitioned { get; init; } = static _ => false;

    /// <summary>The names of the groups; null if there is no choice.</summary>
    public string[]? SeveralGroups => Groups.Length > 1 ? [.. Groups] : null;
}
