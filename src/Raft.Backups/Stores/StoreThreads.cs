using System.Diagnostics.CodeAnalysis;
using Raft.Actors.Common.Dispatch;

namespace Raft.Backups.Stores;

/// <summary>
/// Runs blocking calls on dedicated threads. A call to a network share can hang for hours, and nothing can interrupt it. It then
/// occupies one of these threads, while its caller may give up. A call that is given up before it has a thread leaves nothing
/// behind, so retries do not pile up. The threads never keep the process from exiting.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The semaphore has no wait handle, and lives as long as the process.")]
internal sealed class StoreThreads(int count)
{
    private readonly WorkerPool _workers = new("raft-store", count, runsTurns: false);
    private readonly SemaphoreSlim _free = new(count);

    public static StoreThreads OfProcess { get; } = new(8);

    /// <summary>How long a caller waits for a call, including the wait for a thread.</summary>
    public TimeSpan Timeout { get; init; } = TimeSpan.FromMinutes(2);

    /// <summary>Runs a call. It may outlive its caller, so it must not use the caller's buffers.</summary>
    /// <param name="call">The blocking call.</param>
    /// <param name="discard">Releases a result that arrives after the caller has given up.</param>
    /// <param name="cancellationToken">Ends the wait, but not the call.</param>
    /// <exception cref="IOException">The timeout has passed.</exception>
    public async Task<T> RunAsync<T>(Func<T> call, Action<T>? discard, CancellationToken cancellationToken)
    {
        var result = new TaskCompletionSource<T>(TaskCreationOptions.RunContinuationsAsynchronously);
        using var limit = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken);
        using var link = limit.Token.Register(() => result.TrySetCanceled(cancellationToken));
        limit.CancelAfter(Timeout);
        try
        {
            await _free.WaitAsync(limit.Token).ConfigureAwait(false);
            _ = EnqueueAsync(Run);
            return await result.Task.ConfigureAwait(false);
        }
        catch (OperationCanceledException) when (limit.IsCancellationRequested)
        {
            cancellationToken.ThrowIfCancellationRequested();
            throw new IOException($"the storage did not respond within {Timeout.TotalSeconds} s; check its mount or its network");
        }

        void Run()
        {
            try
            {
                if (!result.Task.IsCompleted && call() is var value && !result.TrySetResult(value))
                {
                    discard?.Invoke(value);
                }
            }
            catch (Exception failure)
            {
                result.TrySetException(failure);
            }
            finally
            {
                _free.Release();
            }
        }
    }

    /// <summary>Runs a call without a result.</summary>
    public Task RunAsync(Action call, CancellationToken cancellationToken) => RunAsync(
        () =>
        {
            call();
            return true;
        },
        discard: null,
        cancellationToken);

    /// <summary>Runs a call however long it must wait. Use it only to close a file, so that the open files bound it.</summary>
    public Task EnqueueAsync(Action call)
    {
        var task = new Task(call, TaskCreationOptions.RunContinuationsAsynchronously);
        _workers.Enqueue(new Work(task));
        return task;
    }

    private sealed class Work(Task task) : IThreadPoolWorkItem
    {
        public void Execute() => task.RunSynchronously(TaskScheduler.Default);
    }
}
