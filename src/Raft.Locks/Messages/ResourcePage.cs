namespace Raft.Locks.Messages;

/// <summary>Lists the held resources in the order of their names. The result is a <see cref="ResourcePage"/>.</summary>
/// <param name="Prefix">The start of the names.</param>
/// <param name="Limit">The maximum number of resources.</param>
/// <param name="After">The name with which the previous page ended; null for the first page.</param>
internal sealed record ListResources(string Prefix, int Limit, string? After = null) : CoordinationQuery;

/// <summary>A part of the list of held resources.</summary>
internal sealed record ResourcePage(IReadOnlyList<ListedResource> Resources, bool HasMore);

/// <summary>A held resource, with its first holders and waiters, and the numbers of all of them.</summary>
internal sealed record ListedResource(string Name, int Permits, int HolderCount, int WaiterCount, ResourceInfo First);
