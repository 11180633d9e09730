using Raft.TestKit;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Tables;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Timers;

public sealed class TypedTimerTests
{
    private static readonly TimeSpan Minute = TimeSpan.FromMinutes(1);

    private readonly RaftTestGroup _group = new(3, static () => new Planner());

    private IEnumerable<string> Rung => _group.Read(new GetRung()).Select(static rung => rung.Name);

    [Fact]
    public void Timers_fire_once_in_due_order_unless_cancelled_or_replaced()
    {
        _group.Apply(new Remind("replaced", TimeSpan.FromSeconds(1)));
        _group.Apply(new Remind("replaced", TimeSpan.FromSeconds(30)));
        _group.Apply(new Remind("cancelled", TimeSpan.FromSeconds(2)));
        var now = _group.Apply(new Remind("delayed", TimeSpan.FromSeconds(10)));
        _group.Apply(new Remind("at a time", Time: now.AddSeconds(20)));
        _group.Apply(new Remind("never", TimeSpan.MaxValue));
        _group.Apply(new Remind("nor this", Time: DateTimeOffset.MaxValue));
        Assert.True(_group.Apply(new Forget("cancelled")));

        _group.Advance(TimeSpan.FromSeconds(9));
        Assert.Empty(Rung);
        _group.Advance(Minute);

        Assert.Equal(["delayed", "at a time", "replaced"], Rung);
        Assert.False(_group.Apply(new Forget("delayed")));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Time_without_a_leader_counts_for_a_wall_clock_timer_but_not_for_a_delay()
    {
        var now = _group.Apply(new Remind("delayed", 10 * Minute));
        _group.Apply(new Remind("at a time", Time: now + (10 * Minute)));
        _group.WaitForAgreement();
        _group.Servers.ToList().ForEach(_group.TakeSnapshot);
        _group.Servers.ToList().ForEach(_group.Kill);
        _group.Advance(60 * Minute);

        _group.Servers.ToList().ForEach(_group.Start);
        _group.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(["at a time"], Rung);
        _group.Advance(10 * Minute);
        Assert.Equal(["at a time", "delayed"], Rung);
    }

    [Theory]
    [InlineData(DateTimeKind.Unspecified)]
    [InlineData(DateTimeKind.Utc)]
    [InlineData(DateTimeKind.Local)]
    public void Timer_at_a_DateTime_of_any_kind_fires_at_that_instant(DateTimeKind kind)
    {
        var group = new RaftTestGroup(1, () => new AlarmClock(kind));
        var due = group.Apply(new Remind("due", Minute));

        group.Advance(2 * Minute);

        Assert.InRange((Assert.Single(group.Read(new GetRung())).Timestamp - due).TotalSeconds, 0, 1);
    }

    [Fact]
    public void Timer_fires_while_commands_arrive_without_a_pause()
    {
        var end = _group.Time + TimeSpan.FromMilliseconds(400);
        var now = _group.Apply(new Remind("due", TimeSpan.FromMilliseconds(100)));
        while (_group.Time < end)
        {
            _group.Apply(new Forget("other"));
        }

        Assert.InRange((Assert.Single(_group.Read(new GetRung())).Timestamp - now).TotalMilliseconds, 100, 115);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Timers_that_are_due_together_fire_promptly_with_their_own_numbers()
    {
        _group.Apply(new RemindMany(2000));

        _group.Advance(TimeSpan.FromSeconds(1.5));

        var rung = _group.Read(new GetRung());
        Assert.Equal(Enumerable.Range(0, 2000).Select(static number => $"{number}"), rung.Select(static one => one.Name));
        Assert.Distinct(rung.Select(static one => one.Number));
    }

    [Fact]
    public void Failing_timer_delays_no_other_and_commits_once_when_it_can()
    {
        var group = new ScriptedGroup(1, static () => new Depot());
        var failing = Scripts.Command<Depot>(static (depot, _) => $"{depot.Data.Total += 10} {depot.Data.Notes["needed"]}");
        group.Do((Depot _, CommandContext context) =>
        {
            context.Schedule("failing", TimeSpan.FromSeconds(1), failing);
            context.Schedule("later", TimeSpan.FromSeconds(2), Scripts.Command<Depot>(static (all, _) => $"{all.Data.Total++}"));
        });

        group.Advance(seconds: 10);

        Assert.Equal(1, group.Get(static (Depot depot) => depot.Data.Total));
        Assert.Equal("failing", group.Metrics.Effects!.FailedTimer?.Name);
        Assert.Contains("KeyNotFoundException", group.Metrics.Effects.FailedTimer!.LastError);
        group.Do(static (Depot depot) => depot.Data.Notes["needed"] = "there");
        group.Advance(seconds: 30);

        Assert.Equal(11, group.Get(static (Depot depot) => depot.Data.Total));
        Assert.Null(group.Metrics.Effects.FailedTimer);
    }

    [Fact]
    public void Timer_outlasts_a_release_without_its_handler()
    {
        var group = new ScriptedGroup(1, static () => new Planner());
        group.Ask(new Apply(new Remind("nightly", TimeSpan.FromSeconds(1))));
        group.Deploy(static () => new Scripted<Agenda>());
        group.Advance(seconds: 10);

        group.Deploy(static () => new Planner());
        group.Advance(seconds: 30);

        Assert.Single((IReadOnlyList<Rung>)Assert.IsType<ReadResult>(group.Ask(new Read(new GetRung()))).Result!);
    }

    private sealed class AlarmClock : TypedStateMachine<Table<string, Rung>>
    {
        public AlarmClock(DateTimeKind kind)
        {
            Command<Remind, DateTimeOffset>((remind, context) =>
            {
                var due = context.Timestamp + remind.Delay!.Value;
                var time = kind == DateTimeKind.Local ? due.LocalDateTime : DateTime.SpecifyKind(due.UtcDateTime, kind);
                context.Schedule(remind.Name, time, new Ring(remind.Name));
                return due;
            });
            Command<Ring>((ring, context) => State.Add(ring.Name, new Rung(ring.Name, 0, context.Timestamp)));
            Query<GetRung, IReadOnlyList<Rung>>(_ => [.. State.Values]);
        }
    }
}
