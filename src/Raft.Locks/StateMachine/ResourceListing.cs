using Raft.Locks.Messages;

namespace Raft.Locks.StateMachine;

/// <summary>Lists the held resources for an operator, in pages that stay small however long the queues are.</summary>
internal static class ResourceListing
{
    private const int MaxClaimsPerList = 20;
    private const int MaxClaimsPerPage = 100;

    public static ResourcePage Read(ImmutableSortedDictionary<string, Resource> resources, ListResources query)
    {
        var listed = new List<ListedResource>();
        var claims = 0;
        foreach (var (name, resource) in resources)
        {
            if (!name.StartsWith(query.Prefix, StringComparison.Ordinal) || string.CompareOrdinal(name, query.After) <= 0)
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
