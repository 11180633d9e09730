namespace Raft.Tests.Infrastructure;

/// <summary>Keeps the tasks of a test's journal and snapshot store off .NET's thread pool: virtual time has one thread.</summary>
internal static class InlineTasks
{
    /// <summary>
    /// Ends when a task does, well or not, and on the same thread. Of several plain awaits, all but the first go to the pool.
    /// </summary>
    public static Task EndInline(this Task task) => task.ContinueWith(
        static _ => { }, CancellationToken.None, TaskContinuationOptions.ExecuteSynchronously, TaskScheduler.Default);

    /// <summary>Completes a task on a dispatcher. Under xunit's context its continuations would go to the pool.</summary>
    public static void CompleteIn(this TaskCompletionSource source, ActorSystem system) =>
        system.Dispatchers.DefaultGlobalDispatcher.Schedule(source.SetResult);
}
