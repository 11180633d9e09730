using System.Text.Json;
using Raft.Backups;
using Raft.Simulation.Product;
using Raft.Tests.Actors.Protocol.Serialization;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Actors.Protocol.Serialization.After;
using Deployment = Raft.Tests.Actors.Protocol.Serialization.Deployment;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Protocol.Payloads;

/// <summary>Tests that no order of deploys, snapshots, failovers and rollbacks loses an acknowledged value.</summary>
public sealed class RollingDeployTests
{
    // Each change uses one thing that only the second release has. The refusal must name it.
    private static readonly (string Uses, Func<Order, Order> Change)[] Changes =
    [
        ("Order.Address", static order => order with { Address = "Main Street 1" }),
        ("Order.HasConsent", static order => order with { HasConsent = false }),
        ("Order.IsActive", static order => order with { IsActive = false }),
        ("Order.Due", static order => order with { Due = DateTime.UnixEpoch }),
        ("Order.Coupons", static order => order with { Coupons = [0] }),
        ("Order.Options", static order => order with { Options = new() { Channels = [] } }),
        ("Line.Count", static order => order with { Lines = [new("nail"), new("screw", 0)] }),
        ("Line.Count", static order => order with { Parcels = new() { [Speed.Fast] = new("box", 2) } }),
        ("Card.Holder", static order => order with { Payment = new After.Card("42", string.Empty) }),
        ("Speed = 2", static order => order with { Speed = Speed.Overnight }),
        ("Speed = 2", static order => order with { Parcels = new() { [Speed.Overnight] = new("box") } }),
        ("Extras = 2", static order => order with { Extras = Extras.Wrapped | Extras.Insured }),
    ];

