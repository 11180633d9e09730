using System.Collections.Concurrent;
using System.Diagnostics;
using System.Diagnostics.CodeAnalysis;
using System.Runtime.ExceptionServices;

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
/// A thread that runs handlers while the state machine's actor waits. .NET cannot stop a thread safely, so a handler that hangs
/// keeps this one, and the actor continues with another. A new leader would not help, because the retry would hang that too.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "The events live as long as the thread.")]
internal sealed class HandlerThread
{
    // The time is counted in short waits, so that a pause of the whole process counts as only a quarter of the limit.
    private const int WaitsPerLimit = 20;
    private const int PausesPerLimit = 4;

    // There are never more than the state machines' dispatchers have threads.
    private static readonly ConcurrentStack<HandlerThread> Idle = new();

    // SemaphoreSlim would spin first, on a core that the handlers or the journal need.
    private readonly AutoResetEvent _started = new(false);
    private readonly AutoResetEvent _finished = new(false);
    private Action? _work;
    private ExceptionDispatchInfo? _failure;

    private HandlerThread() => new Thread(Loop) { IsBackground = true, Name = "raft-handlers" }.UnsafeStart();

    /// <summary>The <see cref="HandlerRunner"/> of simulations, where handlers take no time.</summary>
    public static bool RunInline(Action work, HandlerWatch watch, TimeSpan limit)
    {
        work();
        return true;
    }

    /// <summary>The <see cref="HandlerRunner"/> of real servers.</summary>
    public static bool TryRun(Action work, HandlerWatch watch, TimeSpan limit)
    {
        var thread = Idle.TryPop(out var idle) ? idle : new HandlerThread();
        thread._work = work;
        thread._started.Set();
        if (!thread.TryWait(watch, limit))
        {
            // Without work, the thread ends if its handler ever returns.
            thread._started.Set();
            return false;
        }

        var failure = Interlocked.Exchange(ref thread._failure, null);
        Idle.Push(thread);
        failure?.Throw();
        return true;
    }

    private bool TryWait(HandlerWatch watch, TimeSpan limit)
    {
        var milliseconds = (int)Math.Clamp(Math.Ceiling(limit.TotalMilliseconds / WaitsPerLimit), 1, int.MaxValue);
        var elapsedTicks = 0L;
        var since = Stopwatch.GetTimestamp();
        long? previous = null;
        while (!_finished.WaitOne(milliseconds))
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

    private void Loop()
    {
        _started.WaitOne();
        while (TryWork())
        {
            _finished.Set();
            _started.WaitOne();
        }
    }

    private bool TryWork()
    {
        if (Interlocked.Exchange(ref _work, null) is not { } work)
        {
            return false;
        }

        try
        {
            work();
        }
        catch (Exception failure)
        {
            _failure = ExceptionDispatchInfo.Capture(failure);
        }

        return true;
    }
}
