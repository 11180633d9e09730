using System.Globalization;
using Raft.Tests.Tables.Outbox;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Timers;

/// <summary>
/// Tests timers under wrong and corrected clocks, and recurring ones. The clocks start at 2026-01-01 00:00 UTC.
/// </summary>
public sealed class WallTimeTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Month = TimeSpan.FromDays(30);

    private static readonly RunScript Report =
        PostOffice.Command(static context => context.Send(new Letter($"{context.ScheduledTime:HH:mm}")));

    [Theory]
    [InlineData(1, "ahead of")]
    [InlineData(-1, "behind")]
    public void Leader_with_a_wrong_clock_is_reported_and_uses_the_time_of_the_majority(int sign, string direction)
    {
        var office = new PostOffice(3);
        office.Do(static context => context.Schedule("soon", Start.AddSeconds(15), Report));
        office.Do(static context => context.Schedule("tomorrow", Start.AddDays(1), Report));
        var wrong = office.Group.Group.Servers.First(server => server != office.Group.Leader);
        wrong.StepClock(sign * Month);

        office.Group.MakeLeader(wrong);
        Assert.Empty(office.Tried);
        office.Group.Advance(seconds: 6);

        Assert.Single(office.Tried);
        Assert.Contains($"the clock of {wrong.Id} is 2592000 s {direction} the majority", office.Group.Status.ClockProblem);
        office.Do(static context => Assert.InRange(context.Timestamp, Start, Start.AddMinutes(1)));
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public void Idle_group_notices_a_wrong_clock_and_its_correction(bool isOnLeader)
    {
        var group = new ScriptedGroup(3, static () => new Scripted<int>());
        group.Advance(seconds: 10);
        var before = group.Status;
        var wrong = group.Group.Servers.First(server => (server == group.Leader) == isOnLeader);

        wrong.StepClock(Month);
        group.Advance(seconds: 5);
        Assert.Contains($"the clock of {wrong.Id}", group.Status.ClockProblem);

        wrong.StepClock(-Month);
        group.Advance(seconds: 5);
        Assert.Null(group.Status.ClockProblem);
        Assert.Equal(before.Term, group.Status.Term);
    }

    [Fact]
    public void Timer_waits_for_the_slower_clock_while_only_two_of_three_servers_run()
    {
        var office = new PostOffice(3);
        office.Do(static context => context.Schedule("tomorrow", Start.AddDays(1), Report));
        office.Group.Group.Kill(office.Group.Group.Servers.First(server => server != office.Group.Leader));

        office.Group.Leader.StepClock(Month);
        office.Group.Advance(seconds: 10);

        Assert.Empty(office.Tried);
        Assert.Contains("timers wait for the slower one", office.Group.Status.ClockProblem);
    }

    [Fact]
    public void Time_is_right_again_once_all_clocks_are_corrected()
    {
        var office = new PostOffice(3);
        StepClocks(office, Month);
        office.Do(static context => Assert.True(context.Timestamp > Start + Month));

        StepClocks(office, -Month);
        office.Do(static context => context.Schedule("next week", Start.AddDays(7), Report));
        office.Group.Advance(seconds: 5);

        Assert.Empty(office.Tried);
        Assert.Null(office.Group.Status.ClockProblem);
        office.Do(static context => Assert.InRange(context.Timestamp, Start, Start.AddMinutes(1)));
    }

    [Theory]
    [InlineData(MissedRuns.RunOnce, "01:00 04:00")]
    [InlineData(MissedRuns.RunAll, "01:00 02:00 03:00 04:00")]
    [InlineData(MissedRuns.Skip, "04:00")]
    public void Recurring_timer_follows_its_rule_for_missed_runs_and_repeats_none(MissedRuns missed, string expected)
    {
        var office = new PostOffice(1);
        office.Do(Schedule);
        office.SetPaused(EffectKinds.Timers, isPaused: true);
        StepClocks(office, TimeSpan.FromHours(3.5));
        office.Do(Schedule);
        office.SetPaused(EffectKinds.Timers, isPaused: false);

        StepClocks(office, TimeSpan.FromHours(0.5));
        StepClocks(office, TimeSpan.FromHours(-2));
        StepClocks(office, TimeSpan.FromHours(2));

        Assert.Equal(expected, string.Join(' ', office.Tried));

        void Schedule(CommandContext context) => context.ScheduleRecurring("hourly", "0 * * * *", "UTC", Report, missed);
    }

    [Theory]
    [InlineData(2, 0)]
    [InlineData(0, 20)]
    public void Delay_reaches_its_stored_deadline_despite_a_slow_handler_or_a_clock_that_goes_back(int blocked, int setBack)
    {
        var office = new PostOffice(1);
        var delay = TimeSpan.FromSeconds(5);
        var deadline = DateTimeOffset.MaxValue;
        var lateness = new List<double>();
        var expire = PostOffice.Command(context => lateness.Add((context.Timestamp - deadline).TotalSeconds));
        office.Do(static _ => { });
        office.Group.Leader.Incarnation!.BlockedUntil = office.Group.FromNow(blocked);

        office.Do(context =>
        {
            deadline = context.Timestamp + delay;
            context.Schedule("hold", delay, expire);
        });
        StepClocks(office, TimeSpan.FromSeconds(-setBack));
        office.Group.Advance(seconds: 30);

        Assert.InRange(Assert.Single(lateness), 0, 0.1);
    }

    [Fact]
    public void Correction_of_the_clocks_moves_a_delay_and_holds_back_the_retry_of_a_time_of_day()
    {
        var office = new PostOffice(1);
        var runs = 0;
        var failing = PostOffice.Command(_ => throw new IOException($"run {++runs}"));
        StepClocks(office, TimeSpan.FromHours(1));
        office.Do(static context => context.Schedule("delay", TimeSpan.FromSeconds(2), Report));
        office.Do(context => context.Schedule("time", context.Timestamp, failing));
        office.Group.RunUntil(() => runs == 1);

        StepClocks(office, TimeSpan.FromHours(-1));

        Assert.Equal(1, runs);
        Assert.Equal(["00:00"], office.Tried);
    }

    [Fact]
    public void Recurring_timer_ends_when_its_handler_cancels_it()
    {
        var office = new PostOffice(1);
        var runs = 0;
        var command = PostOffice.Command(context => Assert.True(++runs < 3 || context.Cancel("tick")));

        office.Do(context => context.ScheduleRecurring("tick", "* * * * * *", "UTC", command));
        office.Group.Advance(seconds: 10);

        Assert.Equal(3, runs);
    }

    [Theory]
    [InlineData("daily", "UTC", "'daily' is not a cron expression")]
    [InlineData("0 0 30 2 *", "UTC", "no future time matches")]
    [InlineData("0 0 * * *", "Europe/Bielefeld", "does not know the time zone 'Europe/Bielefeld'")]
    public void Invalid_schedule_fails_its_command(string cron, string zone, string reason)
    {
        var command = PostOffice.Command(context => context.ScheduleRecurring("timer", cron, zone, Report));

        Assert.Contains(reason, Assert.IsType<CommandFailed>(new PostOffice(1).Group.Ask(new Apply(command))).Reason);
    }

    /// <summary>Lord Howe changes by half an hour, and Santiago and Havana around midnight.</summary>
    [Theory]
    [InlineData("Europe/Berlin", "W. Europe Standard Time")]
    [InlineData("America/New_York", "Eastern Standard Time")]
    [InlineData("Australia/Lord_Howe", "Lord Howe Standard Time")]
    [InlineData("America/Santiago", "Pacific SA Standard Time")]
    [InlineData("America/Havana", "Cuba Standard Time")]
    public void Daily_timer_runs_once_on_each_day_of_a_year_with_clock_changes(string ianaName, string windowsName)
    {
        // The tests run without ICU, which translates the names on Windows.
        var zone = TimeZoneInfo.FindSystemTimeZoneById(OperatingSystem.IsWindows() ? windowsName : ianaName);
        foreach (var time in (string[])["0 0", "30 0", "0 1", "30 1", "0 2", "15 2", "30 2", "0 3", "30 23"])
        {
            var recurrence = new Recurrence($"{time} * * *", zone.Id, MissedRuns.RunOnce);
            var run = recurrence.FindNext(Start.ToUnixTimeMilliseconds())!.Value;
            for (var day = 0; day < 365; day++)
            {
                // The timer fires 20 minutes late, which may be within the repeated hour.
                var next = recurrence.FindSuccessor(run, now: run + 1_200_000)!.Value;
                Assert.Equal(DateOf(run).AddDays(1), DateOf(next));
                run = next;
            }
        }

        DateTime DateOf(long run) => TimeZoneInfo.ConvertTime(DateTimeOffset.FromUnixTimeMilliseconds(run), zone).Date;
    }

    [Theory]
    [InlineData("30 2 * * *", "2026-03-28T23:00Z", "2026-03-29T01:00Z")]
    [InlineData("30 2 * * *", "2026-10-24T23:00Z", "2026-10-25T00:30Z")]
    [InlineData("30 2 * * *", "2026-10-25T01:10Z", "2026-10-26T01:30Z")]
    [InlineData("*/30 * * * *", "2026-10-25T00:30Z", "2026-10-25T01:00Z")]
    [InlineData("0 0 13 * 5", "2026-01-01T00:00Z", "2026-02-12T23:00Z")]
    public void Next_run_in_Berlin_is_the_documented_one(string cron, string after, string next)
    {
        var zone = OperatingSystem.IsWindows() ? "W. Europe Standard Time" : "Europe/Berlin";

        Assert.Equal(Parse(next), new Recurrence(cron, zone, MissedRuns.RunOnce).FindNext(Parse(after)));

        static long Parse(string time) => DateTimeOffset.Parse(time, CultureInfo.InvariantCulture).ToUnixTimeMilliseconds();
    }

    [Theory]
    [InlineData(3, 29, 60)]
    [InlineData(10, 25, 30)]
    public void Nightly_timer_in_Dublin_runs_once_when_the_clocks_change(int month, int day, int minuteInUtc)
    {
        var zone = OperatingSystem.IsWindows() ? "GMT Standard Time" : "Europe/Dublin";
        var recurrence = new Recurrence("30 1 * * *", zone, MissedRuns.RunAll);
        var midnight = new DateTimeOffset(2026, month, day, 0, 0, 0, TimeSpan.Zero);

        var run = recurrence.FindNext(midnight.AddHours(-2).ToUnixTimeMilliseconds())!.Value;

        Assert.Equal(midnight.AddMinutes(minuteInUtc).ToUnixTimeMilliseconds(), run);
        Assert.True(recurrence.FindNext(run) > midnight.AddDays(1).ToUnixTimeMilliseconds());
    }

    private static void StepClocks(PostOffice office, TimeSpan by)
    {
        office.Group.Group.Servers.ForEach(server => server.StepClock(by));
        office.Group.Advance(seconds: 3);
    }
}
