using System.Diagnostics;
using Akka.Configuration;
using Akka.Dispatch;

namespace Raft.Actors.Dispatch;

/// <summary>
/// An executor for Akka's dispatchers with threads of its own (<c>executor = "Raft.Actors.Dispatch.DedicatedThreadsExecutor,
/// Raft.Actors"</c>, <c>dedicated-threads.count</c>). With <c>dedicated-threads.chained = on</c> its work is part of chains
/// (<see cref="WorkChain"/>), so that others hear of it at its end: that is for actors with <c>throughput = 1</c>. While it takes
/// less than <c>dedicated-threads.borrow-below</c> on average, it may borrow the thread of the chain that has brought it.
/// </summary>
/// <remarks>
/// Akka.NET's own (<c>fork-join-executor</c>, <c>ForkJoinDispatcher</c>) has idle threads spin and yield before they sleep. A
/// group's few threads have short work to do some thousand times a second, so that theirs never came to rest: where a machine
/// has fewer cores than its processes have such threads, that took more processor time than the work itself. These sleep at
/// once; the wake-up costs a few microseconds.
/// </remarks>
internal sealed class DedicatedThreadsExecutor : ExecutorServiceConfigurator
{
    private readonly int _count;
    private readonly bool _isChained;
    private readonly TimeSpan _borrowBelow;

    /// <summary>Made by the actor system, with the dispatcher's section.</summary>
    /// <exception cref="ConfigurationException">A setting below <c>dedicated-threads</c> is out of range.</exception>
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

        if (_borrowBelow > WorkChain.LongestLoan)
        {
            throw new ConfigurationException(
                $"dedicated-threads.borrow-below = {config.GetString("dedicated-threads.borrow-below")}: "
                + $"no thread is lent for so long; use at most {WorkChain.LongestLoan.TotalMilliseconds}ms");
        }
    }

    /// <inheritdoc />
    public override ExecutorService Produce(string id) => new Threads(id, _count, _isChained, _borrowBelow);

    internal sealed class Threads : ExecutorService, IOwnThreads
    {
        // The newest duration is so small a part of the average: one long piece of work counts for dozens of short ones after it.
        private const int Smoothing = 8;

        // Beside longer work a wake-up does not count, and an actor that is told something in its midst would wait for its end.
        private static readonly TimeSpan LongestInChain = TimeSpan.FromMilliseconds(5);

        private readonly Queue<IRunnable> _work = new();
        private readonly bool _isChained;
        private readonly TimeSpan _borrowBelow;
        private long _averageTicks;
        private long _noLoansUntil;
        private bool _isShutDown;

        public Threads(string id, int count, bool isChained, TimeSpan borrowBelow)
            : base(id)
        {
            (_isChained, _borrowBelow) = (isChained, borrowBelow);
            for (var i = 1; i <= count; i++)
            {
                new Thread(Serve) { IsBackground = true, Name = $"{id}-{i}" }.Start();
            }
        }

        public TimeSpan? Loan =>
            Average < _borrowBelow && Stopwatch.GetTimestamp() >= Volatile.Read(ref _noLoansUntil) ? _borrowBelow : null;

        private TimeSpan Average => new(Volatile.Read(ref _averageTicks));

        public override void Execute(IRunnable run)
        {
            if (!(_isChained && WorkChain.TryAdd(run, this)) && !TryBegin(run))
            {
                throw new RejectedExecutionException($"{Id} has been shut down");
            }
        }

        public void Begin(IRunnable work) => TryBegin(work);

        public TimeSpan Run(IRunnable work)
        {
            var began = Stopwatch.GetTimestamp();
            work.Run();
            var took = Stopwatch.GetElapsedTime(began);
            if (took > ChainGuard.Patience)
            {
                // For a second: beside a busy group, the average forgets another group's slow command at once.
                Volatile.Write(ref _noLoansUntil, Stopwatch.GetTimestamp() + Stopwatch.Frequency);
            }

            // Two threads may overwrite each other here: it is an estimate.
            var average = Average.Ticks;
            Volatile.Write(ref _averageTicks, average + ((took.Ticks - average) / Smoothing));
            return took;
        }

        public override void Shutdown()
        {
            lock (_work)
            {
                _isShutDown = true;
                Monitor.PulseAll(_work);
            }
        }

        private bool TryBegin(IRunnable run)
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

        // A mailbox keeps its actors' exceptions to itself; one that comes out here is a fault of the process.
        private void Serve()
        {
            while (WaitForWork() is { } work)
            {
                if (_isChained && Average <= LongestInChain)
                {
                    WorkChain.RunOwn(work, this);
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
