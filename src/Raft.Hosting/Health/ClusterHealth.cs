using System.Collections.Concurrent;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Transport.Peers;

namespace Raft.Hosting.Health;

/// <summary>The verdict on all groups of a process: how many more servers may fail, and what limits that.</summary>
internal sealed record ClusterHealth(ImmutableArray<GroupHealth> Groups)
{
    public const string Healthy = "healthy";
    public const string Warning = "warning";
    public const string Degraded = "degraded";
    public const string Unavailable = "unavailable";

    /// <summary>
    /// A sentence about a failed health check of the server that was asked; null if there is none. It has a state of its own,
    /// <see cref="Warning"/>, because it costs no redundancy, and a rolling deploy may be what fixes it.
    /// </summary>
    public string? FailedCheck { get; init; }

    /// <summary>The group that tolerates the fewest failures.</summary>
    public GroupHealth Weakest => Groups.MinBy(static group => (group.Tolerance, group.Problem is null))!;

    public string State
    {
        get
        {
            if (Weakest.Tolerance < 0)
            {
                return Unavailable;
            }

            if (Troubled is not null)
            {
                return Degraded;
            }

            return FailedCheck is null && ArchiveMismatch is null && ArchiveLoss is null ? Healthy : Warning;
        }
    }

    /// <summary>The verdict in one line.</summary>
    public string Verdict
    {
        get
        {
            var verdict = Troubled is { } group
                ? $"{State}: {DescribeTolerance()}. In {group.Name}, {(group with { Recovery = ChooseRecovery() }).Problem}."
                : $"{State}: {DescribeTolerance()}.";
            var cause = Troubled?.RemoteQuarantine is { } quarantine ? $"{quarantine}." : null;
            string?[] sentences = [verdict, cause, OtherViews, ArchiveMismatch, FailedCheck, ArchiveLoss, .. Backfills];
            return string.Join(' ', sentences.OfType<string>());
        }
    }

    private string? OtherViews => Troubled is { Tolerance: < 0, Leader: null } group
        && group.Members.Count(static member => member is { State: MemberState.Unreachable, Server.Suffrage: Suffrage.Voter })
            >= Quorum.SizeOf(Math.Max(1, group.Voters))
            ? "If the unreachable servers run, they may still serve; ask one of them."
            : null;

    /// <summary>A sentence about a follower that could not restore its leader's archive; null if there is none.</summary>
    private string? ArchiveMismatch => (
        from groupHealth in Groups
        from member in groupHealth.Members
        let problem = FindArchiveMismatch(groupHealth.Leader?.Archive, member.Status)
        where problem is not null
        select $"But in {groupHealth.Name}, {member.Server.Id} reports that {problem}.").FirstOrDefault();

    /// <summary>A sentence about lost restore points; null if there is none. They fail no health check.</summary>
    private string? ArchiveLoss => Groups.Where(static group => group.Leader?.Archive?.Loss is not null)
        .Select(static group => $"But in {group.Name}, {group.Leader!.Archive!.Loss}.").FirstOrDefault();

    /// <summary>A sentence about each task that runs on the leaders' data.</summary>
    private IEnumerable<string> Backfills => Groups.SelectMany(static group => group.Leader?.DataProgress ?? [])
        .Select(static progress => $"In progress: {progress}.");

    // The usual advice for one group is to replace a server, which could destroy the only right state of another.
    private GroupHealth? Troubled => Groups.Where(static group => group.Problem is not null)
        .MinBy(static group => (group.Tolerance >= 0, group.OtherHistory is null, group.Dispute is null, group.Tolerance));

    /// <summary>Returns the groups for whose sake a server must not be stopped yet.</summary>
    public IEnumerable<GroupHealth> FindGroupsThatNeed(ServerId server)
    {
        // A server whose release cannot read the state still votes, so the quorum alone would not stop a rolling deploy. That
        // server must be restarted, even if it is the only one that can read another group.
        var needsRollback = Groups.SelectMany(static group => group.Members)
            .Any(member => member.Server.Id == server && member.Status?.IsReleaseRefused == true);
        return Groups.Where(group => group.Needs(server) || (!needsRollback && group.NeedsReleaseOf(server)));
    }

