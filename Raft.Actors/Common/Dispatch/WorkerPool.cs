namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// Dedicated threads that start on demand and sleep as soon as they are idle. The idle threads of .NET's pool and of Akka's
/// <c>fork-join-executor</c> spin first, which costs more CPU time than a group's short work items do.
/// </summary>
/// <param name="name">The prefix of the threads' names.</param>
/// <param name="maxThreads">The maximum number of threads.</param>
/// <param name="runsTurns">
/// Whether the work never blocks, so that a thread takes all queued items into one <see cref="Turn"/>. Otherwise each item
/// gets a thread, if one is available.
/// </param>
internal sealed class WorkerPool(string name, int maxThreads, bool runsTurns)
{
    private readonly Lock _lock = new();
    private readonly Queue<IThreadPoolWorkItem> _queue = new();

    // A stack, because the thread that ran last has the warmest caches.
    private readonly Stack<AutoResetEvent> _idle = new();
    private int _threads;
    private bool _isShutDown;

    /// <summary>Queues a work item, and wakes or starts a thread for it if necessary.</summary>
    public void Enqueue(IThreadPoolWorkItem work)
    {
        AutoResetEvent? sleeper;
        var number = 0;
        lock (_lock)
        {
            _queue.Enqueue(work);
            if (runsTurns && _queue.Count > 1 && _threads > 0)
            {
                // The thread that takes the earlier items takes this one too.
                return;
            }

            if (!_idle.TryPop(out sleeper) && _threads < maxThreads)
            {
                number = ++_threads;
            }
        }

        // Outside the lock: the woken thread often preempts this one, and would then spin on the lock.
        sleeper?.Set();
        if (number > 0)
        {
            StartThread(number);
        }
    }

    /// <summary>Lets the threads exit once the queue is empty. Work that is queued later still runs.</summary>
    public void Shutdown()
    {
        lock (_lock)
        {
            _isShutDown = true;
            while (_idle.TryPop(out var sleeper))
            {
                sleeper.Set();
            }
        }
    }

    private void StartThread(int number)
    {
        try
        {
            // UnsafeStart, so that the thread does not keep the AsyncLocal values of whoever happened to start it.
            new Thread(Run) { IsBackground = true, Name = $"{name}-{number}" }.UnsafeStart();
        }
        catch (OutOfMemoryException)
        {
            // The operating system cannot create a thread. The existing threads do the work, if there are any.
            lock (_lock)
            {
                if (--_threads == 0)
                {
                    throw;
                }
            }
        }
    }

    // Mailboxes catch their actors' exceptions, so an exception that reaches this loop is fatal to the process.
    private void Run()
    {
        using var wake = new AutoResetEvent(false);
        while (RunNext(wake))
        {
        }
    }

    /// <summary>Runs the next item or turn, or sleeps until there may be one. Returns false if the thread must exit.</summary>
    private bool RunNext(AutoResetEvent wake)
    {
        using var turn = runsTurns ? Turn.Begin() : null;
        IThreadPoolWorkItem? work;
        lock (_lock)
        {
            if (_queue.TryDequeue(out work))
            {
                while (turn is not null && _queue.TryDequeue(out var other))
                {
                    turn.Add(other, this);
                }
            }
            else if (_isShutDown)
            {
                _threads--;
                return false;
            }
            else
            {
                _idle.Push(wake);
            }
        }

        if (work is null)
        {
            wake.WaitOne();
        }
        else
        {
            work.Execute();
        }

        return true;
    }
}
