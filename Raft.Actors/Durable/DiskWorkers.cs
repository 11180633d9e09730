using Raft.Actors.Dispatch;

namespace Raft.Actors.Durable;

/// <summary>Work that may wait for the disk, and the actor that gets its result.</summary>
/// <param name="Run">The work. An exception ends this life of the node.</param>
/// <param name="Receiver">Gets the result.</param>
/// <param name="IsQuery">Whether that is a client.</param>
internal sealed record DiskWork(Func<object> Run, IActorRef Receiver, bool IsQuery);

/// <summary>From a worker to the state machine's actor: one piece of work is done.</summary>
internal sealed record WorkDone(int Worker);

/// <summary>
/// The children of a state machine's actor that wait for the disk in its place: one syncs, the others answer queries. Akka stops
/// children first, so none of them runs when the state machine is disposed.
/// </summary>
internal sealed class DiskWorkers(IActorContext context)
{
    /// <summary>The dispatcher of all that reads or syncs a state beside its state machine.</summary>
    public const string Dispatcher = "raft.disk-dispatcher";

    private const int Readers = 4;
    private const int Syncer = Readers;
    private const int MaxQueriesEach = 256;

    private readonly IActorRef?[] _workers = new IActorRef?[Readers + 1];
    private readonly int[] _loads = new int[Readers + 1];

    /// <summary>Whether no work waits or runs.</summary>
    public bool AreIdle => !_loads.AsSpan().ContainsAnyExcept(0);

    /// <summary>How many queries may wait.</summary>
    public static int MaxQueries => Readers * MaxQueriesEach;

    /// <summary>Has a sync done. No query is in its way.</summary>
    public void Sync(Func<object> run, IActorRef node) => Give(Syncer, new DiskWork(run, node, IsQuery: false));

    /// <summary>Has a query answered; false if too many wait.</summary>
    public bool TryAnswer(DiskWork query)
    {
        var idlest = 0;
        for (var reader = 1; reader < Readers; reader++)
        {
            idlest = _loads[reader] < _loads[idlest] ? reader : idlest;
        }

        if (_loads[idlest] == MaxQueriesEach)
        {
            return false;
        }

        Give(idlest, query);
        return true;
    }

    /// <summary>A worker has done a piece of work.</summary>
    public void OnDone(WorkDone done) => _loads[done.Worker]--;

    private void Give(int worker, DiskWork work)
    {
        _loads[worker]++;
        (_workers[worker] ??= Start(worker)).Tell(work, context.Self);
    }

    private IActorRef Start(int worker) =>
        context.ActorOf(Props.Create(() => new Worker(worker)).On(Dispatcher), $"worker-{worker}");

    private sealed class Worker(int number) : UntypedActor
    {
        private readonly WorkDone _done = new(number);

        protected override void OnReceive(object message)
        {
            if (message is not DiskWork work)
            {
                Unhandled(message);
                return;
            }

            work.Receiver.Tell(work.Run(), Context.Parent);
            Context.Parent.Tell(_done);
        }
    }
}
