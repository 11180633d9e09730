using Raft.Actors.Node;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>Tests that every request gets exactly one response, within its timeout.</summary>
public sealed class RequestCompletionTests(ITestOutputHelper output) : ScenarioTest(output)
{
    private static readonly TimeSpan Long = TimeSpan.FromMinutes(10);
    private static readonly TimeSpan Short = TimeSpan.FromMilliseconds(50);

    [Fact]
    public async Task Queued_command_times_out_on_schedule_behind_one_with_a_longer_timeout()
    {
        var follower = await StartLeaderWith(new AdmissionSettings { MaxCommandsInFlight = 1 });
        var first = Send(this[1], string.Empty, new Apply(Bytes("a")));
        var longTimeout = Send(this[1], string.Empty, new Apply(Bytes("b")) { EnqueueTimeout = Long });
        var shortTimeout = Send(this[1], string.Empty, new Apply(Bytes("c")) { EnqueueTimeout = Short });
        Assert.IsType<EnqueueTimedOut>(await ResponseTo(shortTimeout));

        Accept(follower, await Next<AppendEntries>(follower, static append => append.Entries is [{ Index: 3 }]));
        Assert.IsType<Applied>(await ResponseTo(first));
        Accept(follower, await Next<AppendEntries>(follower, static append => append.Entries is [{ Index: 4 }]));
        Assert.IsType<Applied>(await ResponseTo(longTimeout));
    }

    [Fact]
    public async Task Queued_command_is_admitted_when_a_larger_one_ahead_of_it_times_out()
    {
        await StartLeaderWith(new AdmissionSettings { MaxBytesInFlight = 1000, MaxCommandBytes = 1000 });
        Send(this[1], string.Empty, new Apply(new byte[600]));
        var large = Send(this[1], string.Empty, new Apply(new byte[900]) { EnqueueTimeout = Short });
        Send(this[1], string.Empty, new Apply(new byte[10]) { EnqueueTimeout = Long });
        Assert.IsType<EnqueueTimedOut>(await ResponseTo(large));
        await Eventually(async () => Assert.Equal(4, (await StatusOf(this[1])).LastLogIndex));
    }

    [Fact]
    public async Task Command_that_makes_the_state_machine_throw_gets_exactly_one_response()
    {
        StartGroup(1);
        var leader = await Leader();
        var selection = Sys.ActorSelection(leader.Supervisor.Path / RaftSupervisor.NodeName);
        var node = (await AskActor<ActorIdentity>(selection, new Identify(null))).Subject;
        var client = CreateTestProbe();
        client.Watch(node);
        leader.Supervisor.Tell(new Apply(Bytes("throw")), client);

        var failure = await client.ExpectMsgAsync<StateMachineFailed>();
        Assert.Equal((RaftOutcome.Unknown, 3L), (failure.Outcome, failure.Index));
        await client.ExpectMsgAsync<Terminated>();
    }

    /// <summary>
    /// Elects n1 with the vote of a test probe that acts as n2, which then acknowledges the leader's first entry.
    /// </summary>
    private async Task<Probe> StartLeaderWith(AdmissionSettings admission)
    {
        var follower = ProbeAs(2);
        await StartWithLog(WithoutStepDown(SettingsOf(1, 2)) with { Admission = admission }, term: 1, ConfigurationOf(2), 1);
        Accept(follower, await Elect(follower));
        await Eventually(async () => Assert.Equal(2, (await StatusOf(this[1])).CommitIndex));
        return follower;
    }
}
