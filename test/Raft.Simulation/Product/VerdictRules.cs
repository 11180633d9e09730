using Raft.Hosting.Health;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Keeps asking random servers for their verdict, and compares what it claims and advises with the truth.</summary>
/// <remarks>
/// A verdict must not claim that more servers may fail than really may, and must report replicas that differ without a majority.
/// It must not stay healthy while entries wait, or sure of an outage while clients write, and must clear once all is well.
/// It may advise a recovery only after a loss, and only from the newest log. It must not release a server that a quorum needs.
/// </remarks>
internal sealed class VerdictRules(Service service)
{
    // The longest time for which a leader's view of a follower may be outdated, plus that of a survey.
    private static readonly TimeSpan MaxDelay = TimeSpan.FromSeconds(6);

    private static readonly TimeSpan MaxClearingTime = TimeSpan.FromSeconds(40);

    private readonly SeededRandom _random = SeededRandom.Stream(service.Cluster.World.Seed, $"verdict of {service.Name}");

    private (string Claim, TimeSpan Since, long LastIndex, ReplicaGroup Group)? _streak;

    private SimulatedCluster Cluster => service.Cluster;

    public async Task RunAsync()
    {
        while (true)
        {
            await Cluster.DelayAsync(_random.Between(TimeSpan.Zero, TimeSpan.FromSeconds(2)));
            RetiredDraws.Skip(_random, draws: _random.Chance(0.5) ? 0 : 1);
            var observer = _random.Pick<ServerId>([.. Cluster.Members]);
            if (service.ProcessOf(observer).IsUp)
            {
                await CheckAsync(service.Group, observer);
            }
        }
    }

    /// <summary>
    /// Keeps checking from which server the verdict would advise a recovery if the leader were lost now. Real losses are too rare
    /// to meet the short time in which a deposed leader has the longest log.
    /// </summary>
    public async Task CheckSurvivorsAsync()
    {
        while (true)
        {
            var elections = service.Group.Elections;
            await Cluster.UntilAsync(() => service.Group.Elections != elections);
            await Cluster.PauseAsync();
            var statuses = await Task.WhenAll(Cluster.Members.Select(service.Deployment.AskLocallyAsync));
            var followers = statuses.OfType<RaftStatus>().Where(static status => status.Role != RaftRole.Leader);
            var health = GroupHealth.Of(service.Name, [.. followers]);
            var survivors = health.Members.Where(static one => one.State == MemberState.Leaderless)
                .Select(static one => one.Status!).ToList();
            if (survivors.Find(one => health.NewestSurvivors.Contains(one.ServerId)) is { } advised
                && survivors.Find(other => LacksEntriesOf(advised, other)) is { } better)
            {
                Cluster.Report($"the verdict advises the wrong survivor; {advised.ServerId} instead of {better.ServerId}");
            }
        }
    }

    /// <summary>Checks the inputs of a healed group's verdict: in its statuses, and with a real cut.</summary>
    public async Task CheckInputsAsync()
    {
        var group = service.Group;
        if (group.Leader is not { } leader)
        {
            return;
        }

        var healthy = await SurveyAsync();
        for (var deadline = Cluster.Now + MaxClearingTime; healthy.Problem is not null; healthy = await SurveyAsync())
        {
            // Healing does not set the clocks right.
            if (healthy.Problem == healthy.Leader?.ClockProblem
                && group.Replicas.DistinctBy(one => Cluster.Clocks.OffsetOf(one.Id)).Count() > 1)
            {
                return;
            }

            if (Cluster.Now > deadline)
            {
                Cluster.Report($"the verdict keeps a problem that has ended; {healthy.Problem}; {group}");
                return;
            }

            await Cluster.DelayAsync(TimeSpan.FromSeconds(1));
        }

        if (group.Leader != leader)
        {
            return;
        }

        if (VerdictInputs.FindIgnored(healthy) is { } ignored)
        {
            Cluster.Report($"{ignored}; {group}");
        }

        var followers = group.Voters.FindAll(one => one != leader);
        var network = service.Hosts.Network;
        var links = followers.SelectMany(one => followers.Except([one]), static (from, to) => (From: from.Id, To: to.Id))
            .ToList();
        links.ForEach(link => network.Cut(link.From, link.To));
        await Cluster.DelayAsync(TimeSpan.FromSeconds(1.5));
        if (await SurveyAsync() is var cut && (cut.Tolerance > 0 || !cut.Needs(leader.Id)))
        {
            Cluster.Report($"the verdict misses a cut between the followers; {group}");
        }

        links.ForEach(link => network.Heal(link.From, link.To));
        await Cluster.DelayAsync(TimeSpan.FromSeconds(1));
        if (await NamesCutAsync())
        {
            await Cluster.DelayAsync(MaxDelay);
            if (await NamesCutAsync())
            {
                Cluster.Report($"the verdict keeps a cut that has ended; {group}");
            }
        }

        async Task<bool> NamesCutAsync() =>
            (await SurveyAsync()).Problem?.Contains("cannot reach", StringComparison.Ordinal) == true;

        Task<GroupHealth> SurveyAsync() => service.Deployment.SurveyAsync(leader.Id);
    }

