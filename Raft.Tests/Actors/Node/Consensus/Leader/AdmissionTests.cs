using System.Collections.Concurrent;
using System.Text;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Leader;

/// <summary>
/// Tests admission control: which commands a leader admits, rejects or queues. A gate blocks the state machine, so that
/// committed commands stay in flight until the test opens it.
/// </summary>
public sealed class AdmissionTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    private readonly Gate _gate = new();
    private readonly ConcurrentQueue<(string Extensions, long Timestamp)> _seen = new();

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Admission = new AdmissionSettings
        {
            MaxCommandsInFlight = 4,
            MaxCommandsWaiting = 2,
            MaxCommandBytes = 1000,
            MaxBytesInFlight = 2500,
        },
    };

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) =>
        new TestStateMachine(applied)
        {
            BeforeApply = command =>
            {
                _gate.Pass();
                _seen.Enqueue((Encoding.UTF8.GetString(command.Extensions.Span), command.Timestamp));
            },
        };

    [Fact]
    public async Task Oversized_command_is_rejected_with_its_size_and_the_limit()
    {
        var leader = await SingleLeader();
        Assert.IsType<Applied>(await Ask<object>(leader, new Apply(new byte[600]) { Extensions = new byte[400] }));
        var refusal = Assert.IsType<TooLarge>(await Ask<object>(leader, new Apply(new byte[600]) { Extensions = new byte[401] }));
        Assert.Equal((1001, 1000, RaftOutcome.NotDone), (refusal.Size, refusal.Limit, refusal.Outcome));
    }

    [Fact]
    public async Task Object_that_exceeds_the_encoding_limit_is_rejected_as_TooLarge()
    {
        var leader = await SingleLeader();
        var refusal = Assert.IsType<TooLarge>(await Ask<object>(leader, new Apply(new string('x', 17 * 1024 * 1024))));
        Assert.True(refusal.Size > 16 * 1024 * 1024);
        Assert.Equal((1000, RaftOutcome.NotDone), (refusal.Limit, refusal.Outcome));
    }

    [Fact]
    public async Task Null_command_or_unlisted_command_type_is_rejected()
    {
        var leader = await SingleLeader();
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new Apply(null!)));
        Assert.Contains(
            "not listed",
            Assert.IsType<InvalidRequest>(await Ask<object>(leader, new Apply(new Uri("http://unlisted")))).Message,
            StringComparison.Ordinal);
    }

    [Fact]
    public async Task Command_above_the_in_flight_count_limit_is_rejected_immediately_and_never_applied()
    {
        var leader = await SingleLeader();
        _gate.Close();
        var admitted = SendMany(leader, "c0", "c1", "c2", "c3");
        var refusal = Assert.IsType<Overloaded>(await Ask<object>(leader, new Apply(Bytes("refused"))));
        Assert.Equal((4, RaftOutcome.NotDone), (refusal.InFlight, refusal.Outcome));
        Assert.True(refusal.RetryAfter > TimeSpan.Zero);
        Assert.Equal(4, (await StatusOf(leader)).InFlight);

        _gate.Open();
        await Task.WhenAll(admitted.Select(ResponseTo));
        await AssertResponsesMatchState(admitted);
        Assert.DoesNotContain("refused", leader.Applied);

        // The state machine responds to a client before it reports its progress to the node.
        await Eventually(async () => Assert.Equal(0, (await StatusOf(leader)).InFlight));
    }

    [Fact]
    public async Task Command_above_the_in_flight_byte_limit_is_rejected()
    {
        var leader = await SingleLeader();
        _gate.Close();
        var admitted = SendMany(leader, new string('a', 1000), new string('b', 1000));
        Assert.IsType<Overloaded>(await Ask<object>(leader, new Apply(new byte[1000])));
        var small = Send(leader, "small");

        _gate.Open();
        Assert.IsType<Applied>(await ResponseTo(small));
        await AssertResponsesMatchState([.. admitted, small]);
    }

    [Fact]
    public async Task Queued_commands_are_admitted_in_order_when_capacity_is_freed()
    {
        var leader = await SingleLeader();
        _gate.Close();
        var admitted = SendMany(leader, "c0", "c1", "c2", "c3");
        var waiting = new[] { SendQueued(leader, "c4", WaitTimeout), SendQueued(leader, "c5", TimeSpan.MaxValue) };

        // The queue is full, so a third command is rejected. The rejection proves that the previous two were queued.
        var refused = SendQueued(leader, "refused", WaitTimeout);
        Assert.IsType<Overloaded>(await ResponseTo(refused));
        Assert.All(waiting, request => Assert.Empty(request.Responses));

        _gate.Open();
        Assert.All(await Task.WhenAll(admitted.Concat(waiting).Select(ResponseTo)), response => Assert.IsType<Applied>(response));
        Assert.Equal(["c0", "c1", "c2", "c3", "c4", "c5"], leader.Applied.AsEnumerable());
    }

    [Fact]
    public async Task Queued_command_times_out_even_behind_one_with_a_longer_timeout()
    {
        var leader = await SingleLeader();
        _gate.Close();
        var admitted = SendMany(leader, "c0", "c1", "c2", "c3");
        var longWaiter = SendQueued(leader, "patient", WaitTimeout * 10);
        var shortWaiter = SendQueued(leader, "hasty", TimeSpan.FromMilliseconds(100));
        var response = Assert.IsType<EnqueueTimedOut>(await ResponseTo(shortWaiter));
        Assert.True(response.Waited >= TimeSpan.FromMilliseconds(100), response.Message);
        Assert.Empty(longWaiter.Responses);

        _gate.Open();
        Assert.IsType<Applied>(await ResponseTo(longWaiter));
        await AssertResponsesMatchState([.. admitted, longWaiter, shortWaiter]);
    }

    [Fact]
    public async Task Small_command_is_admitted_when_the_large_one_ahead_of_it_times_out()
    {
        var leader = await SingleLeader();
        _gate.Close();
        var admitted = SendMany(leader, new string('a', 900), new string('b', 900));
        var large = SendQueued(leader, new string('c', 900), TimeSpan.FromMilliseconds(100));
        var small = SendQueued(leader, "small", WaitTimeout * 10);
        Assert.IsType<EnqueueTimedOut>(await ResponseTo(large));
        Assert.Equal(3, (await StatusOf(leader)).InFlight);

        _gate.Open();
        Assert.IsType<Applied>(await ResponseTo(small));
        await AssertResponsesMatchState([.. admitted, large, small]);
    }

    [Fact]
    public async Task Command_without_an_enqueue_timeout_uses_the_configured_default()
    {
        var settings = SettingsOf(1, 1);
        StartServer(settings with { Admission = settings.Admission with { EnqueueTimeout = TimeSpan.FromMilliseconds(1) } });
        var leader = await Leader();
        _gate.Close();
        SendMany(leader, "c0", "c1", "c2", "c3");
        Assert.IsType<EnqueueTimedOut>(await Ask<object>(leader, new Apply(Bytes("late"))));
        Assert.IsType<Overloaded>(await Ask<object>(leader, new Apply(Bytes("refused")) { EnqueueTimeout = TimeSpan.Zero }));
        _gate.Open();
    }

    [Fact]
    public async Task Barrier_completes_when_all_preceding_commands_have_been_applied()
    {
        var leader = await SingleLeader();
        _gate.Close();
        var admitted = SendMany(leader, "c0", "c1");
        var barrier = Send(leader, "barrier", new ApplyBarrier());
        await Eventually(async () => Assert.Equal(3, (await StatusOf(leader)).InFlight));
        Assert.Empty(barrier.Responses);

        _gate.Open();
        var response = Assert.IsType<Applied>(await ResponseTo(barrier));
        Assert.Null(response.Result);
        Assert.Equal(["c0", "c1"], leader.Applied.AsEnumerable());
        Assert.All(admitted, request => Assert.IsType<Applied>(Assert.Single(request.Responses)));
    }

    [Fact]
    public async Task Extensions_and_the_leaders_clock_reach_every_state_machine()
    {
        StartGroup(3);
        var leader = await Leader();
        var before = DateTimeOffset.UtcNow.ToUnixTimeMilliseconds();
        await Ask<Applied>(leader, new Apply(Bytes("a")) { Extensions = Bytes("beside") });
        await AwaitAllApplied("a");
        var (extensions, timestamp) = Assert.Single(_seen.Distinct());
        Assert.Equal(3, _seen.Count);
        Assert.Equal("beside", extensions);
        Assert.InRange(timestamp, before - 1000, DateTimeOffset.UtcNow.ToUnixTimeMilliseconds() + 1000);
    }

    private static Apply WithEnqueueTimeout(string command, TimeSpan timeout) => new(Bytes(command)) { EnqueueTimeout = timeout };

    private async Task<TestServer> SingleLeader()
    {
        StartGroup(1);
        return await Leader();
    }

    private TrackedRequest[] SendMany(TestServer leader, params string[] commands) =>
        [.. commands.Select(command => Send(leader, command))];

    private TrackedRequest SendQueued(TestServer leader, string command, TimeSpan timeout) =>
        Send(leader, command, WithEnqueueTimeout(command, timeout));
}
