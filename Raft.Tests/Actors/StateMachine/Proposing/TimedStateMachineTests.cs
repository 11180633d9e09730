using Raft.Locks;
using Raft.Locks.Messages;
using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Proposing;

/// <summary>Tests that state machine timers fire on time on every server, without any client traffic.</summary>
public sealed class TimedStateMachineTests
{
    [Fact]
    public void Timed_command_is_applied_when_due_even_after_a_leader_change()
    {
        var group = new RaftTestGroup(3, static () => new Alarm());
        Assert.Equal("set", group.Apply("10000"));
        group.Advance(TimeSpan.FromSeconds(9));
        Assert.Equal(0L, group.Read("rung"));
        group.Advance(TimeSpan.FromSeconds(2));
        Assert.Equal(1L, group.Read("rung"));

        group.Apply("5000");
        var first = group.Leader;
        group.Kill(first);
        group.Advance(TimeSpan.FromSeconds(30));
        Assert.Equal(2L, group.Read("rung"));
        Assert.All(group.Servers.Where(server => server != first), server => Assert.Equal(2L, group.ReadFrom(server, "rung")));
    }

    [Fact]
    public void Timer_in_an_idle_group_never_fires_early_and_has_a_bounded_delay_per_leader_change()
    {
        var group = new RaftTestGroup(3, static () => new Alarm());
        var sentAt = group.Time;
        group.Apply("60000");
        for (var restart = 0; restart < 4; restart++)
        {
            group.Advance(TimeSpan.FromSeconds(10));
            group.Restart(group.Leader);
        }

        group.Advance(sentAt + TimeSpan.FromSeconds(59) - group.Time);
        Assert.Equal(0L, group.Read("rung"));

        // Each leader restart may delay the timer by raft.log-time-interval plus one election.
        group.Advance(4 * TimeSpan.FromSeconds(2 + 3));
        Assert.Equal(1L, group.Read("rung"));
    }

    [Fact]
    public void Lock_of_a_dead_holder_is_released_when_its_time_to_live_expires()
    {
        var group = new RaftTestGroup(3, static () => new Coordinator());
        group.Apply(CoordinationJson.Write(new Enter("dead", 5_000)));
        group.Apply(CoordinationJson.Write(new Acquire("file", "dead", 1)));
        Assert.Single(Holders());
        group.Advance(TimeSpan.FromSeconds(6));
        Assert.Empty(Holders());

        IReadOnlyList<Holder> Holders()
        {
            var response = group.Read((ReadOnlyMemory<byte>)CoordinationJson.Write(new Inspect("file")));
            return CoordinationJson.ReadResource(response is byte[] bytes ? bytes : ((ReadOnlyMemory<byte>)response!).Span)
                .Holders;
        }
    }

    [Fact]
    public void Timed_command_arrives_as_an_object()
    {
        var group = new RaftTestGroup(1, static () => new Bell(isSilenced: true), typeof(Chime));
        group.Apply("start");

        group.Advance(TimeSpan.FromSeconds(5));

        Assert.Equal(1, group.Read("chimes"));
    }

    [Fact]
    public void Timed_command_that_never_takes_effect_is_repeated_only_once_per_second()
    {
        var group = new RaftTestGroup(1, static () => new Bell(isSilenced: false), typeof(Chime));
        group.Apply("start");

        group.Advance(TimeSpan.FromSeconds(10));

        Assert.InRange((int)group.Read("chimes")!, 5, 12);
    }

    private sealed class Chime;

    /// <summary>Counts its timed commands. Unless it is silenced by the first, the same one stays due.</summary>
    private sealed class Bell(bool isSilenced) : IStateMachine, ITimedStateMachine
    {
        private (bool IsStarted, int Chimes) _state;

        public TimedCommand? Next => _state.IsStarted && !(isSilenced && _state.Chimes > 0) ? new(0, new Chime()) : null;

        public object? Apply(in Command command)
        {
            _state = (true, _state.Chimes + (command.Value is Chime ? 1 : 0));
            return null;
        }

        public object? Query(object query) => _state.Chimes;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_state);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<(bool, int)>(state => _state = state);
    }

    /// <summary>Rings once, after the number of milliseconds given in the last command.</summary>
    private sealed class Alarm : IStateMachine, ITimedStateMachine
    {
        private long _rung;
        private long? _at;

        public TimedCommand? Next => _at is { } at ? new TimedCommand(at, "ring"u8.ToArray()) : null;

        public object? Apply(in Command command)
        {
            if (command.Value is string wait)
            {
                _at = command.LogTime + long.Parse(wait);
                return "set";
            }

            if (_at <= command.LogTime)
            {
                (_at, _rung) = (null, _rung + 1);
            }

            return null;
        }

        public object? Query(object query) => _rung;

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(new[] { _rung, _at ?? 0 });

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<long[]>(
            state => (_rung, _at) = (state[0], state[1] == 0 ? null : state[1]));
    }
}
