using System.Diagnostics;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// The work that one thread does in a row. A message between servers sets off a chain of short work: the actor that it is for
/// tells the node, the node its replicators. To wake a thread for each takes longer than the work. So the same thread does it
/// all.
/// </summary>
/// <remarks>
/// Work that may block (a journal's, a state machine's) has threads of its own, and comes last. A thread that another one can
/// replace may lend itself for such work (<see cref="Lend"/>). If that blocks after all, <see cref="ChainGuard"/> gives the rest
/// of the chain to other threads.
/// </remarks>
internal sealed class WorkChain
{
    // More work than this is for other threads: a busy node must not keep a connection from being read.
    private const int Most = 16;

    // Enough for one write and some state machines. The writes of several groups run side by side.
    internal static readonly TimeSpan LongestLoan = TimeSpan.FromMilliseconds(1.5);

    [ThreadStatic]
    private static WorkChain? _ofThread;

    // The guard touches a chain only while _blockingSince is set, and only under this lock.
    private readonly Lock _gate = new();
    private readonly Queue<(IRunnable Work, IOwnThreads? Home)> _short = new();
    private readonly Queue<BlockingWork> _borrowing = new();
    private readonly Queue<BlockingWork> _handedOver = new();
    private long? _blockingSince;
    private bool _isRunning;
    private bool _isDissolved;
    private Action? _replaceThread;
    private TimeSpan _toLend;

    /// <summary>Adds short work to the chain that this thread is in; false: it is in none.</summary>
    /// <param name="work">The work.</param>
    /// <param name="home">The threads that do it if the chain does not; null: .NET's pool.</param>
    public static bool TryAddShort(IRunnable work, IOwnThreads? home = null) =>
        _ofThread is { _isRunning: true } chain && chain.TryEnqueue(chain._short, (work, home));

    /// <summary>Adds work that may block to the end of the chain that this thread is in; false: it is in none.</summary>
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

    /// <summary>Lends this thread to work that may block, for the rest of its chain.</summary>
    /// <param name="replaceThread">Has another thread take up this one's duty. The guard calls it, at most once.</param>
    public static void Lend(Action replaceThread)
    {
        if (_ofThread is { _isRunning: true, _isDissolved: false } chain)
        {
            (chain._replaceThread, chain._toLend) = (replaceThread, LongestLoan);
        }
    }

    /// <summary>Does some short work, and what comes of it.</summary>
    /// <returns>False: the thread was lent, and another one has replaced it.</returns>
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

    /// <summary>Does work that may block on one of its own threads, and what comes of it.</summary>
    public static void RunOwn(IRunnable work, IOwnThreads owner) =>
        Run(static first => _ofThread!.RunGuarded(first), new BlockingWork(work, owner));

    /// <summary>Begins a chain on another thread: one of the work's own, or else one of .NET's pool.</summary>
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

    /// <summary>For the guard: if one piece of work has taken so long by now, nothing waits for it any more.</summary>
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

/// <summary>The threads that some work has because it may block.</summary>
internal interface IOwnThreads
{
    /// <summary>For how long a piece of the work would borrow another thread; null: of late it takes too long for that.</summary>
    TimeSpan? Loan { get; }

    /// <summary>Wakes one of them for a piece of the work.</summary>
    void Begin(IRunnable work);

    /// <summary>Does a piece of the work on the caller's thread, and says how long it took.</summary>
    TimeSpan Run(IRunnable work);
}
