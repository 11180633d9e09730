using System.Collections.Concurrent;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Proposing;

/// <summary>Tests how many entries an idle leader appends to record log time.</summary>
public sealed class IdleLogTimeTests(ITestOutputHelper output) : GroupTest(output)
{
    [Theory]
    [InlineData(86_400, 250, 2)]
    [InlineData(3000, 100, 3)]
    [InlineData(100, 21, 10)]
    public async Task Barriers_become_rarer_the_further_the_next_expiry_is(int secondsLeft, int idleSeconds, int expected)
    {
        StartGroup(1);
        var leader = await Leader();
        var put = KeyValueCommand.Put("a"u8.ToArray(), default) with { TimeToLive = secondsLeft * 1000L };
        var applied = await Ask<Applied>(leader, new Apply(KeyValueCommandCodec.Encode(put)));

        for (var second = 0; second < idleSeconds; second++)
        {
            await ElapseTime(TimeSpan.FromSeconds(1));
        }

        Assert.InRange((await StatusOf(leader)).LastLogIndex - applied.Index, expected - 1, expected);
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new KeyValueStateMachine();
}