    /// <summary>Asks every member of a group for its status. It needs no quorum.</summary>
    /// <param name="system">The actor system of this process's server.</param>
    /// <param name="group">The group's name.</param>
    /// <param name="timeout">The time after which a server counts as unreachable.</param>
    /// <param name="cancellationToken">Cancels the wait.</param>
    public static async Task<ClusterHealth> SurveyAsync(
        ActorSystem system, string group, TimeSpan timeout, CancellationToken cancellationToken)
    {
        var provider = ((ExtendedActorSystem)system).Provider;
        var self = provider.DefaultAddress.ToString();
        var process = system.HasExtension<RaftExtension>() ? RaftExtension.Get(system).Process : null;
        ImmutableArray<string> contacts = [self, .. process?.ContactsOf(group) ?? []];
        var responses = new ConcurrentDictionary<string, object>();
        var health = await new GroupSurvey(group, self, AskAsync, delay => Task.Delay(delay, cancellationToken))
            .RunAsync(contacts);
        var report = process?.ReportOf(group);
        health = health.WithResponses(responses) with
        {
            Unformed = health.Members.IsEmpty ? ExplainUnformed() : null,
            RemoteQuarantine = RemoteQuarantines.Of(system).FindProblem(),
            OtherHistory = report?.OtherHistory,
            Nonmembers = health.Members.Length == 1 ? report?.Nonmembers : null,
        };
        return new([health]);

        string ExplainUnformed()
        {
            var own = responses.GetValueOrDefault(self);
            if (own is Messages.Unavailable down)
            {
                return $"this server's node does not run: {down.Reason.TrimEnd('.')}";
            }

            var silent = contacts.Distinct().Where(address => responses.GetValueOrDefault(address) is not RaftStatus)
                .Select(static address => address.Split('@')[^1]).ToList();
            var reason = (own as RaftStatus)?.NotServing ?? report?.AwaitedForBootstrap;
            return "no server that responds is a member yet. "
                + (silent is []
                    ? "Wait until the group has formed, or add this server on a member"
                    : $"Start the server at {string.Join(" and at ", silent)}, or check the network")
                + (reason is null ? null : $". This server reports: {reason}");
        }

        async Task<RaftStatus?> AskAsync(string address, GetStatus request)
        {
            try
            {
                var server = RaftClient.ResolveServer(system, address, group);
                var response = await server.AskRemoteAsync(request, timeout, cancellationToken);

                // The response to a forwarded request is about another server.
                if (!request.MayBeForwarded)
                {
                    responses[address] = response;
                }

                return response as RaftStatus;
            }
            catch (AskTimeoutException)
            {
                return null;
            }
        }
    }

    private string DescribeTolerance()
    {
        var weakest = Weakest;
        if (weakest.Tolerance < 0)
        {
            var lost = Groups.Count(static group => group.Tolerance < 0);
            var observer = weakest.Observer is { } id ? GroupHealth.Label(id) : "this server";
            return (Groups.Length == 1 ? "the group cannot serve" : $"{lost} of {Groups.Length} groups cannot serve")
                + (Groups.Any(static group => group.IsOutageUnconfirmed) ? $", as far as {observer} can see" : null);
        }

        var isLimiting = Groups.Any(group => group.Tolerance != weakest.Tolerance);
        var limit = isLimiting ? $" (limited by {weakest.Name})" : null;
        return weakest.Tolerance switch
        {
            0 when Troubled is null && weakest.Voters == 1 => $"one server, without redundancy{limit}. Three survive a failure",
            0 when Troubled is null => $"{weakest.Voters} voters, without redundancy{limit}. Three survive a failure",
            0 => $"no more servers may fail{limit}",
            1 => $"1 more server may fail{limit}",
            var several => $"{several} more servers may fail{limit}",
        };
    }

    private static string? FindArchiveMismatch(ArchiveStatus? leaders, RaftStatus? member)
    {
        if (leaders is { NotArchived: null } && member is { Archive: null or { NotArchived: not null } })
        {
            return $"it would not continue the log archive: {member.Archive?.NotArchived ?? "raft.backup.url is not set"}";
        }

        return member?.Archive is { DiffersFromLeader: true } archive ? archive.Problem : null;
    }

    // A survivor that is the newest in one group may lack acknowledged writes of another.
    private string? ChooseRecovery()
    {
        var lost = Groups.RemoveAll(static group => group.NewestSurvivors.IsEmpty);
        if (lost.IsEmpty || Troubled!.NewestSurvivors.IsEmpty)
        {
            return null;
        }

        var common = lost[0].NewestSurvivors.RemoveAll(server => lost.Any(group => !group.NewestSurvivors.Contains(server)));
        return common is [var survivor, ..]
            ? $"recover from {GroupHealth.Label(survivor)}"
            : "recover each group by itself, because no survivor is the newest in all: "
                + string.Join(", ", lost.Select(static group => $"{group.Name} from {group.NewestSurvivors[0]}"));
    }
}
