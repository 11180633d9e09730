using System.Collections.Concurrent;
using Akka.Dispatch;
using Raft.Actors.Dispatch;

namespace Raft.Tests.Dispatch;

/// <summary>
/// Tests when potentially blocking work may run on a borrowed thread at the end of a work chain (the work items that one
/// thread runs in a row), and what happens if it does block.
/// </summary>
public sealed class LentThreadTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Write = TimeSpan.FromMilliseconds(1);

    private readonly ConcurrentQueue<string> _steps = [];

    [Fact]
    public void Only_one_write_borrows_the_thread_and_only_after_all_other_work_has_started()
    {
        InChain(() =>
        {
            WorkChain.Lend(static () => { });
            WorkChain.TryAdd(Work(), new FakeDedicatedThreads("slow disk", null, _steps));
            WorkChain.TryAdd(Work(), new FakeDedicatedThreads("first", Write, _steps));
            WorkChain.TryAdd(Work(), new FakeDedicatedThreads("second", Write, _steps));
            WorkChain.TryAddShort(Work(() => _steps.Enqueue("short")));
        });
        Assert.Equal(["short", "slow disk is woken", "second is woken", "first borrows"], _steps);
    }

    /// <summary>
    /// Many slow work items could occupy a borrowed thread unnoticed, because each is shorter than the watchdog's timeout.
    /// </summary>
    [Fact]
    public void Work_that_exceeds_its_time_estimate_stops_later_work_from_borrowing_the_thread()
    {
        InChain(() =>
        {
            WorkChain.Lend(static () => { });
            WorkChain.TryAdd(Work(), new FakeDedicatedThreads("first", Write / 20, _steps) { Duration = 19 * Write });
            WorkChain.TryAdd(Work(), new FakeDedicatedThreads("second", Write / 20, _steps));
        });
        Assert.Contains("second is woken", _steps);
    }

    [Fact]
    public void Thread_lent_during_one_work_chain_is_not_lent_during_the_next()
    {
        InChain(static () => WorkChain.Lend(static () => { }));
        InChain(() => WorkChain.TryAdd(Work(), new FakeDedicatedThreads("journal", Write, _steps)));
        Assert.Equal(["journal is woken"], _steps);
    }

    [Fact]
    public void Blocked_work_does_not_stall_other_work_and_its_thread_is_replaced()
    {
        using var others = new CountdownEvent(2);
        var keptThread = InChain(() =>
        {
            WorkChain.Lend(() => others.Signal());
            WorkChain.TryAdd(Work(Block), new FakeDedicatedThreads("journal", Write, _steps));
            WorkChain.TryAdd(Work(), new FakeDedicatedThreads("state machine", Write / 20, _steps));
        });

        Assert.False(keptThread);
        Assert.Equal(["journal borrows", "state machine is woken"], _steps.Order(StringComparer.Ordinal));
        Assert.True(InChain(static () => Assert.True(WorkChain.TryAddShort(Work()))));

        void Block()
        {
            var followUp = Work(() => others.Signal());
            if (!WorkChain.TryAddShort(followUp))
            {
                // On a busy machine, the watchdog may already have moved this thread's remaining work items to other threads.
                WorkChain.StartOnAnotherThread(followUp);
            }

            Assert.True(others.Wait(Timeout));
            Assert.False(WorkChain.TryAddShort(Work()));
        }
    }

    private static bool InChain(Action work) => WorkChain.Run(static work => work(), work);

    private static ActionRunnable Work(Action? work = null) => new(work ?? (static () => { }));

    private sealed class FakeDedicatedThreads(string name, TimeSpan? borrowTime, ConcurrentQueue<string> steps)
        : IDedicatedThreads
    {
        public TimeSpan? BorrowTime => borrowTime;

        public TimeSpan Duration { get; init; }

        public void Enqueue(IRunnable work) => steps.Enqueue($"{name} is woken");

        public TimeSpan Run(IRunnable work)
        {
            steps.Enqueue($"{name} borrows");
            work.Run();
            return Duration;
        }
    }
}
