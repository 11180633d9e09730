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
/// that can be replaced may run such work itself (<see cref="Lend"/>). If the work does block, <see cref="ChainWatchdog"/> moves
/// the rest of the chain to other threads.
/// </remarks>
internal sealed class WorkChain
{
    // The maximum number of queued items that one thread runs in a row. Further items go to other threads, so that a busy
    // node cannot keep a socket thread from reading its connection.
    private const int MaxItems = 16;

    // The time for which a thread may run other dispatchers' potentially blocking work. It allows one journal write and a few
    // state machine calls, so the journal writes of several groups still run in parallel.
    internal static readonly TimeSpan MaxBorrowTime = TimeSpan.FromMilliseconds(1.5);

    [ThreadStatic]
    private static WorkChain? _current;

    // The watchdog accesses this instance only while _blockingSince is set, and only under this lock.
    private readonly Lock _lock = new();
    private readonly Queue<(IRunnable Work, IDedicatedThreads? FallbackThreads)> _short = new();
    private readonly Queue<BlockingWork> _borrowing = new();
    private readonly Queue<BlockingWork> _forDedicatedThreads = new();
    private long? _blockingSince;
    private bool _isRunning;
    private bool _isAbandoned;
    private Action? _replaceThread;
    private TimeSpan _borrowBudget;

    /// <summary>
    /// Queues a short work item to run on the current thread after the running item. Returns false if the thread is not
    /// running a <see cref="WorkChain"/>, or if the watchdog has found it blocked.
    /// </summary>
    /// <param name="work">The work item.</param>
    /// <param name="fallbackThreads">
    /// The threads that run the item if the current thread does not; null for the .NET thread pool.
    /// </param>
    public static bool TryAddShort(IRunnable work, IDedicatedThreads? fallbackThreads = null) =>
        _current is { _isRunning: true } chain && chain.TryEnqueue(chain._short, (work, fallbackThreads));

    /// <summary>
    /// Queues a potentially blocking work item behind the current thread's short items. It then runs on this thread if
    /// <see cref="Lend"/> allows that, or else on its dedicated threads. Returns false if the thread is not running a
    /// <see cref="WorkChain"/>, or if the watchdog has found it blocked.
    /// </summary>
    public static bool TryAdd(IRunnable work, IDedicatedThreads owner)
    {
        if (_current is not { _isRunning: true } chain)
        {
            return false;
        }

        if (owner.BorrowTime is { } borrowTime && borrowTime <= chain._borrowBudget)
        {
            chain._borrowBudget -= borrowTime;
            return chain.TryEnqueue(chain._borrowing, new BlockingWork(work, owner));
        }

        return chain.TryEnqueue(chain._forDedicatedThreads, new BlockingWork(work, owner));
    }

    /// <summary>
    /// Allows the current thread to run potentially blocking work items itself, until it has finished its current sequence of
    /// items.
    /// </summary>
    /// <param name="replaceThread">
    /// Starts another thread to take over this thread's job if it blocks. The watchdog calls it at most once.
    /// </param>
    public static void Lend(Action replaceThread)
    {
        if (_current is { _isRunning: true, _isAbandoned: false } chain)
        {
            (chain._replaceThread, chain._borrowBudget) = (replaceThread, MaxBorrowTime);
        }
    }

    /// <summary>Runs short work on the current thread, followed by the work items that it schedules.</summary>
    /// <returns>
    /// False if the thread blocked after a call to <see cref="Lend"/>, and another thread has taken over its job.
    /// </returns>
    public static bool Run<TState>(Action<TState> work, TState state)
    {
        var chain = _current ??= new WorkChain();
        if (chain._isRunning)
        {
            work(state);
            return true;
        }

        chain._isRunning = true;
        try
        {
            work(state);
            chain.RunQueued();
            return !chain._isAbandoned || chain._replaceThread is null;
        }
        finally
        {
            (chain._isRunning, chain._isAbandoned, chain._replaceThread, chain._borrowBudget) =
                (false, false, null, TimeSpan.Zero);
            chain.OffloadQueued();
        }
    }

