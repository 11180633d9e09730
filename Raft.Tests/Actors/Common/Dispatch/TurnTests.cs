using System.Collections.Concurrent;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Common.Dispatch;

/// <summary>Tests the order of the work in a turn, and which work may run on the turn's thread.</summary>
public sealed class TurnTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly WorkerPool _workers = new("worker", 2, runsTurns: true);
    private readonly WorkerPool _blocking = new("blocking", 2, runsTurns: false);
    private readonly BlockingCollection<string> _steps = [];

    public void Dispose()
    {
        _workers.Shutdown();
        _blocking.Shutdown();
    }

    [Fact]
    public void Work_that_other_work_adds_runs_on_the_same_thread()
    {
        // A turn that is descheduled for a millisecond hands its work to the workers, so one attempt may not suffice.
        Assert.Contains(Enumerable.Range(0, 100), _ =>
        {
            using (var turn = Turn.Begin()!)
            {
                turn.Add(new Step(() => Turn.Current!.Add(RecordThread(), _workers)), _workers);
            }

            return Next() == ThreadName;
        });
    }

    [Fact]
    public void Connection_that_several_groups_write_to_is_flushed_once_before_blocking_work_starts()
    {
        var connection = new Step(() => _steps.Add("flush"));
        using (var turn = Turn.Begin()!)
        {
            turn.StartAtEnd(new Step(() => _steps.Add("sync")), _blocking);
            turn.FlushAtEnd(connection);
            turn.FlushAtEnd(connection);
            Assert.False(_steps.TryTake(out _, TimeSpan.FromMilliseconds(50)));
        }

        Assert.Equal(["flush", "sync"], [Next(), Next()]);
    }

    [Fact]
    public void Blocking_work_runs_on_its_own_threads()
    {
        using (var turn = Turn.Begin()!)
        {
            turn.StartAtEnd(RecordThread(), _blocking);
        }

        Assert.Equal("blocking-1", Next());
    }

    [Fact]
    public void Endless_work_moves_to_a_worker()
    {
        var owner = Thread.CurrentThread;
        Step? step = null;
        step = new Step(() => Turn.Current!.Add(Thread.CurrentThread == owner ? step! : RecordThread(), _workers));
        using (var turn = Turn.Begin()!)
        {
            turn.Add(step, _workers);
        }

        Assert.StartsWith("worker-", Next(), StringComparison.Ordinal);
    }

    [Fact]
    public void Work_that_throws_neither_loses_the_other_work_nor_leaves_the_turn_open()
    {
        var turn = Turn.Begin()!;
        turn.Add(new Step(static () => throw new InvalidOperationException()), _workers);
        turn.Add(RecordThread(), _workers);
        turn.FlushAtEnd(new Step(() => _steps.Add("flush")));

        Assert.Throws<InvalidOperationException>(turn.Dispose);

        Assert.Null(Turn.Current);
        Assert.Equal(["flush", "worker-1"], [Next(), Next()]);
    }

    [Fact]
    public void Nested_turn_leaves_its_work_to_the_outer_turn()
    {
        using var outer = Turn.Begin();
        Assert.Null(Turn.Begin());
        Assert.Same(outer, Turn.Current);
    }

    [Fact]
    public void Blocked_work_occupies_only_one_thread_of_its_pool()
    {
        var release = new TaskCompletionSource();
        _blocking.Enqueue(new Step(release.Task.Wait));
        _blocking.Enqueue(new Step(() => _steps.Add("other")));
        Assert.Equal("other", Next());
        release.SetResult();
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Pool_runs_every_item_that_concurrent_threads_queue_even_across_a_shutdown(bool runsTurns)
    {
        const int Items = 20_000;
        var pool = runsTurns ? _workers : _blocking;
        using var remaining = new CountdownEvent(Items);
        var step = new Step(() => remaining.Signal());
        Parallel.For(0, Items, i =>
        {
            if (i == Items / 3)
            {
                pool.Shutdown();
            }

            pool.Enqueue(step);
        });
        Assert.True(remaining.Wait(Timeout), $"{remaining.CurrentCount} items did not run");
    }

    private static string ThreadName => Thread.CurrentThread.Name ?? $"{Environment.CurrentManagedThreadId}";

    private Step RecordThread() => new(() => _steps.Add(ThreadName));

    private string Next() => _steps.TryTake(out var step, Timeout) ? step : throw new TimeoutException("no work ran");

    private sealed class Step(Action action) : IThreadPoolWorkItem, IFlushable
    {
        public void Execute() => action();

        public void Flush() => action();
    }
}
