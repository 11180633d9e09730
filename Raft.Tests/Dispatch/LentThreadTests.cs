using System.Collections.Concurrent;
using Akka.Dispatch;
using Raft.Actors.Dispatch;

namespace Raft.Tests.Dispatch;

/// <summary>Tests which potentially blocking work may borrow its chain's thread, and what happens if it does block.</summary>
public sealed class LentThreadTests
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(30);
    private static readonly TimeSpan Write = TimeSpan.FromMilliseconds(1);

    private readonly ConcurrentQueue<string> _steps = [];

    [Fact]
    public void One_write_borrows_the_thread_after_all_else_has_begun()
    {
        InChain(() =>
        {
            WorkChain.Lend(static () => { });
            WorkChain.TryAdd(Work(), new Threads("slow disk", null, _steps));
            WorkChain.TryAdd(Work(), new Threads("first", Write, _steps));
            WorkChain.TryAdd(Work(), new Threads("second", Write, _steps));
            WorkChain.TryAddShort(Work(() => _steps.Enqueue("short")));
        });
        Assert.Equal(["short", "slow disk is woken", "second is woken", "first borrows"], _steps);
    }

    /// <summary>The watchdog would detect none of these items, because each is shorter than its timeout.</summary>
    [Fact]
    public void Work_that_takes_longer_than_it_said_is_the_last_to_borrow()
    {
        InChain(() =>
        {
            WorkChain.Lend(static () => { });
            WorkChain.TryAdd(Work(), new Threads("first", Write / 20, _steps) { Takes = 19 * Write });
            WorkChain.TryAdd(Work(), new Threads("second", Write / 20, _steps));
        });
        Assert.Contains("second is woken", _steps);
    }

    [Fact]
    public void A_thread_is_lent_for_one_chain_only()
    {
        InChain(static () => WorkChain.Lend(static () => { }));
        InChain(() => WorkChain.TryAdd(Work(), new Threads("journal", Write, _steps)));
        Assert.Equal(["journal is woken"], _steps);
    }

    [Fact]
    public void Nothing_waits_for_work_that_blocks_and_its_thread_is_replaced()
    {
        using var others = new CountdownEvent(2);
        var goesOn = InChain(() =>
        {
            WorkChain.Lend(() => others.Signal());
            WorkChain.TryAdd(Work(Block), new Threads("journal", Write, _steps));
            WorkChain.TryAdd(Work(), new Threads("state machine", Write / 20, _steps));
        });

        Assert.False(goesOn);
        Assert.Equal(["journal borrows", "state machine is woken"], _steps.Order(StringComparer.Ordinal));
        Assert.True(InChain(static () => Assert.True(WorkChain.TryAddShort(Work()))));

        void Block()
        {
            var told = Work(() => others.Signal());
            if (!WorkChain.TryAddShort(told))
            {
                // On a busy machine, the watchdog may already have taken over the chain.
                WorkChain.Elsewhere(told);
            }

            Assert.True(others.Wait(Patience));
            Assert.False(WorkChain.TryAddShort(Work()));
        }
    }

    private static bool InChain(Action work) => WorkChain.Run(static work => work(), work);

    private static ActionRunnable Work(Action? work = null) => new(work ?? (static () => { }));

    private sealed class Threads(string name, TimeSpan? loan, ConcurrentQueue<string> steps) : IOwnThreads
    {
        public TimeSpan? Loan => loan;

        public TimeSpan Takes { get; init; }

        public void Begin(IRunnable work) => steps.Enqueue($"{name} is woken");

        public TimeSpan Run(IRunnable work)
        {
            steps.Enqueue($"{name} borrows");
            work.Run();
            return Takes;
        }
    }
}
