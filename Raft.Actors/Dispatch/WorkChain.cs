using System.Diagnostics;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// A sequence of work items that one thread runs back to back. A peer message triggers several short steps: its recipient
/// sends to the node, and the node sends to its replicators. Waking a thread for each step takes longer than the step, so the
/// same thread runs them all.
/// </summary>
/// <remarks>
/// Potentially blocking work (the journal's or the state machine's) has dedicated threads and is scheduled last. A thread
/// that can be replaced may run such work itself (<see cref="Lend"/>). If the work does block, <see cref="ChainGuard"/> moves
/// the rest of the chain to other threads.
/// </remarks>
internal sealed class WorkChain
{
    // Further items go to other threads, so that a busy node cannot keep a connection from being read.
    private const int Most = 16;

    // Enough for one journal write and a few state machines. The writes of several groups run in parallel.
    internal static readonly TimeSpan LongestLoan = TimeSpan.FromMilliseconds(1.5);

    [ThreadStatic]
    private static WorkChain? _ofThread;

    // The watchdog accesses a chain only while _blockingSince is set, and only under this lock.
    private readonly Lock _gate = new();
    private readonly Queue<(IRunnable Work, IOwnThreads? Home)> _short = new();
    private readonly Queue<BlockingWork> _borrowing = new();
    private readonly Queue<BlockingWork> _handedOver = new();
    private long? _blockingSince;
    private bool _isRunning;
    private bool _isDissolved;
    private Action? _replaceThread;
    private TimeSpan _toLend;

    /// <summary>Adds short work to the current thread's chain. Returns false if the thread is not running a chain.</summary>
    /// <param name="work">The work item.</param>
    /// <param name="home">The threads that run the item if the chain does not; null for the .NET thread pool.</param>
    public static bool TryAddShort(IRunnable work, IOwnThreads? home = null) =>
        _ofThread is { _isRunning: true } chain && chain.TryEnqueue(chain._short, (work, home));

    /// <summary>
    /// Adds potentially blocking work to the end of the current thread's chain. Returns false if the thread is not running a
    /// chain.
    /// </summary>
    public static bool TryAdd(IRunnable work, IOwnThreads owner)
    {
        if (_ofThread is not { _isRunning: true } chain)
        {
            return false;
        }

        if (owner.Loan is { } loan && loan <= chain._toLend)
        {
            chain._toLend -= loan;
            return chain.TryEnqueue(chain._borrowing, new BlockingWork(work, owner));
        }

        return chain.TryEnqueue(chain._handedOver, new BlockingWork(work, owner));
    }

    /// <summary>Allows the current thread to run potentially blocking work for the rest of its chain.</summary>
    /// <param name="replaceThread">
    /// Starts another thread to take over this thread's job. The watchdog calls it at most once.
    /// </param>
    public static void Lend(Action replaceThread)
    {
        if (_ofThread is { _isRunning: true, _isDissolved: false } chain)
        {
            (chain._replaceThread, chain._toLend) = (replaceThread, LongestLoan);
        }
    }

    /// <summary>Runs short work, followed by the work that it schedules.</summary>
    /// <returns>False if the thread blocked while it was lent, and another thread has replaced it.</returns>
    public static bool Run<TState>(Action<TState> work, TState state)
    {
        var chain = _ofThread ??= new WorkChain();
        if (chain._isRunning)
        {
            work(state);
            return true;
        }

        chain._isRunning = true;
        try
        {
            work(state);
            chain.RunRest();
            return !chain._isDissolved || chain._replaceThread is null;
        }
        finally
        {
            (chain._isRunning, chain._isDissolved, chain._replaceThread, chain._toLend) = (false, false, null, TimeSpan.Zero);
            chain.GiveRestAway();
        }
    }

    /// <summary>
    /// Runs potentially blocking work on one of its dedicated threads, followed by the work that it schedules.
    /// </summary>
    public static void RunOwn(IRunnable work, IOwnThreads owner) =>
        Run(static first => _ofThread!.RunGuarded(first), new BlockingWork(work, owner));

    /// <summary>Starts a new chain on one of the given dedicated threads, or else on the .NET thread pool.</summary>
    public static void Elsewhere(IRunnable work, IOwnThreads? home = null)
    {
        if (home is null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(new Beginning(work), preferLocal: false);
        }
        else
        {
            home.Begin(new Beginning(work));
        }
    }

    /// <summary>
    /// Moves the queued work to other threads if the current item has been running for at least the timeout. Called by the
    /// watchdog.
    /// </summary>
    public void DissolveAfter(TimeSpan patience)
    {
        Action? replaceThread;
        lock (_gate)
        {
            if (_isDissolved || _blockingSince is not { } since || Stopwatch.GetElapsedTime(since) < patience)
            {
                return;
            }

            _isDissolved = true;
            replaceThread = _replaceThread;
            GiveRestAway();
        }

        replaceThread?.Invoke();
    }

    private bool TryEnqueue<TWork>(Queue<TWork> queue, TWork work)
    {
        lock (_gate)
        {
            if (!_isDissolved)
            {
                queue.Enqueue(work);
            }

            return !_isDissolved;
        }
    }

    private void RunRest()
    {
        var lent = TimeSpan.Zero;
        for (var count = 0; count < Most; count++)
        {
            if (_short.TryDequeue(out var next))
            {
                next.Work.Run();
            }
            else if (lent < LongestLoan && _borrowing.TryDequeue(out var blocking))
            {
                HandOver(_handedOver);
                lent += RunGuarded(blocking);
            }
            else
            {
                return;
            }
        }
    }

    private TimeSpan RunGuarded(BlockingWork blocking)
    {
        SetBlockingSince(Stopwatch.GetTimestamp());
        ChainGuard.Watch(this);
        try
        {
            return blocking.Owner.Run(blocking.Work);
        }
        finally
        {
            ChainGuard.Unwatch(this);
            SetBlockingSince(null);
        }
    }

    private void SetBlockingSince(long? timestamp)
    {
        lock (_gate)
        {
            _blockingSince = timestamp;
        }
    }

    private void GiveRestAway()
    {
        HandOver(_handedOver);
        HandOver(_borrowing);
        while (_short.TryDequeue(out var rest))
        {
            Elsewhere(rest.Work, rest.Home);
        }
    }

    private static void HandOver(Queue<BlockingWork> queue)
    {
        while (queue.TryDequeue(out var blocking))
        {
            blocking.Owner.Begin(blocking.Work);
        }
    }

    private readonly record struct BlockingWork(IRunnable Work, IOwnThreads Owner);

    private sealed class Beginning(IRunnable first) : IRunnable
    {
        public void Run() => WorkChain.Run(static work => work.Run(), first);

        public void Execute() => Run();
    }
}

/// <summary>The dedicated threads of a dispatcher whose work may block.</summary>
internal interface IOwnThreads
{
    /// <summary>
    /// The time for which a work item would borrow another thread; null if recent items took too long to allow borrowing.
    /// </summary>
    TimeSpan? Loan { get; }

    /// <summary>Queues a work item and wakes a dedicated thread to run it.</summary>
    void Begin(IRunnable work);

    /// <summary>Runs a work item on the calling thread and returns its duration.</summary>
    TimeSpan Run(IRunnable work);
}
