using Raft.Actors.Discovery;
using Raft.Hosting.Health;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Actors.Discovery;

public sealed class OtherHistoryTests
{
    private const long RecoveryTerm = 1L << TermLimits.ElectionBits;

    private static readonly Server[] Two = [new(new("n1"), "akka.tcp://raft@n1:1"), new(new("n2"), "akka.tcp://raft@n2:1")];
    private static readonly Configuration Before = new([.. Two], new GroupIdentity(1));

    private static readonly Configuration Recovered = new([Two[0]], Before.Identity)
    {
        Recoveries = RecoveryHistory.None.Add(new ForcedRecovery(RecoveryTerm, 5, 100)),
    };

    [Fact]
    public void Both_sides_of_a_forced_recovery_report_the_other()
    {
        Assert.Null(Find(Recovered, RecoveryTerm, Before, (5, 100)));
        Assert.StartsWith("n2 has entries", Find(Recovered, RecoveryTerm, Before, (5, 101)), StringComparison.Ordinal);
        Assert.StartsWith("n2 has continued", Find(Before, 6, Recovered, (RecoveryTerm, 101)), StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(5, 100, true)]
    [InlineData(RecoveryTerm, 100, false)]
    [InlineData(RecoveryTerm, 101, true)]
    public void Node_is_told_of_a_recovery_that_is_new_or_has_abandoned_its_entries(long term, long lastIndex, bool isTold)
    {
        var status = Statuses.Of("n2", RaftRole.Leader, term, Two) with
        {
            Configuration = Before,
            LastLogTerm = 5,
            LastLogIndex = lastIndex,
        };
        var stranger = new DiscoveredServer(new("n9"), "akka.tcp://raft@n9:1", TimeSpan.Zero, IsEmpty: false, Recovered);

        Assert.Equal(isTold, OtherHistory.FindRecovery(status, [stranger]) is not null);
    }

    [Fact]
    public async Task Verdict_of_an_excluded_server_is_not_that_of_the_recovered_group()
    {
        var leader = Statuses.Of("n1", RaftRole.Leader, RecoveryTerm, Two[0]) with { LastLogIndex = 101 };
        var excluded = Statuses.Of("n2", RaftRole.Follower, RecoveryTerm, Two) with { NotServing = "it is excluded" };

        var health = await new GroupSurvey(
                "test", Two[1].Address,
                (address, _) => Task.FromResult<RaftStatus?>(address == Two[0].Address ? leader : excluded), Task.Delay)
            .RunAsync([Two[1].Address]);

        Assert.Equal("n2 is no longer a member, and is not serving: it is excluded", health.Problem);
    }

    [Fact]
    public void Second_group_of_the_same_name_makes_the_verdict_degraded()
    {
        var found = Find(Before, 6, new Configuration([.. Two], new GroupIdentity(2)), (2, 2));
        var leader = Statuses.Of("n1", RaftRole.Leader, 2, Two[0]) with { LastLogIndex = 2 };

        var cluster = new ClusterHealth([GroupHealth.Of("test", [leader]) with { OtherHistory = found }]);

        Assert.Equal(ClusterHealth.Degraded, cluster.State);
        Assert.Contains("n2 belongs to another group", cluster.Verdict, StringComparison.Ordinal);
    }

    private static string? Find(Configuration own, long term, Configuration other, (long Term, long Index) lastEntry) =>
        OtherHistory.Find(
            Statuses.Of("n1", RaftRole.Leader, term) with { Configuration = own },
            [new DiscoveredServer(Two[1].Id, Two[1].Address, TimeSpan.Zero, IsEmpty: false, other) { LastEntry = lastEntry }]);
}
