using System.Collections.Concurrent;

namespace Raft.Coordination.Client;

/// <summary>
/// Claims that this process has given up, and that the group may still know. A caller that wants the same resource again waits
/// for them, or it would find the lock held by its own process.
/// </summary>
internal sealed class OpenReleases
{
    private readonly ConcurrentDictionary<string, Task> _byName = new(StringComparer.Ordinal);

    /// <summary>Adds a release that is under way.</summary>
    public void Add(string name, Task release)
    {
        var all = _byName.AddOrUpdate(name, release, (_, earlier) => Task.WhenAll(earlier, release));
        _ = ForgetAsync(name, all);
    }

    /// <summary>Ends when none is under way.</summary>
    public Task EndAsync(string name) => _byName.GetValueOrDefault(name, Task.CompletedTask);

    private async Task ForgetAsync(string name, Task all)
    {
        // A failure is thrown where the end is waited for.
        await all.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        _byName.TryRemove(KeyValuePair.Create(name, all));
    }
}
