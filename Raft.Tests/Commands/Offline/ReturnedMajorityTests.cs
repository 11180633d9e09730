using Raft.Actors.Protocol.Stored;
using Raft.Simulation.Product;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Commands.Offline;

/// <summary>Tests servers that return with their disks after a forced recovery.</summary>
public sealed class ReturnedMajorityTests
{
    private const long Second = (1L << TermLimits.ElectionBits) + 7;
    private const long Third = (2L << TermLimits.ElectionBits) + 9;

    private static readonly RecoveryHistory Once = RecoveryHistory.None.Add(new ForcedRecovery(Second, 5, 100));
    private static readonly RecoveryHistory Twice = Once.Add(new ForcedRecovery(Third, Second + 1, 120));

    [Theory]
    [InlineData(0, 0, false)]
    [InlineData(5, 100, false)]
    [InlineData(4, 200, false)]
    [InlineData(5, 101, true)]
    [InlineData(6, 50, true)]
    public void Log_from_before_the_recoveries_is_judged_by_the_first(long term, long index, bool isAbandoned)
    {
        Assert.Equal(isAbandoned, Once.Abandons(RecoveryHistory.None, term, index));
        Assert.Equal(isAbandoned, Twice.Abandons(RecoveryHistory.None, term, index));
    }

    [Fact]
    public void Log_with_a_recovery_is_abandoned_only_beyond_the_next_or_if_that_recovery_is_unknown()
    {
        var rival = RecoveryHistory.None.Add(new ForcedRecovery(Second - 3, 5, 90));

        Assert.False(Once.Abandons(Twice, Third, 500));
        Assert.False(Twice.Abandons(Once, Second + 1, 120));
        Assert.True(Twice.Abandons(Once, Second + 1, 121));
        Assert.True(Once.Abandons(rival, Second - 3, 91));
    }

    [Fact]
    public void Server_that_missed_many_recoveries_is_recognized_or_rejects_the_terms_of_the_group()
    {
        var history = Once;
        for (var count = 2L; count <= 300; count++)
        {
            history = history.Add(new ForcedRecovery(count << TermLimits.ElectionBits, history.Term, 100 + count));

            var isRejected = TermLimits.GetInvalidReason(history.Term, current: uint.MaxValue, hasEntries: true) is not null;
            Assert.True(isRejected || history.Abandons(RecoveryHistory.None, 5, 101), $"after {count} recoveries");
        }

        var configuration = new Configuration([new Server(new ServerId("n1"), "address")]) { Recoveries = history };
        Assert.Equal(history, ConfigurationCodec.Decode(ConfigurationCodec.Encode(configuration)).Recoveries);
    }

    [Fact]
    public void Discovered_recovery_with_an_implausible_term_is_ignored() => Run("ledger", async (cluster, service) =>
    {
        var leader = service.Group.Leader!;
        var recoveries = RecoveryHistory.None.Add(new ForcedRecovery(TermLimits.MaxTerm, 1, 1));

        service.Hosts.Network.SupervisorOf(leader.Server.Incarnation!)
            .Tell(new RecoveryDiscovered(new ServerId("n9"), leader.Node!.Value.Configuration.Identity, recoveries));
        await cluster.PauseAsync();

        Assert.True(leader.Node is { BrokenSafety: null, Term: < Second });
    });

    [Fact]
    public void Leader_stops_when_discovery_finds_a_recovery_that_has_abandoned_its_entries() =>
        Run("ledger", async (cluster, service) =>
        {
            var group = service.Group;
            var rewind = RecoveryActions.BeginRewind(service, static _ => []);
            service.IsRecovering = true;
            cluster.Kill(N2);
            cluster.Kill(N3);
            RecoveryActions.RecoverOffline(group[N1]);
            await cluster.UntilAsync(() => group[N1].Node is { Role: RaftRole.Leader });
            var recovered = group[N1].Node!.Value.Configuration;
            cluster.Kill(N1);
            cluster.Start(N2);
            cluster.Start(N3);
            await cluster.UntilAsync(() => group.Leader is not null);
            var leader = group.Leader!;

            service.Hosts.Network.SupervisorOf(leader.Server.Incarnation!)
                .Tell(new RecoveryDiscovered(new ServerId("n9"), recovered.Identity, recovered.Recoveries));
            await cluster.PauseAsync();

            Assert.Contains("the group of n9 was recovered by force", leader.Node!.Value.BrokenSafety, StringComparison.Ordinal);
            cluster.Start(N1);
            await cluster.DelayAsync(TimeSpan.FromSeconds(7));
            rewind.End = cluster.Now;
            service.IsRecovering = false;
        });

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(false)]
    [InlineData(true)]
    public void Returned_majority_does_not_serve_and_keeps_its_entries(bool hasServedMeanwhile) =>
        Run("ledger", async (cluster, service) =>
        {
            var group = service.Group;
            cluster.Kill(N1);
            await LedgerService.AppendAsync(service.Admin, service.Keys[0]);
            var rewind = RecoveryActions.BeginRewind(service, static _ => []);
            service.IsRecovering = true;
            cluster.Kill(N2);
            cluster.Kill(N3);
            RecoveryActions.RecoverOffline(group[N1]);
            cluster.Kill(N1);
            cluster.Start(N2);
            cluster.Start(N3);
            await cluster.UntilAsync(() => !hasServedMeanwhile || group.Leader is not null);

            cluster.Start(N1);
            await cluster.DelayAsync(TimeSpan.FromSeconds(7));

            Assert.Equal([N1], group.Replicas.Where(static one => one.Node?.Role == RaftRole.Leader).Select(one => one.Id));
            Assert.False(await cluster.TryAsync(
                service.Admin.RequestAsync<IRaftReply>(new AddVoter(N2, service.ProcessOf(N2).Address))));
            Assert.Contains("recovered by force", group[N2].Node!.Value.BrokenSafety, StringComparison.Ordinal);
            Assert.True(group[N2].IsAbandoned && group[N3].IsAbandoned);
            rewind.End = cluster.Now;
            service.IsRecovering = false;
        });
}
