using System.Diagnostics;
using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// An Akka dispatcher executor with dedicated threads (<c>executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor,
/// Raft.Actors"</c>, <c>dedicated-threads.count</c>).
/// </summary>
/// <remarks>
/// With <c>dedicated-threads.chained = on</c>, the actors to which a work item sends messages run on the same thread after
/// that item ends (<see cref="WorkChain"/>). That suits actors with <c>throughput = 1</c>. While items take less than
/// <c>dedicated-threads.borrow-below</c> on average, they may run on the thread that scheduled them instead of waking a
/// dedicated one.
/// <para>Akka.NET's own executors (<c>fork-join-executor</c>, <c>ForkJoinDispatcher</c>) let idle threads spin and yield
/// before they sleep. A group schedules short work thousands of times per second, so those threads never slept. With more
/// such threads than cores, the spinning used more CPU time than the work. The threads here sleep immediately, and a wake-up
/// costs a few microseconds.</para>
/// </remarks>
internal sealed class DedicatedThreadsExecutor : ExecutorServiceConfigurator
{
    private readonly int _count;
    private readonly bool _isChained;
    private readonly TimeSpan _borrowBelow;

    /// <summary>Creates the executor from the dispatcher's configuration section. Called by the actor system.</summary>
    /// <exception cref="ConfigurationException">A <c>dedicated-threads</c> setting is out of range.</exception>
    public DedicatedThreadsExecutor(Config config, IDispatcherPrerequisites prerequisites)
        : base(config, prerequisites)
    {
        _count = config.GetInt("dedicated-threads.count", 1);
        _isChained = config.GetBoolean("dedicated-threads.chained", false);
        _borrowBelow = config.GetTimeSpan("dedicated-threads.borrow-below", TimeSpan.Zero);
        if (_count < 1)
        {
            throw new ConfigurationException($"dedicated-threads.count = {_count}: use a number above 0");
        }

        if (_borrowBelow > WorkChain.MaxBorrowTime)
        {
            throw new ConfigurationException(
                $"dedicated-threads.borrow-below = {config.GetString("dedicated-threads.borrow-below")}: a thread cannot be "
                + $"borrowed for that long; use at most {WorkChain.MaxBorrowTime.TotalMilliseconds}ms");
        }
    }

    /// <inheritdoc />
    public override ExecutorService Produce(string id) => new Threads(id, _count, _isChained, _borrowBelow);

    internal sealed class Threads : ExecutorService, IDedicatedThreads
    {
        // Each work item's duration has a weight of 1/8 in the moving average, so one long item raises the average for dozens
        // of short ones.
        private const int Smoothing = 8;

        // Longer work is not chained: a wake-up is negligible in comparison, and actors that it sends to would wait for it to
        // end.
        private static readonly TimeSpan MaxChainedDuration = TimeSpan.FromMilliseconds(5);

        private readonly Queue<IRunnable> _work = new();
        private readonly bool _isChained;
        private readonly TimeSpan _borrowBelow;
        private long _averageTicks;
        private long _noBorrowingUntil;
        private bool _isShutDown;

        public Threads(string id, int count, bool isChained, TimeSpan borrowBelow)
            : base(id)
        {
            (_isChained, _borrowBelow) = (isChained, borrowBelow);
            for (var i = 1; i <= count; i++)
            {
                new Thread(RunWorkerLoop) { IsBackground = true, Name = $"{id}-{i}" }.Start();
            }
        }

        public TimeSpan? BorrowTime =>
            Average < _borrowBelow && Stopwatch.GetTimestamp() >= Volatile.Read(ref _noBorrowingUntil) ? _borrowBelow : null;

        private TimeSpan Average => new(Volatile.Read(ref _averageTicks));

        public override void Execute(IRunnable run)
        {
            if (!(_isChained && WorkChain.TryAdd(run, this)) && !TryEnqueue(run))
            {
                throw new RejectedExecutionException($"{Id} has been shut down");
            }
        }

        public void Enqueue(IRunnable work) => TryEnqueue(work);

        public TimeSpan Run(IRunnable work)
        {
            var startedAt = Stopwatch.GetTimestamp();
            work.Run();
            var elapsed = Stopwatch.GetElapsedTime(startedAt);
            if (elapsed > ChainWatchdog.BlockedThreshold)
            {
                // Keep work items off other dispatchers' threads for a second. The average is not enough, because a busy
                // group's fast commands would quickly hide another group's slow one.
                Volatile.Write(ref _noBorrowingUntil, Stopwatch.GetTimestamp() + Stopwatch.Frequency);
            }

            // Concurrent updates of the average may be lost, which is acceptable for an estimate.
            var average = Average.Ticks;
            Volatile.Write(ref _averageTicks, average + ((elapsed.Ticks - average) / Smoothing));
            return elapsed;
        }

        public override void Shutdown()
        {
            lock (_work)
            {
                _isShutDown = true;
                Monitor.PulseAll(_work);
            }
        }

        private bool TryEnqueue(IRunnable run)
        {
            lock (_work)
            {
                if (!_isShutDown)
                {
                    _work.Enqueue(run);
                    Monitor.Pulse(_work);
                }

                return !_isShutDown;
            }
        }

        // Mailboxes catch their actors' exceptions, so an exception that reaches this loop is fatal to the process.
        private void RunWorkerLoop()
        {
            while (WaitForWork() is { } work)
            {
                if (_isChained && Average <= MaxChainedDuration)
                {
                    WorkChain.RunOnDedicatedThread(work, this);
                }
                else
                {
                    Run(work);
                }
            }
        }

        private IRunnable? WaitForWork()
        {
            lock (_work)
            {
                IRunnable? work;
                while (!_work.TryDequeue(out work) && !_isShutDown)
                {
                    Monitor.Wait(_work);
                }

                return work;
            }
        }
    }
}
