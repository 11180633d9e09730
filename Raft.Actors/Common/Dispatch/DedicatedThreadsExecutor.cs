using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// An Akka executor for actors that may block (<c>executor = "Raft.Actors.Common.Dispatch.DedicatedThreadsExecutor,
/// Raft.Actors"</c>). They run only on its own threads, of which there are at most <c>dedicated-threads.count</c>.
/// </summary>
internal sealed class DedicatedThreadsExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    private readonly int _count = ReadThreadCount(config, 1);

    /// <summary>Reads <c>dedicated-threads.count</c> from a dispatcher's section.</summary>
    /// <exception cref="ConfigurationException">The count is not positive.</exception>
    public static int ReadThreadCount(Config config, int fallback)
    {
        var count = config.GetInt("dedicated-threads.count", fallback);
        return count > 0 ? count : throw new ConfigurationException($"dedicated-threads.count = {count}: use a number above 0");
    }

    /// <inheritdoc />
    public override ExecutorService Produce(string id) => new Service(id, new WorkerPool(id, _count, runsTurns: false));

    private sealed class Service(string id, WorkerPool workers) : ExecutorService(id)
    {
        public override void Execute(IRunnable run)
        {
            if (Turn.Current is { } turn)
            {
                turn.StartAtEnd(run, workers);
            }
            else
            {
                workers.Enqueue(run);
            }
        }

        public override void Shutdown() => workers.Shutdown();
    }
}
