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
