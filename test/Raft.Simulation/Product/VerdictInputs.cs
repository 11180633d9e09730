using Raft.Hosting.Health;

namespace Raft.Simulation.Product;

/// <summary>
/// Checks the verdict's inputs one at a time. A real fault changes several of them at once, which hides a verdict that ignores
/// one. So each input is changed by itself, in the statuses of a healthy group.
/// </summary>
internal static class VerdictInputs
{
    private const string Reason = "the changed input";

    // Each of these costs a server's vote, whether it leads or follows.
    private static readonly ImmutableArray<Input> Failures =
    [
        new("silence", "is unreachable", static _ => null),
        new("the role", "is lagging", static status => status with { Role = RaftRole.Recovering }),
        new("the journal", "is empty", static status => status with { Journal = new JournalIdentity(1) }),
        new("not serving", Reason, static status => status with { NotServing = Reason }),
        new("lag", Reason, static status => status with { Lagging = Reason }),
        new("a full disk", "is full", static status => status with { IsDiskFull = true }),
    ];

    private static readonly ImmutableArray<Input> FollowerFailures =
    [
        new("a lost leader", "is lagging", static status => status with { LeaderId = default }),
        new("the term", "is lagging", static status => status with { Term = status.Term + 1 }),
    ];

    private static readonly ImmutableArray<Input> Warnings =
    [
        new("slowness", Reason, static status => status with { Slow = Reason }),
        new("a refused release", Reason, static status => status with { ReleaseConflict = Reason }),
        new("integrity", Reason, static status => status with { Integrity = status.Integrity with { Problem = Reason } }),
    ];

    /// <summary>Returns an input that the verdict ignores; null if there is none, or if the group is not healthy.</summary>
    public static string? FindIgnored(GroupHealth health)
    {
        if (health is not { Problem: null, Voters: >= 3, Leader: { } leader } || !leader.Configuration.IsVoter(leader.ServerId))
        {
            return null;
        }

        var ignored = CheckStatuses(health).Concat(CheckLinks(health)).Concat(CheckFindings(health))
            .FirstOrDefault(static check => !check.IsHeeded);
        return ignored.Input is null ? null : $"the verdict ignores {ignored.Input}";
    }

    private static IEnumerable<(string Input, bool IsHeeded)> CheckStatuses(GroupHealth health)
    {
        var leader = health.Leader!.ServerId;
        var followers = health.Leader.Configuration.Voters.Remove(leader);
        var follower = followers[0];
        foreach (var input in Failures)
        {
            yield return (input.Name, CostsVote(leader, input) && CostsVote(follower, input));
        }

        foreach (var input in FollowerFailures)
        {
            yield return (input.Name, CostsVote(follower, input));
        }

        foreach (var input in Warnings)
        {
            yield return (input.Name, Warns(leader, input) && Warns(follower, input));
        }

        var view = new Input("the leader's view", $"{follower} is lagging", status => status with
        {
            Followers = [.. status.Followers.Select(one => one.ServerId == follower ? one with { Problem = Reason } : one)],
        });
        yield return (view.Name, CostsVote(leader, view));

        var clock = new Input("clocks", Reason, static status => status with { ClockProblem = Reason });
        yield return (clock.Name, Warns(leader, clock));

        var deployed = Change(health, followers, static one => one with { ReleaseConflict = Reason, IsReleaseRefused = true });
        yield return ("the last usable release", deployed.NeedsReleaseOf(leader) && !deployed.NeedsReleaseOf(follower));

        var stopped = Change(health, [leader], static status => status with { NotServing = Reason });
        yield return ("that the leader does not serve", stopped.Tolerance < 0);

        var deposed = Change(health, [follower], static status => status with { Role = RaftRole.Leader, Term = status.Term - 1 });
        yield return ("the leaders' terms", deposed.Leader!.ServerId == leader);

        bool CostsVote(ServerId server, Input input)
        {
            var changed = Change(health, [server], input.Change);
            return changed.Tolerance < health.Tolerance && Shows(changed, input.Text)
                && (health.Tolerance > 1 || changed.Needs(followers[1]));
        }

        bool Warns(ServerId server, Input input)
        {
            var changed = Change(health, [server], input.Change);
            return changed.Tolerance == health.Tolerance && Shows(changed, input.Text);
        }
    }

    // All followers but one doubt their links, so some links are doubted at only one end.
    private static IEnumerable<(string Input, bool IsHeeded)> CheckLinks(GroupHealth health)
    {
        var leader = health.Leader!.ServerId;
        var followers = health.Leader.Configuration.Voters.Remove(leader);
        var cut = Change(health, followers[1..], status => status with { UnreachablePeers = followers.Remove(status.ServerId) });
        yield return ("a broken link", cut.Tolerance == 0 && cut.Needs(leader) && Shows(cut, "cannot reach"));

        var open = Change(health, followers[1..], status => status with { UnconfirmedPeers = followers.Remove(status.ServerId) });
        yield return ("an unconfirmed link", open.Needs(leader));
    }

    private static IEnumerable<(string Input, bool IsHeeded)> CheckFindings(GroupHealth health)
    {
        var leader = health.Leader!;
        yield return ("another history", Shows(health with { OtherHistory = Reason }, Reason));
        yield return ("listed nonmembers", Shows(health with { Nonmembers = Reason }, Reason));
        yield return ("an outsider", Shows(health with { Outsider = leader with { NotServing = Reason } }, Reason));

        var silent = GroupHealth.Of(health.Name, []);
        yield return ("that no server responds", silent.Needs(leader.ServerId));
        yield return ("the weakest group", new ClusterHealth([health, silent]).State == ClusterHealth.Unavailable);

        var isolated = GroupHealth.Of(health.Name, [leader with { Role = RaftRole.Follower }]);
        yield return ("that the others may serve unseen", Shows(isolated, "can see") && Shows(isolated, "may still serve"));

        var failed = leader.Configuration.Servers.First(server => server.Id != leader.ServerId);
        var outages = new Dictionary<string, object> { [failed.Address] = new Unavailable(Reason) };
        yield return ("a node's failure", Shows(Change(health, [failed.Id], static _ => null).WithResponses(outages), Reason));

        var single = health with { Members = health.Members.RemoveAll(member => member.Server.Id != leader.ServerId) };
        var mixed = new ClusterHealth([single, health with { Nonmembers = Reason }]);
        yield return ("a group that is not the weakest", mixed.State == ClusterHealth.Degraded);

        var stuck = new ClusterHealth([health]) { FailedCheck = Reason };
        yield return ("the application", stuck.Verdict.Contains(Reason, StringComparison.Ordinal));
        yield return ("a failed check", stuck.State != ClusterHealth.Healthy);
    }

    private static GroupHealth Change(GroupHealth health, ImmutableArray<ServerId> servers, Func<RaftStatus, RaftStatus?> change)
    {
        var statuses = health.Members.Select(one => servers.Contains(one.Server.Id) ? change(one.Status!) : one.Status);
        return GroupHealth.Of(health.Name, [.. statuses.OfType<RaftStatus>()]);
    }

    private static bool Shows(GroupHealth health, string text) => new ClusterHealth([health]) is var cluster
        && cluster.State != ClusterHealth.Healthy && cluster.Verdict.Contains(text, StringComparison.Ordinal);

    /// <summary>A change of one server's status, and the text that the verdict must then contain.</summary>
    private sealed record Input(string Name, string Text, Func<RaftStatus, RaftStatus?> Change);
}
