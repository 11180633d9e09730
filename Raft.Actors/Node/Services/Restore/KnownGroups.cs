using Raft.Actors.Storage;

namespace Raft.Actors.Node.Services.Restore;

/// <summary>The groups that a process runs in one storage, and those that it has run there before. Thread-safe.</summary>
internal sealed class KnownGroups
{
    private readonly Lock _lock = new();
    private readonly SortedSet<string> _names = new(StringComparer.Ordinal);
    private readonly Dictionary<string, (InitRule Rule, IGroupList? List, int Listed)> _running = [];

    // Without the groups that this process has bootstrapped, which must not take themselves for lost.
    private readonly HashSet<string> _earlier = [];

    /// <summary>Adds a group that is about to start, and reads the list in its directory.</summary>
    public void Add(string group, InitRule rule, IGroupList? list)
    {
        var listed = list?.Read() ?? [];
        lock (_lock)
        {
            _earlier.UnionWith(listed);
            _names.UnionWith(listed);
            _running[group] = (rule, list, listed.Distinct().Count());
        }
    }

    public List<InitRule> NeighboursOf(string group)
    {
        lock (_lock)
        {
            return [.. _running.Where(other => other.Key != group).Select(static other => other.Value.Rule)];
        }
    }

    public bool HasRunBefore(string group)
    {
        lock (_lock)
        {
            return _earlier.Contains(group);
        }
    }

    /// <summary>Returns whether a group had stopped waiting in an earlier process, so that it may have had data.</summary>
    public bool HasServedBefore(string group) => HasRunBefore(ServedLine(group));

    /// <summary>Records in the directory of every running group that a group exists. A name is never forgotten.</summary>
    /// <exception cref="IOException">A list cannot be written.</exception>
    public void Remember(string group, bool hasServed)
    {
        lock (_lock)
        {
            _names.UnionWith(hasServed ? [group, ServedLine(group)] : [group]);

            // A group that is alone needs no list, because it waits whenever its directory is missing.
            var isAlone = _names.IsSubsetOf([group, ServedLine(group)]);
            foreach (var (name, running) in isAlone ? [] : _running.ToList())
            {
                if (running is { List: { } list } && running.Listed < _names.Count)
                {
                    list.Write(_names);
                    _running[name] = running with { Listed = _names.Count };
                }
            }
        }
    }

    private static string ServedLine(string group) => $"{group}/served";
}
