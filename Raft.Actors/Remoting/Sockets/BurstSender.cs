namespace Raft.Actors.Remoting.Sockets;

/// <summary>
/// Sends the queued frames of connections whose writers have offloaded sending to another thread. A connection sends nothing
/// until that work runs, so a starved thread pool would stall it; a dedicated thread prevents that.
/// </summary>
internal sealed class BurstSender
{
    private readonly Queue<IThreadPoolWorkItem> _waiting = new();
    private bool _hasThread;

    /// <summary>Creates the sender.</summary>
    /// <param name="hasThread">Whether to use a dedicated thread instead of the thread pool.</param>
    public BurstSender(bool hasThread)
    {
        _hasThread = hasThread;
        if (hasThread)
        {
            new Thread(Run) { IsBackground = true, Name = "burst sender" }.Start();
        }
    }

    /// <summary>Schedules a connection's send. Never blocks or throws.</summary>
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

    /// <summary>Stops the thread once the queue is drained. Later sends run on the thread pool.</summary>
    public void Stop()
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
