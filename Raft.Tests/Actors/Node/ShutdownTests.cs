using Akka.Event;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>Tests graceful shutdown, and that the journal can be reopened afterwards.</summary>
public sealed class ShutdownTests(ITestOutputHelper output) : GroupTest(output)
{
    [Fact]
    public async Task Leader_that_shuts_down_helps_its_successor_to_commit()
    {
        StartGroup(3);
        var leader = await Leader();
        var others = Servers.RemoveAll(server => server.Id == leader.Id);
        Network.Isolate(others[1].Id);
        var last = await Apply(leader, "before");

        await Ask<ShutdownComplete>(leader, new Shutdown());

        Assert.Equal(last.Index + 1, (await StatusOf(others[0])).CommitIndex);
    }

    [Fact]
    public async Task Leader_that_stops_together_with_its_followers_does_not_warn()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        Network.Isolate(leader.Id);
        await ElapseTime(leader.Settings.LeaderLeaseTimeout / 2);

        await ExpectLogLines<Info>(1, "no response from a quorum", () => Ask<ShutdownComplete>(leader, new Shutdown()));
    }

    [Fact]
    public async Task Shutdown_fails_pending_requests_then_responds_and_then_stops_the_supervisor()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        Network.Drop(static message => message is AppendEntries { Entries.IsEmpty: false });
        var uncommitted = Send(leader, "uncommitted");
        await Eventually(async () => Assert.Equal(1, (await StatusOf(leader)).InFlight));

        var first = Send(leader, "shutdown", new Shutdown());
        var second = Send(leader, "shutdown", new Shutdown());
        Assert.IsType<ShutdownComplete>(await ResponseTo(first));
        Assert.IsType<ShutdownComplete>(await ResponseTo(second));
        Assert.Equal(RaftOutcome.Unknown, Assert.IsType<ShuttingDown>(Assert.Single(uncommitted.Responses)).Outcome);
        await AwaitServerTerminated(leader);

        Network.Heal();
        StartServer(leader.Settings);
        await AssertResponsesMatchState([uncommitted]);
        Assert.Equal("before", Servers[0].Applied[0]);
    }

    [Fact]
    public async Task System_shutdown_does_not_wait_for_a_server_that_has_stopped()
    {
        StartGroup(1);
        var server = await Leader();
        await Ask<ShutdownComplete>(server, new Shutdown());
        await AwaitServerTerminated(server);

        Assert.Null(await Record.ExceptionAsync(() => RaftExtension.ShutDownAsync(server.Supervisor, server.Settings)));
    }

    [Fact]
    public async Task Node_that_is_shutting_down_rejects_new_requests()
    {
        StartGroup(3);
        var leader = await Leader();
        leader.Journal.Break(JournalFault.Hang);
        var last = Send(leader, "last");
        var shutdown = Send(leader, "shutdown", new Shutdown());
        var late = Send(leader, "late");
        Assert.Equal(RaftOutcome.NotDone, Assert.IsType<ShuttingDown>(await ResponseTo(late)).Outcome);
        await ElapseTime(leader.Settings.Journal.StallTimeout / 10);
        Assert.Empty(shutdown.Responses);
        leader.Journal.Heal();
        Assert.IsType<ShutdownComplete>(await ResponseTo(shutdown));
        await AwaitServerTerminated(leader);
        StartServer(leader.Settings);
        await AssertResponsesMatchState([last, late]);
    }

    [Fact]
    public async Task Hung_journal_does_not_block_shutdown_indefinitely()
    {
        StartGroup(1);
        var leader = await Leader();
        leader.Journal.Break(JournalFault.Hang);
        var pending = Send(leader, "pending");
        Assert.IsType<ShutdownComplete>(await Ask<object>(leader, new Shutdown()));
        Assert.Equal(RaftOutcome.Unknown, Assert.IsType<ShuttingDown>(Assert.Single(pending.Responses)).Outcome);
        await AwaitServerTerminated(leader);
        leader.Journal.Heal();
        StartServer(leader.Settings);
        await AssertResponsesMatchState([pending]);
    }

    [Fact]
    public async Task Node_that_is_down_or_recovering_still_shuts_down()
    {
        StartGroup(1);
        var server = await Leader();
        server.Journal.OnRead = static _ => throw new IOException("the test's disk cannot be read");
        server.Journal.Break(JournalFault.Fail);
        await ResponseTo(Send(server, "x"));
        await Eventually(async () => Assert.Contains(
            "cannot be read", Assert.IsType<Unavailable>(await Ask<object>(server, new GetStatus())).Reason,
            StringComparison.Ordinal));
        Assert.IsType<ShutdownComplete>(await Ask<object>(server, new Shutdown()));
        await AwaitServerTerminated(server);
    }
}
