namespace Raft.Coordination.Client;

/// <summary>Waits for a while.</summary>
internal static class Pause
{
    /// <summary>
    /// As <see cref="Task.Delay(TimeSpan, TimeProvider, CancellationToken)"/>, which goes on in another thread when it is
    /// cancelled. This goes on in the one that cancels: the simulation has no other.
    /// </summary>
    /// <returns>Whether the time has passed; false if it was cancelled.</returns>
    public static async Task<bool> PauseAsync(this TimeProvider time, TimeSpan pause, CancellationToken cancellation)
    {
        var end = new TaskCompletionSource<bool>();
        using var timer = time.CreateTimer(_ => end.TrySetResult(true), null, pause, Timeout.InfiniteTimeSpan);
        using var cancelled = cancellation.Register(() => end.TrySetResult(false));
        return await end.Task.ConfigureAwait(false);
    }
}
