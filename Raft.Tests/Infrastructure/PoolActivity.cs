using System.Collections.Concurrent;

namespace Raft.Tests.Infrastructure;

/// <summary>
/// Tracks the work that a test has started on other threads, so that a fake clock does not run ahead of it. The pool's queue is
/// shared by the process, so the test must be in <see cref="NonParallelTests"/>.
/// </summary>
internal sealed class PoolActivity
{
    private static readonly AsyncLocal<PoolActivity?> Current = new(static change =>
    {
        change.PreviousValue?._threads.TryRemove(Thread.CurrentThread, out _);
        change.CurrentValue?._threads.TryAdd(Thread.CurrentThread, true);
    });

    private readonly ConcurrentDictionary<Thread, bool> _threads = new();

    /// <summary>Tracks the work that the caller starts from now on.</summary>
    public void Track() => Current.Value = this;

    /// <summary>Waits until no work is queued, and all tracked work has ended or is blocked, perhaps on the clock.</summary>
    public async Task WaitUntilIdleAsync()
    {
        // The queue is read twice, because work that ends between the readings may have queued more.
        while (ThreadPool.PendingWorkItemCount > 0 || _threads.Keys.Any(IsWorking) || ThreadPool.PendingWorkItemCount > 0)
        {
            await Task.Delay(1);
        }
    }

    private static bool IsWorking(Thread thread) =>
        thread != Thread.CurrentThread && !thread.ThreadState.HasFlag(ThreadState.WaitSleepJoin);
}
