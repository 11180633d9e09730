using Raft.Actors.Node;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Groups;

/// <summary>Tests a server whose essential actors were stopped by other code in its process.</summary>
public sealed class EndedActorsTests(ITestOutputHelper output) : GroupTest(output)
{
    /// <summary>
    /// A write sent to a stopped journal actor neither completes nor fails, so the node would wait forever.
    /// </summary>
    [Fact]
    public async Task A_server_whose_journal_was_stopped_says_that_only_a_restart_of_the_process_helps()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await EveryoneApplied("a");
        Sys.Stop(Akka.Persistence.Persistence.Instance.Apply(Sys).JournalFor(leader.Settings.Journal.Plugin));
        await Eventually(async () =>
        {
            var answer = Assert.IsType<Unavailable>(await Ask<object>(leader, new GetStatus()));
            Assert.True(answer.OnlyRestartHelps);
            Assert.Contains("only a process restart", answer.Reason, StringComparison.Ordinal);
        });
        var others = Servers.Where(server => server != leader).ToArray();
        await Apply(await LeaderAmong(others), "b");
        Assert.IsType<Unavailable>(await Ask<object>(leader, new Apply(Bytes("c"))));
        Assert.IsType<ShutdownComplete>(await Ask<object>(leader, new Shutdown()));
    }

    [Fact]
    public async Task A_server_whose_state_machine_was_stopped_makes_another()
    {
        StartGroup(1);
        var server = await Leader();
        await Apply(server, "a");
        Sys.ActorSelection(server.Supervisor.Path / RaftSupervisor.NodeName / "state-machine").Tell(PoisonPill.Instance);
        await Eventually(async () => Assert.IsType<Applied>(await Ask<object>(server, new Apply(Bytes("b")))));
        Assert.Equal(["a", "b"], server.Applied.Distinct());
    }
}
