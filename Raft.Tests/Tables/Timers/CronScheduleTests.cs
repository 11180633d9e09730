using Raft.Tables.Timers;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Tables.Timers;

/// <summary>Compares schedules with a model that reads a zone's clock every quarter of an hour.</summary>
public sealed class CronScheduleTests
{
    private static readonly DateTimeOffset Start = new(2026, 1, 1, 0, 0, 0, TimeSpan.Zero);
    private static readonly TimeSpan Step = TimeSpan.FromMinutes(15);

    private static readonly Rule[] Rules =
    [
        new("@hourly", IsInterval: true, static time => time.Minute == 0),
        new("30 * * * *", IsInterval: true, static time => time.Minute == 30),
        new("0 */15 1 * * *", IsInterval: true, static time => time.Hour == 1),
        new("45 0-3 * * *", IsInterval: true, static time => time is { Hour: <= 3, Minute: 45 }),
        new("0,30 1,2 * * *", IsInterval: false, static time => time is { Hour: 1 or 2, Minute: 0 or 30 }),
        new("@daily", IsInterval: false, static time => time is { Hour: 0, Minute: 0 }),
        .. from hour in (int[])[22, 23, 0, 1, 2, 3, 4]
           from minute in (int[])[0, 30]
           select new Rule($"{minute} {hour} * * *", IsInterval: false, time => time.Hour == hour && time.Minute == minute),
    ];

    /// <summary>Ireland's saving is negative in some builds of tzdata, and positive in others.</summary>
    [Theory]
    [InlineData(-60)]
    [InlineData(30)]
    [InlineData(120)]
    public void Runs_match_the_model_for_any_saving(int minutes)
    {
        var begin = TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(2), 10, 5, DayOfWeek.Sunday);
        var end = TimeZoneInfo.TransitionTime.CreateFloatingDateRule(DateTime.MinValue.AddHours(1), 3, 5, DayOfWeek.Sunday);
        var saving = TimeZoneInfo.AdjustmentRule.CreateAdjustmentRule(
            DateTime.MinValue, DateTime.MaxValue.Date, TimeSpan.FromMinutes(minutes), begin, end);
        var zone = TimeZoneInfo.CreateCustomTimeZone("test", TimeSpan.FromHours(1), "test", "summer", "winter", [saving]);

        Assert.Equal(6, CheckTransitions(zone));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Runs_match_the_model_around_each_transition_of_three_years_in_all_zones()
    {
        var zones = TimeZoneInfo.GetSystemTimeZones();

        var transitions = zones.Sum(CheckTransitions);

        Assert.True(transitions > 100, $"{zones.Count} zones have only {transitions} transitions; install tzdata");
    }

    private static int CheckTransitions(TimeZoneInfo zone)
    {
        var days = Enumerable.Range(0, 1096).Select(static day => Start.AddDays(day))
            .Where(day => zone.GetUtcOffset(day) != zone.GetUtcOffset(day.AddDays(1)))
            .ToList();
        days.ForEach(day => CheckDay(zone, day));
        return days.Count;
    }

    private static void CheckDay(TimeZoneInfo zone, DateTimeOffset day)
    {
        var readings = Enumerable.Range(-96, 4 * 96).Select(step => TimeZoneInfo.ConvertTime(day + (step * Step), zone)).ToList();
        var change = readings.FindIndex(reading => reading.Offset != readings[0].Offset);

        // A timer may be scheduled at any moment, and a late run asks for its successor at any moment.
        var moments = readings[(change - 9)..(change + 9)].Append(readings[change].AddMilliseconds(-1)).Append(readings[0]);
        foreach (var rule in Rules)
        {
            var schedule = new CronSchedule(rule.Cron, zone);
            var runs = ListRuns(rule, readings).ToList();
            foreach (var after in moments.Concat(runs.SkipLast(1)))
            {
                var expected = runs.Find(run => run > after);
                var actual = schedule.FindNext(after);
                if (actual != expected)
                {
                    Assert.Fail($"'{rule.Cron}' in {zone.Id} after {after:O}: expected {expected:O}, but got {actual:O}");
                }
            }
        }
    }

    private static IEnumerable<DateTimeOffset> ListRuns(Rule rule, List<DateTimeOffset> readings)
    {
        var highest = readings[0].DateTime;
        foreach (var reading in readings.Skip(1))
        {
            var isDue = rule.IsInterval && rule.Matches(reading.DateTime);
            while (highest < reading.DateTime)
            {
                highest += Step;
                isDue |= rule.Matches(highest);
            }

            if (isDue)
            {
                yield return reading;
            }
        }
    }

    private sealed record Rule(string Cron, bool IsInterval, Func<DateTime, bool> Matches);
}
