namespace Raft.Locks.Client;

/// <summary>A cancelable delay that also works in the single-threaded simulation.</summary>
internal static class RetryDelay
{
    /// <summary>
    /// Like <see cref="Task.Delay(TimeSpan, TimeProvider, CancellationToken)"/>, but on cancellation it continues on the
    /// canceling thread instead of another one, because the simulation has only one thread.
    /// </summary>
    /// <returns>True if the delay elapsed; false if it was canceled.</returns>
    public static async Task<bool> PauseAsync(this TimeProvider time, TimeSpan pause, CancellationToken cancellationToken)
    {
        var end = new TaskCompletionSource<bool>();
        using var timer = time.CreateTimer(_ => end.TrySetResult(true), null, pause, Timeout.InfiniteTimeSpan);
        using var cancelled = cancellationToken.Register(() => end.TrySetResult(false));
        return await end.Task.ConfigureAwait(false);
    }
}
