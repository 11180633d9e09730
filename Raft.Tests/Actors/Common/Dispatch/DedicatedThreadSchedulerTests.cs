using System.Collections.Concurrent;
using Akka.Event;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Common.Dispatch;

public sealed class DedicatedThreadSchedulerTests : IDisposable
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    private readonly DedicatedThreadScheduler _scheduler = new(Akka.Configuration.Config.Empty, NoLogger.Instance);
    private readonly BlockingCollection<string> _fired = [];

    public void Dispose()
    {
        _scheduler.Dispose();
        _fired.Dispose();
    }

    [Fact]
    public void Timers_fire_in_due_time_order_and_never_early()
    {
        // This thread may be paused between two calls, so each due time is known only to lie within an interval.
        var due = new Dictionary<string, (TimeSpan Earliest, TimeSpan Latest)>();
        foreach (var (name, milliseconds) in new[] { ("third", 60), ("first", 20), ("second", 40), ("second too", 40) })
        {
            var earliest = _scheduler.MonotonicClock + TimeSpan.FromMilliseconds(milliseconds);
            Schedule(name, milliseconds);
            due[name] = (earliest, _scheduler.MonotonicClock + TimeSpan.FromMilliseconds(milliseconds));
        }

        var fired = due.Select(_ => (Name: Next(), At: _scheduler.MonotonicClock)).ToList();

        Assert.All(fired, timer => Assert.True(timer.At >= due[timer.Name].Earliest));
        Assert.All(fired.Zip(fired.Skip(1)), pair => Assert.True(due[pair.Item1.Name].Earliest <= due[pair.Item2.Name].Latest));
        Assert.Equal(["first", "second", "second too"], fired.Select(static timer => timer.Name).Except(["third"]));
    }

    [Fact]
    public void Long_timer_does_not_delay_a_short_timer_scheduled_after_it()
    {
        Schedule("an hour later", 3_600_000);
        Schedule("soon", 1);
        Assert.Equal("soon", Next());
    }

    [Fact]
    public void Repeating_timer_fires_until_it_is_cancelled()
    {
        using var cancelable = new Cancelable((IActionScheduler)_scheduler);
        ((IAdvancedScheduler)_scheduler)
            .ScheduleRepeatedly(TimeSpan.Zero, TimeSpan.FromMilliseconds(2), () => _fired.Add("again"), cancelable);
        Assert.All(Enumerable.Range(0, 5), _ => Assert.Equal("again", Next()));

        cancelable.Cancel();
        Schedule("last", 50);
        while (Next() != "last")
        {
        }

        Schedule("behind it", 50);
        Assert.Equal("behind it", Next());
    }

    [Fact]
    public void Timers_fire_at_the_end_of_the_tick_in_which_they_are_due()
    {
        using var scheduler = new DedicatedThreadScheduler(
            Akka.Configuration.ConfigurationFactory.ParseString("akka.scheduler.tick-duration = 500ms"), NoLogger.Instance);
        using var fired = new BlockingCollection<TimeSpan>();
        for (var i = 1; i <= 100; i++)
        {
            var due = scheduler.MonotonicClock + TimeSpan.FromMilliseconds(i);
            var endOfTick = TimeSpan.FromMilliseconds(500 * Math.Ceiling(due / TimeSpan.FromMilliseconds(500)));
            ((IAdvancedScheduler)scheduler)
                .ScheduleOnce(TimeSpan.FromMilliseconds(i), () => fired.Add(scheduler.MonotonicClock - endOfTick));
        }

        Assert.All(Enumerable.Range(0, 100), _ =>
        {
            Assert.True(fired.TryTake(out var late, Timeout));
            Assert.True(late >= TimeSpan.Zero, $"fired {-late} before the end of its tick");
        });
    }

    [Fact]
    public void Repeating_timers_with_the_same_interval_fire_together_regardless_of_start_time()
    {
        // Two groups elect their leaders at different times, but their heartbeats should wake the other servers only once.
        var beats = new ConcurrentQueue<(string Name, TimeSpan At)>();
        Repeat("first");
        Thread.Sleep(50);
        Repeat("second");
        Assert.True(SpinWait.SpinUntil(() => beats.Count >= 12, Timeout));

        // Unaligned timers would fire half an interval apart.
        var late = beats.Skip(4).ToArray();
        var pairs = late.Where(static beat => beat.Name == "first")
            .Select(first => late.Min(beat => beat.Name == "second" ? (beat.At - first.At).Duration() : TimeSpan.MaxValue));
        Assert.True(pairs.Order().ElementAt(1) < TimeSpan.FromMilliseconds(15));

        void Repeat(string name)
        {
            var interval = TimeSpan.FromMilliseconds(100);
            ((IAdvancedScheduler)_scheduler)
                .ScheduleRepeatedly(interval, interval, () => beats.Enqueue((name, _scheduler.MonotonicClock)));
        }
    }

    [Fact]
    public async Task Actor_on_the_node_dispatcher_runs_on_the_scheduler_thread()
    {
        using var system = StartSystem();
        var ranOn = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        var actor = system.ActorOf(
            Props.Create(() => new ThreadReporter(ranOn)).WithDispatcher("raft.node-dispatcher"), "teller");

        // Wait until the actor has started, because its first run is on another thread.
        await actor.Ask<ActorIdentity>(new Identify(1), Timeout);
        system.Scheduler.ScheduleTellOnce(TimeSpan.FromMilliseconds(50), actor, "now", ActorRefs.NoSender);
        Assert.Equal("raft-scheduler", (await ranOn.Task.WaitAsync(Timeout)).Name);
        await system.Terminate();
    }

    /// <summary>Akka.NET stops a dispatcher's threads in a scheduled action.</summary>
    [Theory]
    [InlineData("raft.node-dispatcher")]
    [InlineData("raft.state-machine-dispatcher")]
    public async Task Dispatcher_threads_exit_when_the_actor_system_terminates(string dispatcher)
    {
        var system = StartSystem();
        var thread = new TaskCompletionSource<Thread>(TaskCreationOptions.RunContinuationsAsynchronously);
        system.ActorOf(Props.Create(() => new ThreadReporter(thread)).WithDispatcher(dispatcher)).Tell("now");
        var worker = await thread.Task.WaitAsync(Timeout);

        await system.Terminate();

        Assert.True(worker.Join(Timeout), $"{worker.Name} is still running");
    }

    [Fact]
    public void Scheduled_action_runs_outside_a_turn()
    {
        ((IScheduler)_scheduler).Advanced.ScheduleOnce(
            TimeSpan.Zero, () => _fired.Add(Turn.Current is null ? "outside" : "inside"));
        Assert.Equal("outside", Next());
    }

    [Theory]
    [InlineData("0ms")]
    [InlineData("2s")]
    public void Out_of_range_tick_duration_is_rejected(string step)
    {
        var config = Akka.Configuration.ConfigurationFactory.ParseString($"akka.scheduler.tick-duration = {step}");
        var refused = Assert.Throws<RaftConfigurationException>(() => new DedicatedThreadScheduler(config, NoLogger.Instance));
        Assert.Contains("akka.scheduler.tick-duration", refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public void Cancelled_timers_do_not_accumulate()
    {
        for (var i = 0; i < 100_000; i++)
        {
            using var cancelable = new Cancelable((IActionScheduler)_scheduler);
            ((IAdvancedScheduler)_scheduler).ScheduleOnce(TimeSpan.FromHours(1), static () => { }, cancelable);
            cancelable.Cancel();
        }

        Assert.InRange(_scheduler.Count, 0, 2048);
    }

    [Fact]
    public void Action_that_throws_does_not_affect_other_timers()
    {
        ((IAdvancedScheduler)_scheduler)
            .ScheduleOnce(TimeSpan.Zero, static () => throw new InvalidOperationException("thrown on purpose"));
        Schedule("goes on", 5);
        Assert.Equal("goes on", Next());
    }

    private sealed class ThreadReporter(TaskCompletionSource<Thread> ranOn) : UntypedActor
    {
        protected override void OnReceive(object message) => ranOn.TrySetResult(Thread.CurrentThread);
    }

    private static ActorSystem StartSystem() => ActorSystem.Create("timers", Akka.Configuration.ConfigurationFactory
        .ParseString("""akka.scheduler.implementation = "Raft.Actors.Common.Dispatch.DedicatedThreadScheduler, Raft.Actors" """)
        .WithFallback(RaftSettings.DefaultConfig()));

    private void Schedule(string name, int milliseconds) =>
        ((IAdvancedScheduler)_scheduler).ScheduleOnce(TimeSpan.FromMilliseconds(milliseconds), () => _fired.Add(name));

    private string Next()
    {
        Assert.True(_fired.TryTake(out var name, Timeout));
        return name;
    }
}
