using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Client;

/// <summary>
/// Tests the client's task-based methods against fake servers. Tasks continue on the thread pool, so these tests run in real
/// time, with timeouts that outlast them.
/// </summary>
public sealed class RaftClientTaskTests(ITestOutputHelper output) : FakeServerTest(output, TestTime.Real)
{
    private static readonly TimeSpan LongTimeout = TimeSpan.FromMinutes(2);

    [Fact]
    public async Task RequestAsync_throws_a_failure_even_if_it_matches_the_requested_response_type()
    {
        var response = Start(RegisterSessions).RequestAsync<IRaftReply>(new CompleteRestore(7));
        (await NextRequestAsync()).Respond(new RestoreRefused("restore 7 is not in progress", RaftOutcome.NotDone));
        Assert.IsType<RestoreRefused>((await FailureOf(response)).Failure);
    }

    /// <summary>An idempotent command, such as a lock renewal, must not be delayed by a backlog of other commands.</summary>
    [Fact]
    public async Task Idempotent_command_bypasses_the_commands_waiting_for_a_session()
    {
        var client = Start(RejectProbes);
        for (var number = 1; number <= 4; number++)
        {
            client.Actor.Tell(Command($"{number}"), ActorRefs.Nobody);
        }

        Assert.IsType<RegisterSession>((await NextRequestAsync()).Request);
        var renewed = client.ApplyIdempotentAsync("renewal"u8.ToArray(), LongTimeout, CancellationToken.None);
        var renewal = await NextRequestAsync();
        Assert.Equal("renewal", Text(renewal));
        Assert.Null(((Apply)renewal.Request).Session);
        renewal.Respond(new LeadershipLost(41, 1));
        var retry = await NextRequestAsync();
        Assert.Equal("renewal", Text(retry));
        retry.Respond(new Applied(42, 2, null));
        Assert.Equal(42, (await renewed).Index);
    }

    [Fact]
    public async Task Bounded_read_is_retried_on_another_server_with_the_same_bound_after_TooStale()
    {
        var bound = TimeSpan.FromMilliseconds(500);
        var reading = Start(RegisterSessions).ReadBoundedAsync("q", bound);
        var first = await NextRequestAsync();
        first.Respond(new TooStale(2 * bound, bound));
        var second = await NextRequestAsync();
        second.Respond(new ReadResult(7, "a"));

        Assert.NotEqual(first.Address, second.Address);
        var read = Assert.IsType<Read>(second.Request);
        Assert.Equal((ReadConsistency.Bounded, bound), (read.Consistency, read.MaxStaleness));
        Assert.Equal("a", (await reading).Result);
    }

    /// <summary>
    /// The requests of a stopped client must not wait for their timeout when the actor system terminates.
    /// </summary>
    [Fact]
    public async Task Stopped_client_promptly_fails_pending_and_later_requests()
    {
        var client = Start(RegisterSessions);
        using var cancellation = new CancellationTokenSource();
        Task<Applied>[] commands = [client.ApplyAsync("a"), client.ApplyAsync("b", cancellationToken: cancellation.Token)];
        var read = client.ReadAsync("c");
        await NextRequestAsync();
        var clock = System.Diagnostics.Stopwatch.StartNew();
        Sys.Stop(client.Actor);

        foreach (var command in commands)
        {
            Assert.Equal(new ClientStopped(RaftOutcome.Unknown), (await FailureOf(command)).Failure);
        }

        Assert.Equal(new ClientStopped(RaftOutcome.NotDone), (await FailureOf(read)).Failure);
        var late = await FailureOf(client.ApplyAsync("d"));
        Assert.Equal(new ClientStopped(RaftOutcome.NotDone), late.Failure);
        Assert.True(clock.Elapsed < TimeSpan.FromSeconds(5), $"{clock.Elapsed}");
    }

    [Fact]
    public async Task Result_of_the_wrong_type_throws_with_the_outcome_of_the_request()
    {
        var group = Start(RegisterSessions);
        var apply = group.ApplyAsync(new Typed<long>());
        (await NextRequestAsync()).Respond(new Applied(1, 1, "a text"));
        var exception = await FailureOf(apply);
        Assert.Equal(RaftOutcome.Done, exception.Outcome);
        Assert.True(exception.IsPermanent);
        Assert.Equal(
            "the result is a System.String, but the caller expects a System.Int64; the command was applied", exception.Message);

        apply = group.ApplyAsync(new Typed<long>());
        (await NextRequestAsync()).Respond(new Applied(2, 1, null));
        Assert.Contains("the result is null", (await FailureOf(apply)).Message, StringComparison.Ordinal);

        var read = group.ReadAsync(new Typed<string>());
        (await NextRequestAsync()).Respond(new ReadResult(2, 5L));
        Assert.Equal(RaftOutcome.NotDone, (await FailureOf(read)).Outcome);

        // Null is a valid result for a nullable type.
        var nullRead = group.ReadAsync(new Typed<string?>());
        (await NextRequestAsync()).Respond(new ReadResult(2, null));
        Assert.Null(await nullRead);
    }

    private static Task<RaftRequestException> FailureOf(Task call) =>
        Assert.ThrowsAsync<RaftRequestException>(() => call.WaitAsync(TimeSpan.FromSeconds(10)));

    private RaftClient Start(Func<object, object?> respond) =>
        new(StartClient(Settings with { AttemptTimeout = LongTimeout, Timeout = LongTimeout }, respond), LongTimeout);

    private sealed record Typed<TResult> : IRaftCommand<TResult>, IRaftQuery<TResult>;
}
