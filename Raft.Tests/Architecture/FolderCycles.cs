namespace Raft.Tests.Architecture;

/// <summary>Finds folders that depend on each other, directly or transitively (the strongly connected components).</summary>
public static class FolderCycles
{
    /// <summary>Finds the cycles of a project.</summary>
    /// <returns>For each cycle, its sorted folders separated by commas. The project's root folder is <c>(root)</c>.</returns>
    public static IReadOnlyList<string> In(IEnumerable<FolderReference> references)
    {
        var uses = references.ToLookup(static reference => reference.From, static reference => reference.To);
        var reach = uses.ToDictionary(static folder => folder.Key, folder => ReachableFrom(folder.Key, uses));
        return [.. reach.Keys
            .Where(folder => reach[folder].Contains(folder))
            .Select(folder => string.Join(", ", reach[folder]
                .Where(other => reach.TryGetValue(other, out var back) && back.Contains(folder))
                .Select(static other => other.Length == 0 ? "(root)" : other)
                .Order(StringComparer.Ordinal)))
            .Distinct()
            .Order(StringComparer.Ordinal)];
    }

    /// <summary>Returns the folders that a folder depends on, directly or transitively.</summary>
    private static HashSet<string> ReachableFrom(string folder, ILookup<string, string> uses)
    {
        var reached = new HashSet<string>();
        var open = new Stack<string>([folder]);
        while (open.TryPop(out var next))
        {
            foreach (var used in uses[next].Where(reached.Add))
            {
                open.Push(used);
            }
        }

        return reached;
    }
}
