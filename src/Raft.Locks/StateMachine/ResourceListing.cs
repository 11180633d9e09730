using Raft.Locks.Messages;

namespace Raft.Locks.StateMachine;

/// <summary>Lists the held resources for an operator, in pages that stay small however long the queues are.</summary>
internal static class ResourceListing
{
    private const int MaxClaimsPerList = 20;
    private const int MaxClaimsPerPage = 100;

    public static ResourcePage Read(
        ImmutableSortedDictionary<string, Resource> resources, SortedSet<string> names, ListResources query)
    {
        var listed = new List<ListedResource>();
        var claims = 0;
        var start = string.CompareOrdinal(query.After, query.Prefix) > 0 ? query.After! : query.Prefix;
        var candidates = string.CompareOrdinal(start, names.Max) > 0 ? [] : names.GetViewBetween(start, names.Max);
        foreach (var name in candidates.TakeWhile(name => name.StartsWith(query.Prefix, StringComparison.Ordinal)))
        {
            var resource = resources[name];
            if (name == query.After || resource.Holders.IsEmpty)
            {
                continue;
            }

            if (listed.Count >= query.Limit || claims >= MaxClaimsPerPage)
            {
                return new ResourcePage(listed, HasMore: true);
            }

            var (permits, holders, waiters) = resource;
            var first = new ResourceInfo([.. holders.Take(MaxClaimsPerList)], [.. waiters.Take(MaxClaimsPerList)]);
            listed.Add(new ListedResource(name, permits, holders.Length, waiters.Length, first));
            claims += first.Holders.Count + first.Waiting.Count;
        }

        return new ResourcePage(listed, HasMore: false);
    }
}
