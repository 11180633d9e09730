using Raft.Actors.Node;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>Tests a server whose essential actors were stopped by other code in its process.</summary>
public sealed class StoppedActorsTests(ITestOutputHelper output) : GroupTest(output)
{
    /// <summary>
    /// A write sent to a stopped journal actor neither completes nor fails, so the node would wait forever.
    /// </summary>
    [Fact]
    public async Task Server_whose_journal_actor_was_stopped_reports_that_the_process_must_restart()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "a");
        await AwaitAllApplied("a");
        Sys.Stop(Akka.Persistence.Persistence.Instance.Apply(Sys).JournalFor(leader.Settings.Journal.Plugin));
        await Eventually(async () =>
        {
            var response = Assert.IsType<Unavailable>(await Ask<object>(leader, new GetStatus()));
            Assert.True(response.OnlyRestartHelps);
            Assert.Contains("only a process restart", response.Reason, StringComparison.Ordinal);
        });
        var others = Servers.Where(server => server != leader).ToArray();
        await Apply(await LeaderAmong(others), "b");
        Assert.IsType<Unavailable>(await Ask<object>(leader, new Apply(Bytes("c"))));
        Assert.IsType<ShutdownComplete>(await Ask<object>(leader, new Shutdown()));
    }

    [Fact]
    public async Task Server_whose_state_machine_actor_was_stopped_creates_a_new_one()
    {
        StartGroup(1);
        var server = await Leader();
        await Apply(server, "a");
        Sys.ActorSelection(server.Supervisor.Path / RaftSupervisor.NodeName / "state-machine").Tell(PoisonPill.Instance);
        await Eventually(async () => Assert.IsType<Applied>(await Ask<object>(server, new Apply(Bytes("b")))));
        Assert.Equal(["a", "b"], server.Applied.Distinct());
    }
}
