using Microsoft.Extensions.Diagnostics.HealthChecks;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Wire;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting;

/// <summary>Tests clients that have the commands and queries, but not the state machine.</summary>
public sealed class ContractClientTests
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Client_with_contracts_gets_results_and_cannot_use_unlisted_types()
    {
        await using var server = StartServer();
        var address = AddressOf(server);
        await using var built = StartClient(server, "till");
        using var system = RaftSystem.CreateClient(
            "plain", "akka { loglevel = OFF, remote.dot-netty.tcp.hostname = 127.0.0.1 }", typeof(Pay));
        var plain = RaftClient.Start(system, new() { Group = "till", Contacts = [$"{address}"] });

        IRaftGroup[] groups = [built.GetClient("till"), plain];
        foreach (var group in groups)
        {
            Assert.Equal(new Paid(2), await group.ApplyAsync(new Pay(2), Timeout));
            var refused = await Assert.ThrowsAsync<RaftRequestException>(() => group.ReadAsync(new GetTotal()));
            Assert.IsType<InvalidRequest>(refused.Failure);
        }

        var unlisted = TypedPayloads.Encode(new Total(1));
        Assert.Throws<PayloadException>(() => RaftSerialization.CodecOf(system).DecodeResult(unlisted));
        Assert.Throws<PayloadException>(() => RaftSerialization.CodecOf(built.ActorSystem).DecodeResult(unlisted));
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("till", null)]
    [InlineData("locks", "group 'locks' runs the state machine 'locks'")]
    [InlineData("tally", "group 'tally' runs the state machine 'Tally'")]
    public async Task Client_is_ready_only_if_the_group_handles_one_of_its_requests(string group, string? problem)
    {
        await using var server = StartServer();
        await server.GetClient("till").ApplyAsync(new Pay(1), Timeout);
        await server.GetClient("tally").ReadAsync(new GetTotal(), timeout: Timeout);
        await server.GetClient("locks").RequestAsync<LeaderVerified>(new VerifyLeader(), Timeout);
        await using var client = StartClient(server, group);
        var check = RaftHealthCheck.AllOf(client.Builder).Single(candidate => candidate.Name == $"raft-{group}-ready");

        var result = await check.RunAsync(client, CancellationToken.None);

        Assert.Equal(problem, result.Status == HealthStatus.Healthy ? null : result.Description!.Split(',')[0]);
    }

    [Fact]
    public void Assembly_stands_only_for_its_commands_queries_and_their_results()
    {
        var types = Contracts.WithResults(Contracts.In(typeof(Pay).Assembly));

        var own = types.Where(static type => type.DeclaringType == typeof(ContractClientTests));
        Assert.Equal(["GetTotal", "Pay", "Payment", "Total"], own.Select(static type => type.Name).Order());
        Assert.Throws<ArgumentException>(static () => Contracts.In(typeof(Uri).Assembly));
    }

    [Fact]
    public void Process_with_servers_refuses_a_group_without_a_state_machine()
    {
        var error = Assert.Throws<RaftConfigurationException>(static () =>
            RaftRuntime.Start(static raft => raft.AddClient("till", typeof(Pay)).AddLocks().UseTemporaryServer()));

        Assert.StartsWith("AddClient has no state machine for group 'till'", error.Message, StringComparison.Ordinal);
    }

    private static Address AddressOf(RaftRuntime server) => ((ExtendedActorSystem)server.ActorSystem).Provider.DefaultAddress;

    private static RaftRuntime StartServer() => RaftRuntime.Start(
        static raft => raft.AddGroup<Till>("till").AddLocks().AddGroup<Tally>("tally").UseTemporaryServer(),
        loggers: NullLoggerFactory.Instance);

    private static RaftRuntime StartClient(RaftRuntime server, string group) => RaftRuntime.Start(
        raft => raft.AddClient(group, typeof(Pay), typeof(OfNewerRelease)).ConfigureHealthChecks(new() { Timeout = Timeout }),
        RaftConfigurationTests.Of($"Servers=local@127.0.0.1:{AddressOf(server).Port}", "Address=127.0.0.1:0"),
        NullLoggerFactory.Instance);

    public sealed record Pay(long Amount) : IRaftCommand<Payment>;

    public abstract record Payment;

    public sealed record Paid(long Amount) : Payment;

    public sealed record GetTotal : IRaftQuery<Total>;

    public sealed record Total(long Amount);

    public sealed class Till : TypedStateMachine<long>
    {
        public Till()
        {
            Command<Pay, Payment>(pay =>
            {
                State += pay.Amount;
                return new Paid(pay.Amount);
            });
            Query<GetTotal, Total>(_ => new Total(State));
        }
    }

    private sealed record OfNewerRelease : IRaftCommand;

    private sealed class Tally : TypedStateMachine<long>
    {
        public Tally() => Query<GetTotal, Total>(_ => new Total(State));
    }
}