    public static TheoryData<int, bool> Matrix
    {
        get
        {
            var matrix = new TheoryData<int, bool>();
            for (var change = 0; change < Changes.Length; change++)
            {
                matrix.Add(change, false);
                matrix.Add(change, true);
            }

            return matrix;
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(0)]
    [InlineData(2)]
    public void Only_commands_that_use_something_new_are_refused_during_a_deploy(int leader)
    {
        var deployment = new Deployment(Release.First);
        deployment.Deploy(Release.Second, deployment.Servers[..2]);
        deployment.Lead(deployment.Servers[leader]);

        Assert.IsType<Applied>(deployment.Write(Release.Second, Order.Plain("plain")));
        foreach (var (uses, change) in Changes)
        {
            var response = deployment.Write(Release.Second, change(Order.Plain(uses)));
            if (leader == 2)
            {
                // This leader cannot even read the command.
                Assert.IsType<CommandNotSupported>(response);
                continue;
            }

            var refused = Assert.IsType<CommandNotSupported>(response);
            Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
            Assert.Contains($"'{uses}'", refused.Message, StringComparison.Ordinal);
        }

        deployment.Deploy(Release.Second, deployment.Servers[2]);
        Assert.All(Changes, one => Assert.IsType<Applied>(deployment.Write(Release.Second, one.Change(Order.Plain(one.Uses)))));
    }

    /// <summary>Starting from the second release, the same steps remove the property instead of adding it.</summary>
    [Theory]
    [MemberData(nameof(Matrix))]
    [Trait("Category", LongTest.Category)]
    public void Acknowledged_value_survives_any_order_of_steps(int change, bool startsWithSecond)
    {
        var seed = (2 * change) + (startsWithSecond ? 1 : 0);
        var random = new Random(seed);
        var deployment = new Deployment(startsWithSecond ? Release.Second : Release.First, (ulong)seed);
        var acknowledged = new List<string>();
        Action<int>[] steps =
        [
            server => deployment.Deploy(Release.Second, deployment.Servers[server]),
            server => deployment.Deploy(Release.Second, deployment.Servers[server..]),
            server => deployment.Deploy(Release.First, deployment.Servers[server..]),
            server => deployment.Lead(deployment.Servers[server]),
            server => deployment.Group.Kill(deployment.Servers[server]),
            _ => deployment.TakeSnapshots(),
            _ => deployment.TakeSnapshots(),
        ];

        for (var step = 0; step < 14; step++)
        {
            Order[] orders = [Order.Plain($"plain {step}"), Changes[change].Change(Order.Plain($"changed {step}"))];
            var applied = orders.Where(order => deployment.Write(Release.Second, order) is Applied);
            acknowledged.AddRange(applied.Select(static order => JsonSerializer.Serialize(order)));
            steps[random.Next(steps.Length)](random.Next(3));
        }

        deployment.Deploy(Release.Second, deployment.Servers);

        Assert.NotEmpty(acknowledged);
        foreach (var state in deployment.Servers.Select(deployment.StateOf))
        {
            Assert.All(acknowledged, order => Assert.Contains(order, (string?)state, StringComparison.Ordinal));
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public void Rollback_of_all_servers_serves_nothing_and_keeps_the_new_data(bool takesSnapshots)
    {
        var deployment = new Deployment(Release.Second);
        deployment.Write(Release.Second, Order.Plain("o7") with { Address = "Main Street 1" });
        deployment.Settle();
        if (takesSnapshots)
        {
            deployment.TakeSnapshots();
        }

        deployment.Deploy(Release.First, deployment.Servers);
        deployment.TakeSnapshots();

        foreach (var server in deployment.Servers)
        {
            var refused = Assert.IsAssignableFrom<RaftFailure>(deployment.Ask(server, new Read("all", ReadConsistency.Stale)));
            Assert.Contains("Order.Address", refused.Message, StringComparison.Ordinal);
        }

        deployment.Deploy(Release.Second, deployment.Servers);
        Assert.All(deployment.Servers, one => Assert.Contains("Main Street 1", (string?)deployment.StateOf(one)));
    }

    [Fact]
    public void Rollback_works_while_nothing_new_is_used_and_a_declared_removal_is_deployed()
    {
        var deployment = new Deployment(Release.Second);
        deployment.Write(Release.Second, Order.Plain("saved"));
        deployment.Settle();
        deployment.TakeSnapshots();
        deployment.Write(Release.Second, Order.Plain("logged"));

        deployment.Deploy(Release.First, deployment.Servers);
        Assert.All(deployment.Servers, one => Assert.Contains("logged", (string?)deployment.StateOf(one)));

        deployment.Deploy(Release.Bare, deployment.Servers);
        Assert.All(deployment.Servers, one => Assert.Equal("""[{"Id":"saved"},{"Id":"logged"}]""", deployment.StateOf(one)));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Majority_confirms_no_backup_while_a_deploy_is_disputed() => Run("ledger", static async (cluster, service) =>
    {
        cluster.Kill(N3);
        cluster.Releases[N3] = 1;
        cluster.Start(N3);
        await DivergeAsync(service.Group[N3]);
        Assert.Equal(CheckOutcome.NoMajority, (await RoutineActions.VerifyAsync(service.Group)).Outcome);

        var manifest = await new BackupClient([service.Backup]).WriteAsync(Stream.Null);

        Assert.NotNull(manifest.Groups[0].Unconfirmed);
    });

    [Fact]
    public void State_that_only_the_first_upgraded_server_has_is_not_outvoted()
    {
        var deployment = new Deployment(Release.First);
        var first = deployment.Servers[0];
        deployment.Deploy(Release.Counting, first);
        deployment.Write(Release.Second, Order.Plain("counted"));
        deployment.Settle();
        deployment.TakeSnapshots();

        deployment.Deploy(Release.Counting, deployment.Servers[1..]);
        deployment.Group.Kill(first);
        Verify(default);
        Assert.Contains("Different builds", Problem(), StringComparison.Ordinal);

        deployment.Deploy(Release.Counting, deployment.Servers);
        Assert.Equal([1, 0, 0], deployment.Servers.Select(deployment.StateOf));
        Assert.Contains("Different builds", Problem(), StringComparison.Ordinal);

        Verify(first.Id);
        deployment.Settle();
        Assert.Equal([1, 1, 1], deployment.Servers.Select(deployment.StateOf));
        Assert.Null(Problem());

        string? Problem() => deployment.Group.Leader!.Observe()!.Value.Integrity.Problem;

        void Verify(ServerId source)
        {
            deployment.Settle();
            Assert.IsType<Applied>(deployment.Ask(deployment.Group.Leader, new VerifyReplicas { Source = source }));
            deployment.Settle();
        }
    }
}
