using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// An Akka dispatcher executor on the .NET thread pool for actors whose work is short (<c>executor =
/// "Raft.Actors.Dispatch.ChainedExecutor, Raft.Actors"</c>). When one of its actors sends a message to another, the same
/// thread runs the receiver next, whereas Akka's executor would wake another thread. If <c>own-threads</c> is above 0, that
/// many dedicated threads replace the pool.
/// </summary>
internal sealed class ChainedExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc />
    public override ExecutorService Produce(string id) => new Service(
        id,
        Config.GetInt("own-threads", 0) is > 0 and var count
            ? new DedicatedThreadsExecutor.Threads(id, count, isChained: false, borrowBelow: TimeSpan.Zero)
            : null);

    private sealed class Service(string id, DedicatedThreadsExecutor.Threads? dedicatedThreads) : ExecutorService(id)
    {
        public override void Execute(IRunnable run)
        {
            if (!WorkChain.TryAddShort(run, dedicatedThreads))
            {
                WorkChain.StartOnAnotherThread(run, dedicatedThreads);
            }
        }

        public override void Shutdown() => dedicatedThreads?.Shutdown();
    }
}