    // The other's last entry may have been acknowledged, unless a later leader has written to the advised log (paper, 5.4.1).
    private static bool LacksEntriesOf(RaftStatus advised, RaftStatus other) => other.LastLogTerm > advised.LastLogTerm
        || (other.LastLogTerm == advised.LastLogTerm && other.LastLogIndex > advised.LastLogIndex);

    private static bool IsIntactVoter(MemberHealth member) =>
        member.Server.Suffrage == Suffrage.Voter && member.Status?.Journal == member.Server.Journal;

    private static string? FindWrongAdvice(GroupHealth health)
    {
        if (health.Problem is not { } problem || health.OtherHistory is not null)
        {
            return null;
        }

        var isDisputed = health.Leader?.Integrity.LastCheck?.Outcome == CheckOutcome.NoMajority;
        if (isDisputed && health.Members.Any(static one => one.State >= MemberState.Full)
            && !problem.Contains("--source", StringComparison.Ordinal))
        {
            return "the verdict hides a dispute";
        }

        var hasMajority = health.Members.Count(IsIntactVoter) >= Quorum.SizeOf(health.Voters);
        return hasMajority && problem.Contains("Lost quorum", StringComparison.Ordinal)
            ? "the verdict advises a recovery, although a majority has responded with its data"
            : null;
    }

    /// <summary>Checks <c>member prepare-stop</c>: the running voters must not be a bare majority with the observer.</summary>
    private static string? FindWrongRelease(GroupHealth health, ServerId observer, List<ServerId> down)
    {
        var running = health.Members.RemoveAll(one => one.Server.Suffrage != Suffrage.Voter || down.Contains(one.Server.Id));
        var isNeeded = running.Length == Quorum.SizeOf(health.Voters) && running.Length < health.Voters
            && running.Any(one => one.Server.Id == observer)
            && running.All(static one => one.State is not (MemberState.Empty or MemberState.Faulted));
        return isNeeded && !health.Needs(observer) ? "member prepare-stop releases a server that the quorum needs" : null;
    }

    private async Task CheckAsync(ReplicaGroup group, ServerId observer)
    {
        var stopped = group.Replicas.Where(static one => !one.Server.IsUp)
            .Select(static one => (one.Server, one.Server.IncarnationCount)).ToList();
        var (demoted, lastWriteStart) = (service.Demoted, service.LastWriteStart);
        var health = await service.Deployment.SurveyAsync(observer);
        var down = stopped.FindAll(static one => one.Server.IncarnationCount == one.IncarnationCount)
            .ConvertAll(static one => one.Server.Id);
        var violation = FindWrongAdvice(health) ?? FindWrongRelease(health, observer, down)
            ?? FindWrongTolerance(group, health, down) ?? FindWrongMembers(group, health, demoted)
            ?? FindWrongAvailability(group, health, lastWriteStart);
        if (violation is not null)
        {
            Cluster.Report($"{violation}; {observer} says of {group.Name}: tolerance {health.Tolerance}, {health.Problem}");
        }
    }

    private string? FindWrongTolerance(ReplicaGroup group, GroupHealth health, List<ServerId> down)
    {
        var reachable = health.Members.Count(member =>
            member.Server.Suffrage == Suffrage.Voter && !down.Contains(member.Server.Id) && !IsCutOff(member.Server.Id));
        return health.Tolerance > Math.Max(-1, reachable - Quorum.SizeOf(health.Voters))
            ? "the verdict claims more tolerance than exists"
            : null;

        // A new cluster may have replaced the group during the survey.
        bool IsCutOff(ServerId server) => group == service.Group && health.Leader?.ServerId is { } leader
            && service.Hosts.Network.CutFor(leader, server) > MaxDelay;
    }

    /// <summary>Compares a claim that every verdict has made for a while with what the group has done meanwhile.</summary>
    private string? FindWrongAvailability(ReplicaGroup group, GroupHealth health, TimeSpan lastWriteStart)
    {
        var isSure = health.Problem is null || health is { Tolerance: < 0, IsOutageUnconfirmed: false };
        if (!isSure || health.Leader is not { } leader || group != service.Group)
        {
            _streak = null;
            return null;
        }

        var claim = $"{leader.ServerId} {leader.Term} {health.Problem}";
        if (_streak is not { } streak || streak.Claim != claim || streak.Group != group)
        {
            _streak = (claim, Cluster.Now, leader.LastLogIndex, group);
            return null;
        }

        if (health.Problem is not null)
        {
            return lastWriteStart > streak.Since ? "the verdict is sure of an outage while clients write" : null;
        }

        return Cluster.Now - streak.Since > MaxDelay && group[leader.ServerId].Node?.LastApplied < streak.LastIndex
            && group[leader.ServerId].Node?.Term == leader.Term
                ? "the verdict stays healthy while the leader's entries wait"
                : null;
    }

    private string? FindWrongMembers(ReplicaGroup group, GroupHealth health, ServerId demotedBefore)
    {
        var nonvoters = health.Members.Where(static one => one.Server.Suffrage == Suffrage.Nonvoter);
        return group == service.Group && health.Problem is null
            && nonvoters.Any(one => one.Server.Id != demotedBefore && one.Server.Id != service.Demoted)
                ? "the verdict is healthy, although a server that was added as a voter does not vote"
                : null;
    }
}
