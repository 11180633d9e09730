using System.Collections.Concurrent;

namespace Raft.Locks.Client;

/// <summary>
/// Tracks releases that the group may not have applied yet. A caller that acquires the same resource again waits for them
/// first; otherwise it would find the lock still held by its own process.
/// </summary>
internal sealed class PendingReleases
{
    private readonly ConcurrentDictionary<string, Task> _byName = new(StringComparer.Ordinal);

    /// <summary>Tracks a release that is in flight.</summary>
    public void Add(string name, Task release)
    {
        var all = _byName.AddOrUpdate(name, release, (_, earlier) => Task.WhenAll(earlier, release));
        _ = After(all, () => _byName.TryRemove(KeyValuePair.Create(name, all)));
    }

    /// <summary>Returns a task that completes when the resource's pending releases have finished.</summary>
    public Task WaitAsync(string name) =>
        _byName.TryGetValue(name, out var all) ? After(all, static () => { }) : Task.CompletedTask;

    // A task resumes only its first awaiter inline. The others would go to the thread pool, which the simulation does not have.
    // A failure is reported to the caller that awaits the release itself.
    private static Task After(Task task, Action action) =>
        task.ContinueWith(_ => action(), default, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);
}
