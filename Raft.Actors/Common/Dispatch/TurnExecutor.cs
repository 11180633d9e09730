using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// An Akka executor for actors that never block (<c>executor = "Raft.Actors.Common.Dispatch.TurnExecutor, Raft.Actors"</c>). They
/// run in the <see cref="Turn"/> that sent them a message, or else in a turn of one of its workers. There are at most
/// <c>dedicated-threads.count</c> workers; by default one per core, from 2 to 8.
/// </summary>
internal sealed class TurnExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    private readonly int _count = DedicatedThreadsExecutor.ReadThreadCount(config, Math.Clamp(Environment.ProcessorCount, 2, 8));

    /// <inheritdoc />
    public override ExecutorService Produce(string id) => new Service(id, new WorkerPool(id, _count, runsTurns: true));

    private sealed class Service(string id, WorkerPool workers) : ExecutorService(id)
    {
        public override void Execute(IRunnable run)
        {
            if (Turn.Current is { } turn)
            {
                turn.Add(run, workers);
            }
            else
            {
                workers.Enqueue(run);
            }
        }

        public override void Shutdown() => workers.Shutdown();
    }
}
