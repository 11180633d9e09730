namespace Raft.Hosting;

/// <summary>A background service that runs in one process at a time. Add it with <c>AddElectedService</c>.</summary>
public interface IElectedService
{
    /// <summary>Runs the service, once this process has been elected.</summary>
    /// <param name="fencingToken">
    /// A number that is higher than that of every earlier run, in any process. Send it with each write, and let the receiver
    /// reject lower ones, because a process that was paused goes on before it learns that another has taken over.
    /// </param>
    /// <param name="stoppingToken">Canceled when the host stops, or when this process has lost the lock.</param>
    /// <returns>
    /// A task that completes when the work has stopped. If it completes earlier, the process keeps the lock, so that no other
    /// repeats the work. If it fails, the lock is released, and the next candidate runs the service. This process
    /// logs the error, and stands for election again after 1 to 30 seconds.
    /// </returns>
    Task RunAsync(long fencingToken, CancellationToken stoppingToken);
}
