namespace Raft.Actors.Remoting.Sockets;

/// <summary>
/// Sends what a writer leaves to another thread. Nothing else leaves on that connection meanwhile, so a blocked thread pool would
/// silence it. A thread of its own prevents that.
/// </summary>
internal sealed class BurstSender
{
    private readonly Queue<IThreadPoolWorkItem> _waiting = new();
    private bool _hasThread;

    /// <param name="hasThread">False: .NET's thread pool sends.</param>
    public BurstSender(bool hasThread)
    {
        _hasThread = hasThread;
        if (hasThread)
        {
            new Thread(Run) { IsBackground = true, Name = "sends bursts" }.Start();
        }
    }

    /// <summary>Has a connection send. It does not block, and it throws nothing.</summary>
    public void Add(IThreadPoolWorkItem connection)
    {
        lock (_waiting)
        {
            if (_hasThread)
            {
                _waiting.Enqueue(connection);
                Monitor.Pulse(_waiting);
                return;
            }
        }

        ThreadPool.UnsafeQueueUserWorkItem(connection, preferLocal: false);
    }

    /// <summary>Ends the thread after what waits. The pool does the rest.</summary>
    public void End()
    {
        lock (_waiting)
        {
            _hasThread = false;
            Monitor.Pulse(_waiting);
        }
    }

    private void Run()
    {
        while (Next() is { } connection)
        {
            connection.Execute();
        }
    }

    private IThreadPoolWorkItem? Next()
    {
        lock (_waiting)
        {
            IThreadPoolWorkItem? next;
            while (!_waiting.TryDequeue(out next) && _hasThread)
            {
                Monitor.Wait(_waiting);
            }

            return next;
        }
    }
}
