using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Timers;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Outbox;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Timers;

public sealed class TimerFailureTests
{
    [Fact]
    public void Timer_that_keeps_failing_is_parked_and_named_until_it_is_retried()
    {
        var office = CreateWithThreeAttempts();
        var runs = 0;
        var command = PostOffice.Command(context => context.Send(new Letter(++runs > 3 ? "done" : throw new IOException("bug"))));
        office.Do(context => context.Schedule("invoice/7", TimeSpan.Zero, command));
        office.Group.Advance(seconds: 30);
        Assert.Equal(3, runs);
        Assert.Contains("1 are parked, such as 'invoice/7' (System.IO.IOException: bug)", office.Problem);
        Assert.Contains("parked the timer 'invoice/7'", string.Join('\n', office.Group.Log.Select(static one => one.Message)));

        office.RetryTimer("invoice/7");

        Assert.Equal(["done"], office.Delivered);
        Assert.Null(office.Problem);
    }

    [Fact]
    public void Retry_does_not_fire_a_timer_that_is_not_due()
    {
        var office = new PostOffice(1);
        office.Do(static context => context.Schedule("later", TimeSpan.FromDays(1), PostOffice.Command(static _ => { })));

        office.RetryTimer("later");

        Assert.Equal(1, office.Rows.Timers.Count);
    }

    [Fact]
    public void Recurring_run_that_keeps_failing_is_parked_while_the_later_ones_fire()
    {
        var office = CreateWithThreeAttempts();
        var isFixed = false;
        var command = PostOffice.Command(context => context.Send(new Letter(
            isFixed || context.ScheduledTime?.Second != 20 ? $"{context.ScheduledTime:ss}" : throw new IOException("bug"))));
        office.Do(context => context.ScheduleRecurring("job", "20,50 * * * * *", "UTC", command));

        office.Group.Advance(seconds: 55);

        Assert.Equal(["50"], office.Delivered);
        Assert.Matches(@"1 are parked, such as 'job@.*:20Z' \(System.IO.IOException: bug\)", office.Problem);
        isFixed = true;
        office.RetryTimer(office.Rows.Timers.FirstFailed!.Name);
        Assert.Equal(["50", "20"], office.Delivered);
        Assert.Null(office.Problem);
        Assert.Equal("job", Assert.Single(office.Rows.Timers.ToArray()).Name);
    }

    [Fact]
    public void Recurring_run_that_keeps_failing_is_given_up_if_missed_runs_are_skipped()
    {
        var office = CreateWithThreeAttempts();
        var command = PostOffice.Command(static context =>
            context.Send(new Letter(context.ScheduledTime!.Value.Second == 20 ? throw new IOException("bad night") : "done")));
        office.Do(context => context.ScheduleRecurring("job", "20,50 * * * * *", "UTC", command, MissedRuns.Skip));
        office.Group.Advance(seconds: 40);
        Assert.Contains("bad night", office.Problem);

        office.Group.Advance(seconds: 15);

        Assert.Equal(["done"], office.Delivered);
        Assert.Null(office.Problem);
    }

    [Fact]
    public void Failing_recurring_timer_is_retried_at_once_when_scheduled_again_and_omits_no_run()
    {
        var office = CreateWithThreeAttempts();
        Schedule(PostOffice.Command(static _ => throw new IOException("bug")));
        office.Group.Advance(seconds: 53);

        Schedule(PostOffice.Command(static context => context.Send(new Letter($"{context.ScheduledTime:ss}"))));
        office.Group.Advance(seconds: 1);

        Assert.Equal(["20", "50"], office.Delivered);

        void Schedule(RunScript command) =>
            office.Do(context => context.ScheduleRecurring("job", "20,50 * * * * *", "UTC", command, MissedRuns.RunAll));
    }

