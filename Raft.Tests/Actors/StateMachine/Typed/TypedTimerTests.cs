using Raft.TestKit;
using Raft.TestKit.Groups;
using Raft.TestKit.World;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Typed;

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
    public void Timers_that_are_due_together_fire_promptly_with_their_own_revisions()
    {
        _group.Apply(new RemindMany(2000));

        _group.Advance(TimeSpan.FromSeconds(1.5));

        var rung = _group.Read(new GetRung());
        Assert.Equal(Enumerable.Range(0, 2000).Select(static number => $"{number}"), rung.Select(static one => one.Name));
        Assert.Distinct(rung.Select(static one => one.Revision));
    }

    [Fact]
    public void Skipping_a_poison_timer_drops_it()
    {
        var world = new SimulatedWorld(1, new Trace(false), new Planner().MessageTypes) { Logged = static (_, _) => { } };
        var group = new SimulatedGroup(world, new GroupPlan { Servers = 1 }, static _ => new Planner());
        Ask<RaftStatus>(new GetStatus());
        Ask<Applied>(new Apply(new Remind("later", 1.5 * Minute)));
        Ask<Applied>(new Apply(new Remind(Planner.Poison, TimeSpan.FromSeconds(1))));
        var failure = Ask<RaftStatus>(new GetStatus()).Failure!;

        Ask<EntrySkipped>(new SkipEntry(failure.Index, failure.Term));
        world.RunUntil(world.Elapsed + (2 * Minute));

        Assert.Equal("later", Assert.Single((IReadOnlyList<Rung>)Ask<ReadResult>(new Read(new GetRung())).Result!).Name);

        T Ask<T>(IRaftRequest request)
        {
            object? response = null;
            world.RunUntil(world.Elapsed + TimeSpan.FromSeconds(20));
            group.Ask(group.Servers[0], request, received => response = received);
            world.RunUntil(world.Elapsed + Minute, () => response is not null);
            return Assert.IsType<T>(response);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Timers_move_with_their_slots()
    {
        var group = new RaftTestPartitionedGroup(3, 1, static () => new Planner());
        string[] keys = ["ann", "bob", "cleo", "dan", "eve", "finn"];
        foreach (var key in keys)
        {
            var now = group.Apply(key, new Remind("delayed", 2 * Minute));
            group.Apply(key, new Remind("at a time", Time: now + Minute));
        }

        group.Split(1);
        Assert.All(keys, key => Assert.Empty(group.Read(key, new GetRung())));
        group.Advance(3 * Minute);

        Assert.All(keys, key => Assert.Equal(["at a time", "delayed"], group.Read(key, new GetRung()).Select(one => one.Name)));
    }

    [Fact]
    public void Check_fires_timers()
    {
        var check = new StateMachineCheck(static () => new Planner());

        var failure = Assert.Throws<StateMachineCheckException>(
            () => check.Run([new Remind(Planner.Poison, TimeSpan.FromSeconds(1)), new Forget("a"), new Forget("b")]));

        Assert.Contains("a poison timer", failure.Message, StringComparison.Ordinal);
    }

    private sealed class AlarmClock : StateMachine<List<Rung>>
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
            Command<Ring>((ring, context) => State.Add(new Rung(ring.Name, context.Revision, context.Timestamp)));
            Query<GetRung, IReadOnlyList<Rung>>(_ => State);
        }
    }
}
