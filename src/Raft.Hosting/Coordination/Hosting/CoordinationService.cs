using Microsoft.Extensions.Hosting;
using Raft.Coordination.Client;

namespace Raft.Coordination.Hosting;

/// <summary>
/// Gives back all that the host's client holds when all hosted services have stopped: they may work under a lock until then.
/// Raft.Hosting ends the client's actor system after that. The host disposes of the client later still, when it no longer reaches
/// the group: others would wait until this process's time is over. Where the services were given no more time to stop, one of
/// them may still work. Then it is told that its locks are lost, and others get them when this process's time is over.
/// </summary>
/// <param name="start">Makes the client when somebody asks for it.</param>
internal sealed class CoordinationService(Func<CoordinationClient> start) : IHostedLifecycleService
{
    private readonly Lazy<CoordinationClient> _client = new(start);

    public CoordinationClient Client => _client.Value;

    public Task StartingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StartedAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppingAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    public Task StoppedAsync(CancellationToken cancellationToken) =>
        _client.IsValueCreated
            ? _client.Value.StopAsync(isLeaving: !cancellationToken.IsCancellationRequested).AsTask()
            : Task.CompletedTask;
}
