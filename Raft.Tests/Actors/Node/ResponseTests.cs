using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests that every request receives exactly one accurate response, whatever happens to the node while thousands are in
/// flight.
/// </summary>
public sealed class ResponseTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private const int RequestCount = 3000;

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Admission = new AdmissionSettings { MaxCommandsInFlight = 500, MaxCommandsWaiting = 500 },

        // A server whose every write is reported as failed campaigns in each incarnation, and spoils the others' elections. Its
        // backoff must grow until they get a turn, which it does only if the maximum outlasts an election timeout.
        RestartMaxBackoff = TimeSpan.FromSeconds(5),
    };

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Every_request_gets_one_response_when_leadership_is_lost()
    {
        StartGroup(3);
        var leader = await Leader();
        var requests = await FloodWith(leader, () => Network.Isolate(leader.Id));
        await LeaderAmong([.. Servers.Where(server => server != leader)]);
        Network.Heal();
        await AssertOneAccurateResponseEach(requests);
        Assert.Contains(requests, static request => request.Response.Result is LeadershipLost);
    }

    [Theory]
    [InlineData(JournalFault.Fail)]
    [InlineData(JournalFault.FailAfterWrite)]
    [InlineData(JournalFault.Reject)]
    [InlineData(JournalFault.Hang)]
    [Trait("Category", LongTest.Category)]
    public async Task Every_request_gets_one_response_when_the_leaders_journal_fails(JournalFault fault)
    {
        StartGroup(3);
        var leader = await Leader();
        var requests = await FloodWith(leader, () => leader.Journal.Break(fault));
        await LeaderAmong([.. Servers.Where(server => server != leader)]);
        leader.Journal.Heal();
        await AssertOneAccurateResponseEach(requests);
    }

    [Fact]
    public async Task Every_request_gets_one_response_when_the_state_machine_throws()
    {
        StartGroup(1);
        var leader = await Leader();
        var term = (await StatusOf(leader)).Term;
        TrackedRequest? poison = null;
        var flood = await FloodWith(
            leader, () => poison = Send(leader, "throw", new Apply(Bytes("throw")) { EnqueueTimeout = WaitTimeout }));
        Assert.NotNull(poison);
        var requests = flood.Add(poison);
        await WaitForAllResponses(requests);

        // Once the restarted node has begun a new term, the previous incarnation has sent all its responses.
        await Eventually(async () =>
            Assert.True(Assert.IsType<RaftStatus>(await Ask<object>(leader, new GetStatus())).Term > term));
        Assert.DoesNotContain(requests, static request => request.Responses.Length != 1);

        // Whether other commands fail with it depends on how many were in the log by then.
        Assert.IsType<StateMachineFailed>(await ResponseTo(poison));
    }

    [Fact]
    public async Task Every_request_gets_one_response_when_the_node_shuts_down()
    {
        StartGroup(3);
        var leader = await Leader();
        var shutdown = Task.CompletedTask;
        var requests = await FloodWith(leader, () => shutdown = Ask<ShutdownComplete>(leader, new Shutdown()), injectAtEnd: true);
        await WaitForAllResponses(requests);
        await shutdown;
        await AwaitServerTerminated(leader);
        StartServer(leader.Settings);
        await AssertOneAccurateResponseEach(requests);
    }

    /// <summary>
    /// Sends a flood of commands, linearizable and stale reads, barriers and leader verifications, and injects a fault
    /// halfway through or at the end.
    /// </summary>
    private async Task<ImmutableArray<TrackedRequest>> FloodWith(TestServer leader, Action injectFault, bool injectAtEnd = false)
    {
        var requests = ImmutableArray.CreateBuilder<TrackedRequest>(RequestCount);
        for (var number = 0; number < RequestCount; number++)
        {
            if (!injectAtEnd && number == RequestCount / 2)
            {
                // Inject the fault after the first response, so that there are requests in every stage of the pipeline.
                await ResponseTo(requests[0]);
                injectFault();
            }

            requests.Add(Send(leader, $"c{number}", (number % 10) switch
            {
                7 => new Read(Bytes("all")),
                8 => new Read(Bytes("all"), ReadConsistency.Stale),
                9 => number % 20 == 9 ? new VerifyLeader() : new ApplyBarrier(),
                _ => new Apply(Bytes($"c{number}")) { EnqueueTimeout = number % 2 == 0 ? WaitTimeout : null },
            }));
        }

        if (injectAtEnd)
        {
            injectFault();
        }

        return requests.MoveToImmutable();
    }

    private Task WaitForAllResponses(ImmutableArray<TrackedRequest> requests) => Eventually(() =>
    {
        Assert.DoesNotContain(requests, static request => request.Responses.IsEmpty);
        return Task.CompletedTask;
    });

    private async Task AssertOneAccurateResponseEach(ImmutableArray<TrackedRequest> requests)
    {
        await WaitForAllResponses(requests);
        var commands = requests.Where(static (_, number) => number % 10 < 7).ToArray();
        await AssertResponsesMatchState(commands);
        Assert.DoesNotContain(requests, static request => request.Responses.Length != 1);
    }
}
