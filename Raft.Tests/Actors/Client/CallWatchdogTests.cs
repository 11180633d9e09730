using Microsoft.Extensions.Time.Testing;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Client;

public sealed class CallWatchdogTests
{
    private static readonly Read Query = new("query");

    private readonly FakeTimeProvider _time = new();
    private readonly CallWatchdog _watchdog;

    public CallWatchdogTests() => _watchdog = new CallWatchdog(_time);

    [Theory]
    [InlineData(1, 20)]
    [InlineData(2, 3600)]
    [InlineData(3, 100 * 24 * 3600)]
    public void Call_fails_exactly_when_its_grace_period_ends_unless_it_was_removed(int seed, int maxSeconds)
    {
        var random = new Random(seed);
        var pending = new List<(LinkedListNode<WatchedCall> Call, ResponseTask Caller, DateTimeOffset Deadline)>();
        var removed = new List<ResponseTask>();
        for (var step = 0; step < 1000; step++)
        {
            var caller = CreateCaller();
            var timeout = TimeSpan.FromSeconds(random.Next(maxSeconds));
            var deadline = _time.GetUtcNow() + timeout + CallWatchdog.GracePeriod;
            pending.Add((_watchdog.TryAdd(Query, caller, timeout)!, caller, deadline));
            _time.Advance(TimeSpan.FromSeconds(random.Next(maxSeconds / 10)));
            Assert.All(pending, one => Assert.Equal(one.Deadline <= _time.GetUtcNow(), one.Caller.Response.IsCompleted));

            foreach (var ended in pending.FindAll(one => one.Caller.Response.IsCompleted || random.Next(20) == 0))
            {
                _watchdog.Remove(ended.Call);
                pending.Remove(ended);
                if (!ended.Caller.Response.IsCompleted)
                {
                    removed.Add(ended.Caller);
                }
            }
        }

        Assert.InRange(removed.Count, 100, 900);
        Assert.DoesNotContain(removed, static caller => caller.Response.IsCompleted);
    }

    [Fact]
    public async Task Stop_of_the_actor_fails_a_command_with_an_unknown_outcome_and_refuses_later_calls()
    {
        var reader = CreateCaller();
        var writer = CreateCaller();
        _watchdog.TryAdd(Query, reader, TimeSpan.FromHours(1));
        _watchdog.TryAdd(new Apply("command"), writer, TimeSpan.FromHours(1));

        _watchdog.OnActorStopped();

        Assert.Equal(new ClientStopped(RaftOutcome.NotDone), await reader.Response);
        Assert.Equal(new ClientStopped(RaftOutcome.Unknown), await writer.Response);
        Assert.Null(_watchdog.TryAdd(Query, CreateCaller(), TimeSpan.Zero));
    }

    private static ResponseTask CreateCaller() => new(ActorRefs.Nobody, static _ => true, new ClientEnvironment());
}
