using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests servers that crash and restart under load at arbitrary moments. Every acknowledged command must be applied exactly
/// once, in the same order everywhere.
/// </summary>
public sealed class CrashTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Killing_each_server_in_turn_under_load_loses_no_acknowledged_command()
    {
        StartGroup(3);
        await Leader();
        var load = StartLoad();
        for (var round = 0; round < 9; round++)
        {
            var server = this[(round % 3) + 1];
            await WaitForProgress(load);
            await StopAsync(server);
            await WaitForProgress(load);
            StartServer(server.Settings);
        }

        await AssertResponsesMatchState(await load.StopAsync());
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Killing_the_leader_repeatedly_under_load_loses_no_acknowledged_command()
    {
        StartGroup(5);
        var load = StartLoad();
        for (var round = 0; round < 4; round++)
        {
            var leader = await Leader();
            await WaitForProgress(load);
            await StopAsync(leader);
            await WaitForProgress(load);
            StartServer(leader.Settings);
        }

        await AssertResponsesMatchState(await load.StopAsync());
    }

    [Fact]
    public async Task Killing_all_servers_at_once_under_load_loses_no_acknowledged_command()
    {
        StartGroup(3);
        var load = StartLoad();
        for (var round = 0; round < 3; round++)
        {
            await WaitForProgress(load);
            var all = Servers;
            await Task.WhenAll(all.Select(KillAndRestart));
        }

        await AssertResponsesMatchState(await load.StopAsync());

        Task KillAndRestart(TestServer server)
        {
            Sys.Stop(server.Supervisor);
            return Restart(server);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Failing_each_journal_in_turn_under_load_loses_no_acknowledged_command()
    {
        StartGroup(3);
        await Leader();
        var load = StartLoad();
        var faults = new[] { JournalFault.Fail, JournalFault.FailAfterWrite, JournalFault.Reject, JournalFault.Hang };
        for (var round = 0; round < 8; round++)
        {
            var journal = this[(round % 3) + 1].Journal;
            await WaitForProgress(load);
            journal.Break(faults[round % faults.Length]);
            await WaitForProgress(load);
            journal.Heal();
        }

        var requests = await load.StopAsync();
        await AssertResponsesMatchState(requests);
        Assert.DoesNotContain(requests, static request => request.Responses.Length != 1);
    }

    private async Task Restart(TestServer server)
    {
        await AwaitActorTerminated(server.Supervisor);
        server.SetTerminated();
        StartServer(server.Settings);
    }

    /// <summary>Waits until 50 more commands have been acknowledged, by any leader.</summary>
    private Task WaitForProgress(TestLoad load)
    {
        var before = load.Acknowledged;
        return Eventually(() =>
        {
            Assert.True(load.Acknowledged >= before + 50, "no progress");
            return Task.CompletedTask;
        });
    }
}
