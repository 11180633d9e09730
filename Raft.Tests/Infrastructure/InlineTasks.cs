namespace Raft.Tests.Infrastructure;

/// <summary>
/// Keeps the continuations of the test journal and snapshot store off the .NET thread pool, because virtual time is
/// single-threaded.
/// </summary>
internal static class InlineTasks
{
    /// <summary>
    /// Returns a task that completes on the same thread as the given one, whether that succeeds or fails. With several plain
    /// awaits, all but the first would resume on the thread pool.
    /// </summary>
    public static Task EndInline(this Task task) => task.ContinueWith(
        static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>
    /// Completes a task on an Akka dispatcher. Under xunit's synchronization context, its continuations would run on the
    /// thread pool.
    /// </summary>
    public static void CompleteIn(this TaskCompletionSource source, ActorSystem system) =>
        system.Dispatchers.DefaultGlobalDispatcher.Schedule(source.SetResult);
}