    [Fact]
    public void Timer_that_timed_out_is_retried_unless_two_of_its_runs_still_hang()
    {
        HandlerWatch? current = null;
        var hung = new List<HandlerWatch>();
        var runs = 0;
        var group = new ScriptedGroup(1, static () => new Scripted<int>(), environment => environment with { RunHandlers = Run });
        var command = PostOffice.Command(_ => Assert.True(++runs > 2 || current!.TryAbandon(current.Running!.Value)));
        group.Do((object _, CommandContext context) => context.Schedule("slow", TimeSpan.FromSeconds(1), command));
        group.Advance(seconds: 6);
        Assert.Equal(2, runs);

        hung[0].TryExit(handler: 1);
        group.Advance(seconds: 6);

        Assert.Equal(3, runs);

        bool Run(Action work, HandlerWatch watch, TimeSpan limit)
        {
            current = watch;
            work();
            if (hung.Count == Math.Min(runs, 2))
            {
                return true;
            }

            // The simulation has one thread, so the handler has returned. This makes it look as if it had not.
            hung.Add(watch);
            watch.Enter();
            Assert.True(watch.IsHanging);
            return false;
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(3)]
    [InlineData(1)]
    public void Quick_transfers_or_graceful_restarts_park_no_timer_and_suspect_none(int servers)
    {
        const int Count = 3000;
        var random = new Random(servers);
        var office = new PostOffice(servers);
        var group = office.Group;
        var tick = Scripts.Command<Scripted<int>>(static (machine, _) => $"{machine.Data++}");
        group.Advance(seconds: 5);
        office.Do(context => Enumerable.Range(0, Count).ToList().ForEach(one => context.Schedule($"{one}", TimeSpan.Zero, tick)));

        for (var round = 0; round < 25; round++)
        {
            var leader = group.Leader;
            group.Advance(seconds: random.NextDouble() * 0.006);
            if (servers > 1)
            {
                group.Ask(new TransferLeadership());
                continue;
            }

            group.Group.Network.Tell(leader.Incarnation!, new Shutdown(), ActorRefs.Nobody);
            group.Advance(seconds: 0.1);
            group.Deploy(static () => new Scripted<int>(), leader);
        }

        group.Advance(seconds: 10);
        Assert.Equal(Count, group.Get(static (Scripted<int> machine) => machine.Data));
        Assert.DoesNotContain(group.Log, static one => $"{one.Message}".Contains("a leader was lost", StringComparison.Ordinal));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Harmless_timer_fires_although_three_of_its_type_have_killed_their_process()
    {
        var office = new PostOffice(3);
        var harmless = PostOffice.Command(static context => context.Send(new Letter("harmless")));
        var fatal = PostOffice.Command(_ => office.KillLeader());
        office.Do(context =>
        {
            Array.ForEach(["a", "b", "c"], name => context.Schedule(name, TimeSpan.FromSeconds(1), fatal));
            context.Schedule("harmless", TimeSpan.FromSeconds(2), harmless);
        });

        office.Supervise(seconds: 90);

        Assert.Equal(["harmless"], office.Delivered);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(1, 2)]
    [InlineData(20, 4)]
    public void Timers_that_kill_their_process_are_parked_and_those_before_them_fire(int count, int deaths)
    {
        var office = new PostOffice(3);
        var innocent = PostOffice.Command(static context => context.Send(new Letter("innocent")));
        var fatal = PostOffice.Command(_ => office.KillLeader());
        office.Do(context =>
        {
            context.Schedule("innocent", TimeSpan.FromSeconds(1), innocent);
            Enumerable.Range(0, count).ToList().ForEach(number => context.Schedule($"{number}", TimeSpan.FromSeconds(1), fatal));
        });

        Assert.Equal(deaths, office.Supervise(seconds: 40));

        Assert.Equal(deaths - 1, office.Rows.Timers.ParkedCount);
        Assert.Single(office.Attempts.DistinctBy(static attempt => attempt.Id));
    }

    /// <summary>A leader that lags, or whose drain times out, transfers without withdrawing its claims.</summary>
    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public void Second_unfinished_claim_parks_after_a_crash_but_not_after_a_transfer(bool isCrash)
    {
        var office = new PostOffice(3);
        office.SetPaused(EffectKinds.All, isPaused: true);
        office.Post("a");
        office.Do(static context => context.Schedule("a", TimeSpan.Zero, PostOffice.Command(static _ => { })));
        var claim = new EffectChange(TimerRows.TimerKey("a"), EffectAction.Record)
        {
            TimerNumber = office.Rows.Timers.Find("a")!.Id.Number,
            Record = AttemptRecord.None with { Version = 2, Unfinished = 2 },
        };
        var messageClaim = claim with { Key = MessageRows.MessageKey(office.Rows.Outbox.Oldest!.Id) };
        office.Group.Ask(new Apply(EffectChangeFormat.WriteChanges([claim, messageClaim])));

        if (isCrash)
        {
            office.KillLeader();
        }
        else
        {
            office.Group.Ask(new TransferLeadership());
        }

        office.SetPaused(EffectKinds.All, isPaused: false);

        var rows = office.Rows;
        int[] counts = [rows.Timers.Count, rows.Timers.ParkedCount, rows.Outbox.Count, rows.Outbox.ParkedCount];
        Assert.All(counts, count => Assert.Equal(isCrash ? 1 : 0, count));
    }

    /// <summary>If each new leader skips the run that was interrupted, the next run would crash it for ever.</summary>
    [Theory]
    [InlineData(MissedRuns.RunOnce)]
    [InlineData(MissedRuns.RunAll)]
    [InlineData(MissedRuns.Skip)]
    public void Recurring_timer_stays_a_suspect_however_its_missed_runs_are_treated(MissedRuns missed)
    {
        var office = new PostOffice(3);
        var crashes = 0;
        var fatal = PostOffice.Command(_ =>
        {
            crashes++;
            office.KillLeader();
        });
        office.SetPaused(EffectKinds.Timers, isPaused: true);
        office.Do(context => context.ScheduleRecurring("a", "*/10 * * * * *", "UTC", fatal, missed));
        var claim = new EffectChange(TimerRows.TimerKey("a"), EffectAction.Record)
        {
            TimerNumber = office.Rows.Timers.Find("a")!.Id.Number,
            Record = AttemptRecord.None with { Version = 1, Unfinished = 1 },
        };
        office.Group.Ask(new Apply(EffectChangeFormat.WriteChanges([claim])));
        office.Group.Advance(seconds: 90);

        office.SetPaused(EffectKinds.Timers, isPaused: false);
        office.Supervise(seconds: 30);

        Assert.Equal((1, 1), (crashes, office.Rows.Timers.ParkedCount));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Backoff_of_timers_that_kill_their_process_outlasts_a_transfer()
    {
        var office = new PostOffice(3);
        var fatal = PostOffice.Command(_ => office.KillLeader());
        var delay = TimeSpan.FromSeconds(1);
        office.Do(context => Enumerable.Range(0, 20).ToList().ForEach(number => context.Schedule($"{number}", delay, fatal)));
        office.Supervise(seconds: 100);
        Assert.Equal(4, office.Rows.Timers.ParkedCount);

        office.Group.MakeLeader(office.Group.Group.Servers.First(server => server != office.Group.Leader));

        Assert.Equal(0, office.Supervise(seconds: 55));
    }

    private static PostOffice CreateWithThreeAttempts()
    {
        var office = new PostOffice(1);
        office.Settings = office.Settings with { Timers = new() { MaxAttempts = 3 } };
        office.Restart();
        return office;
    }
}
