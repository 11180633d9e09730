using System.Diagnostics;

namespace Raft.Actors.Common.Dispatch;

/// <summary>
/// One thread's run through the actors that an event made ready, in any number of groups (docs/internals/threading.md). A
/// frame triggers several short steps: its recipient sends to the node, and the node to its replicators. Waking a thread for
/// each step would take longer than the step. At the end, each connection is flushed once, and then blocking work starts.
/// </summary>
/// <remarks>Nothing in a turn may block, because the other ready actors wait for it.</remarks>
internal sealed class Turn : IDisposable
{
    /// <summary>
    /// After this time the remaining actors move to their workers, so that a busy node neither keeps a reader thread from its
    /// connection nor delays a flush.
    /// </summary>
    public static readonly TimeSpan MaxDuration = TimeSpan.FromMilliseconds(1);

    [ThreadStatic]
    private static Turn? _ofThread;

    private readonly Queue<(IThreadPoolWorkItem Work, WorkerPool Workers)> _ready = new();
    private readonly Queue<(IThreadPoolWorkItem Work, WorkerPool Workers)> _blocking = new();
    private readonly Queue<IFlushable> _unflushed = new();
    private bool _isOpen;

    /// <summary>The turn that is open on this thread; null if there is none.</summary>
    public static Turn? Current => _ofThread is { _isOpen: true } turn ? turn : null;

    /// <summary>
    /// Opens a turn, which collects the actors that the caller makes ready and runs them when it is disposed. Returns null
    /// inside another turn, which collects them instead.
    /// </summary>
    public static Turn? Begin()
    {
        var turn = _ofThread ??= new Turn();
        if (turn._isOpen)
        {
            return null;
        }

        turn._isOpen = true;
        return turn;
    }

    /// <summary>Adds non-blocking work. It runs on <paramref name="workers"/> if the turn runs out of time.</summary>
    public void Add(IThreadPoolWorkItem work, WorkerPool workers) => _ready.Enqueue((work, workers));

    /// <summary>Starts blocking work when the turn ends, so that it finds all the messages that the turn sent it.</summary>
    public void StartAtEnd(IThreadPoolWorkItem work, WorkerPool workers) => _blocking.Enqueue((work, workers));

    /// <summary>Flushes a connection once when the turn ends, however often it is added.</summary>
    public void FlushAtEnd(IFlushable connection)
    {
        if (!_unflushed.Contains(connection))
        {
            _unflushed.Enqueue(connection);
        }
    }

    /// <summary>Moves the ready actors to their workers, because this thread is about to do something slow.</summary>
    public void ReleaseReady()
    {
        End();
        _isOpen = true;
    }

    /// <summary>Runs the ready actors, including those that they make ready, and ends the turn.</summary>
    public void Dispose()
    {
        try
        {
            var startedAt = Stopwatch.GetTimestamp();
            while (Stopwatch.GetElapsedTime(startedAt) < MaxDuration && _ready.TryDequeue(out var next))
            {
                next.Work.Execute();
            }
        }
        finally
        {
            End();
        }
    }

    private void End()
    {
        _isOpen = false;
        while (_unflushed.TryDequeue(out var connection))
        {
            connection.Flush();
        }

        while (_blocking.TryDequeue(out var next) || _ready.TryDequeue(out next))
        {
            next.Workers.Enqueue(next.Work);
        }
    }
}

/// <summary>A connection that buffers the frames written during a <see cref="Turn"/>.</summary>
internal interface IFlushable
{
    /// <summary>Starts sending the buffered frames. Never blocks or throws.</summary>
    void Flush();
}