    /// <summary>
    /// Runs potentially blocking work on one of its dedicated threads, followed by the work that it schedules.
    /// </summary>
    public static void RunOnDedicatedThread(IRunnable work, IDedicatedThreads owner) =>
        Run(static first => _current!.RunGuarded(first), new BlockingWork(work, owner));

    /// <summary>
    /// Runs a work item, and the items that it schedules, on one of the given dedicated threads, or else on the .NET thread
    /// pool.
    /// </summary>
    public static void StartOnAnotherThread(IRunnable work, IDedicatedThreads? fallbackThreads = null)
    {
        if (fallbackThreads is null)
        {
            ThreadPool.UnsafeQueueUserWorkItem(new ChainStarter(work), preferLocal: false);
        }
        else
        {
            fallbackThreads.Enqueue(new ChainStarter(work));
        }
    }

    /// <summary>
    /// Moves the queued work to other threads if the current item has been running for at least the timeout. Called by the
    /// watchdog.
    /// </summary>
    public void AbandonIfBlocked(TimeSpan timeout)
    {
        Action? replaceThread;
        lock (_lock)
        {
            if (_isAbandoned || _blockingSince is not { } since || Stopwatch.GetElapsedTime(since) < timeout)
            {
                return;
            }

            _isAbandoned = true;
            replaceThread = _replaceThread;
            OffloadQueued();
        }

        replaceThread?.Invoke();
    }

    private bool TryEnqueue<TWork>(Queue<TWork> queue, TWork work)
    {
        lock (_lock)
        {
            if (!_isAbandoned)
            {
                queue.Enqueue(work);
            }

            return !_isAbandoned;
        }
    }

    private void RunQueued()
    {
        var lent = TimeSpan.Zero;
        for (var count = 0; count < MaxItems; count++)
        {
            if (_short.TryDequeue(out var next))
            {
                next.Work.Run();
            }
            else if (lent < MaxBorrowTime && _borrowing.TryDequeue(out var blocking))
            {
                Offload(_forDedicatedThreads);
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
        ChainWatchdog.Watch(this);
        try
        {
            return blocking.Owner.Run(blocking.Work);
        }
        finally
        {
            ChainWatchdog.Unwatch(this);
            SetBlockingSince(null);
        }
    }

    private void SetBlockingSince(long? timestamp)
    {
        lock (_lock)
        {
            _blockingSince = timestamp;
        }
    }

    private void OffloadQueued()
    {
        Offload(_forDedicatedThreads);
        Offload(_borrowing);
        while (_short.TryDequeue(out var item))
        {
            StartOnAnotherThread(item.Work, item.FallbackThreads);
        }
    }

    private static void Offload(Queue<BlockingWork> queue)
    {
        while (queue.TryDequeue(out var blocking))
        {
            blocking.Owner.Enqueue(blocking.Work);
        }
    }

    private readonly record struct BlockingWork(IRunnable Work, IDedicatedThreads Owner);

    private sealed class ChainStarter(IRunnable first) : IRunnable
    {
        public void Run() => WorkChain.Run(static work => work.Run(), first);

        public void Execute() => Run();
    }
}

/// <summary>The dedicated threads of a dispatcher whose work may block.</summary>
internal interface IDedicatedThreads
{
    /// <summary>
    /// The time to reserve when one of this dispatcher's work items runs on the thread that scheduled it; null if recent
    /// items took too long to run there.
    /// </summary>
    TimeSpan? BorrowTime { get; }

    /// <summary>Queues a work item and wakes a dedicated thread to run it.</summary>
    void Enqueue(IRunnable work);

    /// <summary>Runs a work item on the calling thread and returns its duration.</summary>
    TimeSpan Run(IRunnable work);
}
