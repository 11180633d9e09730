using System.Diagnostics;
using System.Runtime.ExceptionServices;
using Raft.Actors.Common.Dispatch;

namespace Raft.Actors.StateMachine.Replica.Workers;

/// <summary>
/// Runs work that calls the application's handlers, and returns false if it has abandoned one that took too long.
/// </summary>
/// <param name="work">The work. It must report each handler to <paramref name="watch"/>.</param>
/// <param name="watch">Decides whether a handler ends or is abandoned.</param>
/// <param name="limit">The time limit of one handler.</param>
internal delegate bool HandlerRunner(Action work, HandlerWatch watch, TimeSpan limit);

/// <summary>Lets exactly one of two threads decide a handler's outcome: the one that runs it, or the one that times it.</summary>
internal sealed class HandlerWatch
{
    private const long Abandoned = -1;
    private const long ReturnedLate = -2;

    // Counts the starts and ends of handlers, so it is odd while one runs.
    private long _step;

    /// <summary>Identifies the handler that runs now; null between two.</summary>
    public long? Running => Volatile.Read(ref _step) is > 0 and var step && long.IsOddInteger(step) ? step : null;

    /// <summary>Whether an abandoned handler still occupies its thread.</summary>
    public bool IsHanging => Volatile.Read(ref _step) == Abandoned;

    public long Enter() => Interlocked.Increment(ref _step);

    /// <summary>Returns false if the handler was abandoned. Its thread must then touch nothing any more.</summary>
    public bool TryExit(long handler)
    {
        if (Interlocked.CompareExchange(ref _step, handler + 1, handler) == handler)
        {
            return true;
        }

        Volatile.Write(ref _step, ReturnedLate);
        return false;
    }

    public bool TryAbandon(long handler) => Interlocked.CompareExchange(ref _step, Abandoned, handler) == handler;
}

/// <summary>
/// Runs the application's handlers on threads of their own. .NET cannot stop a thread safely, so a handler that hangs keeps its
/// thread, which would use up a dispatcher or starve the thread pool.
/// </summary>
internal static class HandlerThread
{
    // The time is counted in short waits, so that a pause of the whole process counts as only a quarter of the limit.
    private const int WaitsPerLimit = 20;
    private const int PausesPerLimit = 4;

    // No work may wait behind a handler that hangs, so it is the callers that limit their threads.
    private static readonly WorkerPool Threads = new("raft-handlers", maxThreads: int.MaxValue, runsTurns: false);

    // The event on which this thread waits for handlers. SemaphoreSlim would spin first, on a core that they or the journal need.
    [ThreadStatic]
    private static AutoResetEvent? _finished;

    /// <summary>Starts work that may never end, without waiting for any earlier work. It must not throw.</summary>
    public static void Start(Action work) => Threads.Enqueue(new WorkItem(work));

    /// <summary>The <see cref="HandlerRunner"/> of simulations, where handlers take no time.</summary>
    public static bool RunInline(Action work, HandlerWatch watch, TimeSpan limit)
    {
        work();
        return true;
    }

    /// <summary>
    /// The <see cref="HandlerRunner"/> of real servers. After a handler that hangs, the state machine's actor continues with
    /// another thread. A new leader would not help, because the retry would hang that too.
    /// </summary>
    public static bool TryRun(Action work, HandlerWatch watch, TimeSpan limit)
    {
        var finished = _finished ??= new AutoResetEvent(false);
        ExceptionDispatchInfo? failure = null;
        Start(() =>
        {
            try
            {
                work();
            }
            catch (Exception cause)
            {
                failure = ExceptionDispatchInfo.Capture(cause);
            }

            finished.Set();
        });
        if (!TryWait(finished, watch, limit))
        {
            // If the handler ever returns, that must not end the wait for another.
            _finished = null;
            return false;
        }

        failure?.Throw();
        return true;
    }

    private static bool TryWait(AutoResetEvent finished, HandlerWatch watch, TimeSpan limit)
    {
        var milliseconds = (int)Math.Clamp(Math.Ceiling(limit.TotalMilliseconds / WaitsPerLimit), 1, int.MaxValue);
        var elapsedTicks = 0L;
        var since = Stopwatch.GetTimestamp();
        long? previous = null;
        while (!finished.WaitOne(milliseconds))
        {
            var running = watch.Running;
            var waited = Math.Min(Stopwatch.GetElapsedTime(since).Ticks, limit.Ticks / PausesPerLimit);
            elapsedTicks = running == previous && !Debugger.IsAttached ? elapsedTicks + waited : 0;
            since = Stopwatch.GetTimestamp();
            previous = running;
            if (elapsedTicks >= limit.Ticks && running is { } handler && watch.TryAbandon(handler))
            {
                return false;
            }
        }

        return true;
    }

    private sealed class WorkItem(Action work) : IThreadPoolWorkItem
    {
        public void Execute() => work();
    }
}
