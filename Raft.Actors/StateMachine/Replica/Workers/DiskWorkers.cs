using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>A work item that may block on the disk, and the actor that receives its result.</summary>
/// <param name="Run">The work. An exception restarts the node.</param>
/// <param name="Receiver">The actor that receives the result.</param>
/// <param name="IsQuery">Whether the work is a client's query.</param>
internal sealed record DiskWork(Func<object> Run, IActorRef Receiver, bool IsQuery);

/// <summary>From a worker to the state machine's actor: a work item has completed.</summary>
internal sealed record WorkDone(int Worker);

/// <summary>
/// The child actors that do blocking disk I/O for the state machine's actor: one syncs, and the others run queries. Akka
/// stops children first, so none is running when the state machine is disposed.
/// </summary>
internal sealed class DiskWorkers(IActorContext context)
{
    /// <summary>The dispatcher for all background reads and fsyncs of the state machine's data.</summary>
    public const string Dispatcher = "raft.disk-dispatcher";

    private const int Readers = 4;
    private const int Syncer = Readers;
    private const int MaxQueriesPerWorker = 256;

    private readonly IActorRef?[] _workers = new IActorRef?[Readers + 1];
    private readonly int[] _loads = new int[Readers + 1];

    /// <summary>Whether no work is queued or running.</summary>
    public bool AreIdle => !_loads.AsSpan().ContainsAnyExcept(0);

    /// <summary>The maximum number of pending queries.</summary>
    public static int MaxQueries => Readers * MaxQueriesPerWorker;

    /// <summary>Queues a sync on its own worker, so that it never waits behind a query.</summary>
    public void Sync(Func<object> run, IActorRef node) => Enqueue(Syncer, new DiskWork(run, node, IsQuery: false));

    /// <summary>Queues a query on the least loaded worker. Returns false if too many are pending.</summary>
    public bool TryEnqueueQuery(DiskWork query)
    {
        var leastLoaded = 0;
        for (var reader = 1; reader < Readers; reader++)
        {
            leastLoaded = _loads[reader] < _loads[leastLoaded] ? reader : leastLoaded;
        }

        if (_loads[leastLoaded] == MaxQueriesPerWorker)
        {
            return false;
        }

        Enqueue(leastLoaded, query);
        return true;
    }

    /// <summary>Records that a worker has completed an item.</summary>
    public void OnDone(WorkDone done) => _loads[done.Worker]--;

    private void Enqueue(int worker, DiskWork work)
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
