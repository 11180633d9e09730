using Raft.Actors.Startup;
using Raft.Actors.Transport.Tls;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Hosting.Health;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Serves the list of groups at <c>/groups</c>, and the verdict on them at <c>/cluster</c>.</summary>
internal static class ClusterEndpoints
{
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    // When a member has failed, the checks that ask the node would only repeat that, and could delay the verdict.
    private static readonly HealthCheckKind[] ChecksWithoutNode =
    [
        HealthCheckKind.Handlers, HealthCheckKind.Outbox, HealthCheckKind.Quota, HealthCheckKind.Disk, HealthCheckKind.Archive,
    ];

    // Readiness is first, because a server that is not a member yet fails other checks for that reason.
    private static readonly HealthCheckKind[] AllLocalChecks =
    [
        .. ChecksWithoutNode.Prepend(HealthCheckKind.Ready)
            .Union(Enum.GetValues<HealthCheckKind>())
            .Except([HealthCheckKind.Members]),
    ];

    public static void Map(
        IEndpointRouteBuilder routes, Func<IReadOnlyList<StartedServer>> resolve, Func<StartedServer, string> kindOf,
        EndpointSettings settings)
    {
        routes.MapGet("/cluster", context => ShowAsync(context, resolve(), settings));
        routes.MapGet("/groups", context => JsonResponse.WriteAsync(
            context,
            StatusCodes.Status200OK,
            new GroupCatalog([.. resolve().Select(server => new ListedGroup(server.Settings.Group, kindOf(server)))])));
    }

    public static async Task<ClusterHealth> SurveyAsync(IEnumerable<StartedServer> servers, CancellationToken aborted)
    {
        var surveys = await Task.WhenAll(servers.Select(server =>
            ClusterHealth.SurveyAsync(server.System, server.Settings.Group, StatusTimeout, aborted)));
        return new([.. surveys.SelectMany(static survey => survey.Groups)]);
    }

    private static async Task ShowAsync(HttpContext context, IReadOnlyList<StartedServer> servers, EndpointSettings settings)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.AllowOnly("group");
        var only = target.Parameter("group");
        var selected = servers.Where(server => only is null || server.Settings.Group == only).ToList();
        if (selected.Count == 0)
        {
            var reason = only is null
                ? "this process is only a client; ask a process that runs a server"
                : $"this process has no server of group '{RequestTarget.Truncate(only)}'";
            throw new RequestRefusedException(StatusCodes.Status404NotFound, reason);
        }

        var cluster = await SurveyAsync(selected, context.RequestAborted);
        var local = selected.ConvertAll(static server => new ServerHealth(server.System, server.Settings.Group));
        var checks = cluster.State == ClusterHealth.Healthy ? AllLocalChecks : ChecksWithoutNode;
        var keyCheck = local[0].FindKeyProblemAsync(StatusTimeout, context.RequestAborted);
        var failedCheck = await FindFailedCheckAsync(local, checks, cluster.Verdict, context.RequestAborted);
        cluster = cluster with { FailedCheck = failedCheck };
        var self = servers[0].Settings.ServerId;
        context.Response.Headers.CacheControl = "no-store";
        var advice = local.SelectMany(static health => health.Advice.Values).Distinct()
            .Append(UpgradeProgress.Advise(cluster.Groups));
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new VerdictView(
            cluster.Verdict,
            cluster.State,
            [.. advice.OfType<string>()],
            cluster.Weakest.Tolerance,
            LimitedBy: cluster.Weakest.Name,
            Server: self.Value,
            NeededBy: [.. cluster.FindGroupsThatNeed(self).Select(static group => group.Name)],
            KeyProblem: await keyCheck,
            [.. cluster.Groups.Select(group => Show(group, settings))]));
    }

    /// <summary>Describes why <c>/health</c> fails on this server, unless the verdict does; otherwise null.</summary>
    private static async Task<string?> FindFailedCheckAsync(
        List<ServerHealth> groups, HealthCheckKind[] checks, string verdict, CancellationToken aborted)
    {
        var problems = await Task.WhenAll(checks.SelectMany(_ => groups, DescribeAsync));
        return problems.OfType<string>().FirstOrDefault()
            ?? (CertificateMeter.DaysLeft <= 0 ? "But this server's certificate has expired; replace it." : null)
            ?? (groups is [{ CertificateProblem: { } certificate }, ..] ? $"But {certificate.TrimEnd('.')}." : null);

        async Task<string?> DescribeAsync(HealthCheckKind check, ServerHealth health) =>
            await health.FindProblemAsync(check, StatusTimeout, aborted) is { } problem
            && !verdict.Contains(problem, StringComparison.Ordinal)
                ? $"But in {health.Group}, {problem.TrimEnd('.')}."
                : null;
    }

    private static GroupView Show(GroupHealth group, EndpointSettings settings) => new(
        group.Name,
        group.Tolerance,
        group.HasQuorum,
        IsAwaitingRestore: group.Leader?.Configuration.IsWaiting == true,
        group.Problem,
        group.Leader?.ServerId.Value,
        group.Leader?.Term,
        group.Leader?.CommitIndex,
        UpgradeProgress.Of(group) is { } upgrade ? Show(upgrade) : null,
        ArchiveEndpoints.Show(
            group.Leader?.Archive
                ?? group.Members.Select(static member => member.Status?.Archive).MinBy(static archive => archive?.Lag)),
        [
            .. group.Members.Select(member => new MemberView(
                member.Server.Id.Value,
                member.Server.Address,
                Page: group.Leader is { } leader ? settings.DashboardUrlOf(member.Server, leader.Configuration) : null,
                Votes: member.Server.Suffrage == Suffrage.Voter,
                GroupHealth.NameOf(member.State),
                member.Status?.LastLogTerm,
                member.Status?.LastLogIndex,
                member.Status?.LastApplied)),
        ]);

    private static UpgradeView Show(UpgradeProgress upgrade) => new(
        upgrade.Level, upgrade.NewestLevel, upgrade.Waiting, upgrade.Obstacle, upgrade.CanRollBack, upgrade.MemberAhead,
        upgrade.SilentMember, upgrade.IsFinished, upgrade.Summary);
}
