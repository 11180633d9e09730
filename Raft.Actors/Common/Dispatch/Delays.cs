namespace Raft.Actors.Common.Dispatch;

/// <summary>Waits in client code that the simulation runs, and cancels.</summary>
internal static class Delays
{
    /// <summary>Like <c>Task.Delay</c>, whose cancellation would always continue on the thread pool.</summary>
    public static Task DelayAsync(this TimeProvider time, TimeSpan delay, CancellationToken cancellationToken) =>
        Task.Delay(delay, time, CancellationToken.None).WaitAsync(cancellationToken);
}
