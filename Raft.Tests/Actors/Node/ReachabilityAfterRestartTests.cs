using System.Collections.Concurrent;
using Akka.Configuration;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests that a node that restarts within its process is still reachable by its peers over real Akka.Remote.
/// </summary>
public sealed class ReachabilityAfterRestartTests(ITestOutputHelper output)
    : Akka.TestKit.Xunit2.TestKit(Config.Empty, "watcher", output)
{
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Node_that_restarts_after_a_journal_failure_resumes_following()
    {
        var systems = Enumerable.Range(1, 3).Select(static number => ActorSystem.Create("raft", $$"""
            akka {
              loglevel = OFF
              stdout-loglevel = OFF
              actor.provider = remote
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 }
            }
            {{FaultyJournal.Control.PluginConfig($"n{number}")}}
            {{TestSnapshotStore.Control.PluginConfig($"n{number}")}}
            """)).ToArray();
        try
        {
            var configuration = new Configuration([.. systems.Select(static (system, index) =>
                new Server(new ServerId($"n{index + 1}"), ((ExtendedActorSystem)system).Provider.DefaultAddress.ToString()))]);
            var rafts = systems.Select((system, index) => RaftExtension.Get(system).Start(
                new RaftSettings
                {
                    Group = "test",
                    ServerId = new ServerId($"n{index + 1}"),
                    InitialConfiguration = configuration,
                    Journal = new JournalSettings { Plugin = $"test-journal.n{index + 1}" },
                    Snapshots = new SnapshotSettings { Plugin = $"test-snapshots.n{index + 1}" },
                },
                static () => new RecordingStateMachine(new ConcurrentQueue<string>()))).ToArray();
            var victim = 0;
            await AwaitAssertAsync(
                async () =>
                {
                    var views = await Task.WhenAll(rafts.Select(StatusOf));
                    Assert.False(Assert.Single(views.Select(static view => view.LeaderId).Distinct()).IsNone);
                    victim = Array.FindIndex(views, static view => view.Role == RaftRole.Follower);
                },
                Timeout);

            // Akka.Remote caches resolved actor paths per thread. Send enough traffic that every thread caches a reference to
            // the node's current incarnation.
            var leader = rafts[
                Array.FindIndex(await Task.WhenAll(rafts.Select(StatusOf)), static view => view.Role == RaftRole.Leader)];
            for (var i = 0; i < 500; i++)
            {
                await leader.Ask<object>(new Apply(new byte[] { 1 }), Timeout);
            }

            var journal = FaultyJournal.Control.Of(systems[victim], $"n{victim + 1}");
            journal.Break(JournalFault.Fail);
            await AwaitAssertAsync(
                async () =>
                {
                    Array.ForEach(rafts, static raft => raft.Tell(new Apply(new byte[] { 1 })));
                    Assert.IsType<Unavailable>(await rafts[victim].Ask<object>(new GetStatus(), Timeout));
                },
                Timeout);
            journal.Heal();

            await AwaitAssertAsync(
                async () =>
                {
                    var views = await Task.WhenAll(rafts.Select(StatusOf));
                    Assert.False(views[victim].LeaderId.IsNone);
                    Assert.Equal(views.Max(static view => view.CommitIndex), views[victim].CommitIndex);
                },
                Timeout);
        }
        finally
        {
            await Task.WhenAll(systems.Select(static system => system.Terminate()));
        }
    }

    private static async Task<RaftStatus> StatusOf(IActorRef raft) =>
        Assert.IsType<RaftStatus>(await raft.Ask<object>(new GetStatus(), Timeout));
}
