using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// An executor for Akka's dispatchers on .NET's thread pool (<c>executor = "Raft.Actors.Dispatch.ChainedExecutor,
/// Raft.Actors"</c>). When an actor on it gives work to others on it, the same thread does that work next, where Akka's own
/// executor wakes another thread. It is for actors whose work is short. With <c>own-threads</c> above 0, so many threads take
/// the place of the pool.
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

    private sealed class Service(string id, DedicatedThreadsExecutor.Threads? own) : ExecutorService(id)
    {
        public override void Execute(IRunnable run)
        {
            if (!WorkChain.TryAddShort(run, own))
            {
                WorkChain.Elsewhere(run, own);
            }
        }

        public override void Shutdown() => own?.Shutdown();
    }
}
