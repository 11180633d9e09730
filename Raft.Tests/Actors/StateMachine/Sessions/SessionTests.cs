using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Sessions;

/// <summary>Tests client sessions (dissertation 6.3) end to end: request, log, state machine and response.</summary>
public sealed class SessionTests(ITestOutputHelper output) : GroupTest(output)
{
    private protected override RaftSettings SettingsOf(int number, int size) =>
        base.SettingsOf(number, size) with
        {
            Sessions = new SessionSettings { Timeout = TimeSpan.FromSeconds(60), MaxSessions = 2 },
        };

    [Fact]
    public async Task Retry_gets_the_original_result_from_the_same_leader_a_new_leader_and_after_restarts()
    {
        StartGroup(3);
        var leader = await Leader();
        var session = await Register(leader);
        var first = await Send(leader, session, 1, "a");
        await Apply(leader, "other");
        AssertSameResult(first, await Send(leader, session, 1, "a"));

        await StopAsync(leader);
        var next = await Leader();
        AssertSameResult(first, await Send(next, session, 1, "a"));
        StartServer(leader.Settings);

        foreach (var server in Servers)
        {
            await StopAsync(server);
            StartServer(server.Settings);
        }

        AssertSameResult(first, await Send(await Leader(), session, 1, "a"));
        var applied = await AwaitConvergence();
        Assert.Equal(["a", "other"], applied.Take(2));
        Assert.Single(applied, "a");
    }

    [Fact]
    public async Task Concurrent_commands_that_are_sent_twice_are_applied_once()
    {
        StartGroup(3);
        var leader = await Leader();
        var session = await Register(leader);
        var sent = Enumerable.Range(1, 200).SelectMany(number => new[] { number, number })
            .Select(
                number => (number, Inquiry: base.Send(leader, $"c{number}", Command(session, number, $"c{number}")))).ToList();
        foreach (var pair in sent.GroupBy(static one => one.number, static one => one.Inquiry))
        {
            AssertSameResult(
                Assert.IsType<Applied>(await ResponseTo(pair.First())), Assert.IsType<Applied>(await ResponseTo(pair.Last())));
        }

        Assert.Equal(201, (await AwaitConvergence()).Length);
    }

    [Fact]
    public async Task Command_in_a_closed_session_fails_with_SessionExpired_and_is_not_applied()
    {
        StartGroup(1);
        var leader = await Leader();
        var session = await Register(leader);
        Assert.IsType<SessionKeptAlive>(await Ask<object>(leader, new KeepSessionAlive(session, 1)));
        Assert.IsType<SessionClosed>(await Ask<object>(leader, new CloseSession(session)));
        var response = Assert.IsType<SessionExpired>(await Ask<object>(leader, Command(session, 1, "late")));
        Assert.Equal(session, response.SessionId);
        Assert.IsType<SessionExpired>(await Ask<object>(leader, new KeepSessionAlive(session, 1)));
        Assert.Single(await AwaitConvergence());
    }

    [Fact]
    public async Task Registration_above_the_session_limit_is_rejected()
    {
        StartGroup(1);
        var leader = await Leader();
        await Register(leader);
        await Register(leader);
        Assert.IsType<SessionLimitReached>(await Ask<object>(leader, new RegisterSession()));
    }

    [Fact]
    public async Task Session_requests_with_an_invalid_id_or_sent_to_a_follower_are_rejected()
    {
        StartGroup(3);
        var leader = await Leader();
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, Command(0, 1, "a")));
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new KeepSessionAlive(0, 1)));
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new CloseSession(-1)));
        var follower = Servers.First(server => server != leader);
        Assert.IsType<NotLeader>(await Ask<object>(follower, new RegisterSession()));
        Assert.IsType<NotLeader>(await Ask<object>(follower, new KeepSessionAlive(1, 1)));
    }

    private static Apply Command(long session, long sequence, string command) =>
        new(Bytes(command)) { Session = new CommandSession(session, sequence, 1) };

    private static void AssertSameResult(Applied first, Applied retry) =>
        Assert.Equal((first.Index, first.Term, Text(first.Result)), (retry.Index, retry.Term, Text(retry.Result)));

    private async Task<long> Register(TestServer server) =>
        Assert.IsType<SessionRegistered>(await Ask<object>(server, new RegisterSession())).SessionId;

    private async Task<Applied> Send(TestServer server, long session, long sequence, string command) =>
        Assert.IsType<Applied>(await Ask<object>(server, Command(session, sequence, command)));
}
