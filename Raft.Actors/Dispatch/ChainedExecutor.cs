using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// An executor for Akka's dispatchers on .NET's thread pool (<c>executor = "Raft.Actors.Dispatch.ChainedExecutor,
/// Raft.Actors"</c>). When an actor on it gives work to others on it, the same thread does that work next, where Akka's own
/// executor wakes another thread. It is for actors whose work is short.
/// </summary>
internal sealed class ChainedExecutor(Config config, IDispatcherPrerequisites prerequisites)
    : ExecutorServiceConfigurator(config, prerequisites)
{
    /// <inheritdoc />
    public override ExecutorService Produce(string id) => new Service(id);

    private sealed class Service(string id) : ExecutorService(id)
    {
        public override void Execute(IRunnable run)
        {
            if (!WorkChain.TryAdd(run))
            {
                WorkChain.Elsewhere(run);
            }
        }

        public override void Shutdown()
        {
            // The pool is the process's.
        }
    }
}
