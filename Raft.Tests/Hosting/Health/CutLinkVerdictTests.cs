using Raft.Hosting.Health;
using Raft.Tests.Actors.Client;

namespace Raft.Tests.Hosting.Health;

/// <summary>Tests the verdict of n3, which cannot reach the leader n1, while n2 reaches both.</summary>
public sealed class CutLinkVerdictTests
{
    private static readonly Server[] Members =
        [.. Enumerable.Range(1, 3).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];

    [Fact]
    public async Task Verdict_names_the_cut_link_and_sees_the_quorum()
    {
        var health = await SurveyAsync(isLeaderAlive: true);

        Assert.True(health.HasQuorum);
        Assert.Equal(0, health.Tolerance);
        Assert.Contains("Check the link between n3 and n1", health.Problem, StringComparison.Ordinal);
        Assert.DoesNotContain("no quorum", new ClusterHealth([health]).Verdict, StringComparison.OrdinalIgnoreCase);
    }

    [Fact]
    public async Task Leader_that_responds_to_nobody_is_no_cut_link()
    {
        var health = await SurveyAsync(isLeaderAlive: false);

        Assert.False(health.HasQuorum);
        Assert.DoesNotContain("link", health.Problem, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData(2, false)]
    [InlineData(20, true)]
    public void Follower_that_hears_the_leader_is_cut_off_only_after_a_long_silence(int seconds, bool isCut)
    {
        var slow = new FollowerStatus(Members[2].Id, ProgressState.Probe, 1, 2, TimeSpan.FromSeconds(seconds));
        var leader = StatusOf(0, RaftRole.Leader) with
        {
            Followers = [new(Members[1].Id, ProgressState.Replicate, 5, 6, TimeSpan.Zero), slow with { Problem = "it lags" }],
        };
        var follower = StatusOf(2, RaftRole.Follower) with { LastLeaderContact = TimeSpan.Zero };

        var health = GroupHealth.Of("test", [leader, StatusOf(1, RaftRole.Follower), follower]);

        Assert.Equal(isCut, health.Problem!.Contains("Check the link", StringComparison.Ordinal));
    }

    [Fact]
    public async Task Server_that_misses_a_later_round_does_not_take_another_cluster_for_its_own()
    {
        var stranger = Statuses.Of("n2", RaftRole.Leader, 2, Members[1]) with { Identity = new(2), LastLogIndex = 5 };
        var own = new Queue<RaftStatus>([StatusOf(0, RaftRole.PreCandidate)]);

        var health = await new GroupSurvey("test", Members[0].Address, AskAsync, static _ => Task.CompletedTask)
            .RunAsync([Members[0].Address]);

        Assert.Equal(-1, health.Tolerance);

        Task<RaftStatus?> AskAsync(string address, GetStatus request) => Task.FromResult(
            address == Members[1].Address ? stranger
            : address == Members[0].Address && own.TryDequeue(out var status) ? status
            : null);
    }

    private static Task<GroupHealth> SurveyAsync(bool isLeaderAlive)
    {
        var leader = StatusOf(0, RaftRole.Leader) with
        {
            Followers =
            [
                new(Members[1].Id, ProgressState.Replicate, 5, 6, TimeSpan.Zero),
                new(Members[2].Id, ProgressState.Probe, 5, 6, TimeSpan.FromMinutes(1)) { Problem = "it does not respond" },
            ],
        };
        return new GroupSurvey("test", Members[2].Address, AskAsync, static _ => Task.CompletedTask)
            .RunAsync([.. Members.Select(static member => member.Address)]);

        Task<RaftStatus?> AskAsync(string address, GetStatus request) => Task.FromResult(
            address == Members[0].Address ? null
            : address == Members[2].Address ? StatusOf(2, RaftRole.PreCandidate) with { LeaderId = default, LeaderAddress = null }
            : !request.MayBeForwarded ? StatusOf(1, RaftRole.Follower)
            : isLeaderAlive ? leader
            : null);
    }

    private static RaftStatus StatusOf(int member, RaftRole role) => Statuses.Of($"n{member + 1}", role, 2, Members) with
    {
        Identity = new(1),
        LastLogIndex = 5,
        LeaderId = Members[0].Id,
        LeaderAddress = Members[0].Address,
    };
}
