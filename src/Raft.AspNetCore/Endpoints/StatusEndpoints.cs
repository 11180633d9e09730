using Raft.Actors.Common.Logging;
using Raft.Actors.Transport.Tls;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Hosting.Health;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The endpoints <c>/status</c>, <c>/health</c>, <c>/health/live</c> and <c>/health/ready</c>.</summary>
/// <param name="gateway">The gateway to the local node.</param>
/// <param name="health">Evaluates the server's health checks.</param>
/// <param name="settings">The endpoint settings.</param>
/// <param name="process">The process that hosts the group.</param>
internal sealed class StatusEndpoints(
    RaftGateway gateway, ServerHealth health, EndpointSettings settings, HostProcessInfo process)
{
    private const string Healthy = "ok";
    private static readonly TimeSpan StatusTimeout = TimeSpan.FromSeconds(2);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, StatusEndpoints> resolve)
    {
        routes.MapGet("/status", context => resolve(context).StatusAsync(context));
        routes.MapGet("/health", context => resolve(context).HealthAsync(context));

        // The probes need no role, because orchestrators call them without credentials.
        var open = new RequiredRole(Role.None, Role.Operate);
        routes.MapGet("/health/live", context => resolve(context).LiveAsync(context)).WithMetadata(open, ClientProbe.Live);
        routes.MapGet("/health/ready", context => resolve(context).ReadyAsync(context)).WithMetadata(open, ClientProbe.Ready);
    }

    private static double? Milliseconds(TimeSpan? span) => span is { } value ? Math.Round(value.TotalMilliseconds, 1) : null;

    private static string? Id(ServerId id) => id.IsNone ? null : id.Value;

    private static string Name<T>(T value)
        where T : struct, Enum
    {
        var name = value.ToString();
        return char.ToLowerInvariant(name[0]) + name[1..];
    }

    private static ServerView Show(Server server) => new(
        server.Id.Value, server.Address, Name(server.Suffrage), server.Journal.IsNone ? null : server.Journal.ToString(),
        server.Metadata.Count == 0 ? null : server.Metadata);

    private static FollowerView Show(FollowerStatus follower) => new(
        follower.ServerId.Value, Name(follower.State), follower.Problem, follower.MatchIndex, follower.NextIndex,
        Milliseconds(follower.LastContact), follower.Software, follower.Build, follower.UnsupportedTypeCount,
        Snapshot: follower.Transfer is { } transfer
            ? new(transfer.Index, transfer.BytesSent, transfer.Bytes, transfer.Percent, ProgressText.Describe(transfer))
            : null);

    private Task<(RaftStatus? Status, string? Reason)> GetStatusAsync(HttpContext context) =>
        gateway.StatusAsync(Deadline.After(settings.RequestTimeout).AtMost(StatusTimeout), context.RequestAborted);

    private async Task<string?> GetProblemAsync(HealthCheckKind check, HttpContext context)
    {
        var others = GetOtherGroupsProblemAsync(check, context);
        return await health.FindProblemAsync(check, StatusTimeout, context.RequestAborted) ?? await others;
    }

    private async Task<string?> GetOtherGroupsProblemAsync(HealthCheckKind check, HttpContext context)
    {
        var problems = await Task.WhenAll(process.OtherGroupsOf(context).Select(
            async other => await other.FindProblemAsync(check, StatusTimeout, context.RequestAborted) is { } problem
                ? $"{other.Group}: {problem}"
                : null));
        return Array.Find(problems, static problem => problem is not null);
    }

    /// <summary>Runs every health check, and reports "ok", advice or the problem for each.</summary>
    private async Task HealthAsync(HttpContext context)
    {
        var results = new Dictionary<string, object>();
        var isHealthy = true;
        foreach (var check in Enum.GetValues<HealthCheckKind>())
        {
            var problem = await GetProblemAsync(check, context);
            isHealthy &= problem is null;
            results[Name(check)] = problem ?? (health.Advice.TryGetValue(check, out var advice) ? $"advice: {advice}" : Healthy);
        }

        if (health.CertificateProblem is { } certificate)
        {
            results["certificate"] = certificate;
            isHealthy = false;
        }

        if (CertificateMeter.DaysLeft is { } days)
        {
            results["certificateDaysLeft"] = (long)Math.Floor(days);
            isHealthy &= days > 0;
        }

        await JsonResponse.WriteAsync(
            context, isHealthy ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, results);
    }

    // Probes are unauthenticated, and a failure's reason may quote an exception from the application's state machine, which
    // can contain application data.
    private async Task<string?> RedactAsync(string? reason, HttpContext context) =>
        reason is null || await process.MaySeeReasons(context) ? reason : ClientProbe.HiddenReason;

    private async Task LiveAsync(HttpContext context)
    {
        var reason = await RedactAsync(await GetProblemAsync(HealthCheckKind.Live, context), context);
        await JsonResponse.WriteAsync(
            context,
            reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            new LivenessView(reason is null, reason));
    }

    private async Task ReadyAsync(HttpContext context)
    {
        var (status, error) = await GetStatusAsync(context);
        var reason = status is null ? error : health.FindReadinessProblem(status);
        reason ??= await GetOtherGroupsProblemAsync(HealthCheckKind.Ready, context);
        reason = await RedactAsync(reason, context);
        await JsonResponse.WriteAsync(
            context,
            reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            new ReadinessView(reason is null, reason, status is null ? null : Id(status.LeaderId)));
    }

    private async Task StatusAsync(HttpContext context)
    {
        var (status, error) = await GetStatusAsync(context);
        if (status is null)
        {
            await JsonResponse.ErrorAsync(context, StatusCodes.Status503ServiceUnavailable, error!, RaftOutcome.NotDone);
            return;
        }

        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new StatusView(
            status.Group, process.GroupsIfSeveral,
            Identity: status.Identity.IsNone ? null : status.Identity.ToString(),
            Journal: status.Journal.IsNone ? null : status.Journal.ToString(),
            status.ServerId.Value, Name(status.Role), health.IsMember(status), status.Term, Id(status.VotedFor),
            Id(status.LeaderId), status.LeaderAddress,
            LeaderMetadata: status.Leader?.Metadata is { Count: > 0 } metadata ? metadata : null,
            Milliseconds(status.LastLeaderContact), status.IsDiskFull, status.IsLogFull, status.SnapshotProblem,
            ArchiveEndpoints.Show(status.Archive), status.CommitIndex, status.LastApplied, status.DurableIndex,
            status.FirstLogIndex, status.LastLogIndex, status.LastLogTerm, status.InFlight,
            Snapshot: status.Snapshot.Index == 0 ? null : status.Snapshot,
            status.NotServing, status.Lagging, status.Slow, status.Shedding, status.ReleaseConflict,
            status.DataProgress.Select(static progress =>
                new ProgressView(Name(progress.Activity), progress.Table, progress.Rows, progress.TotalRows)),
            status.LeaderPriority, status.UnreachablePeers.Select(static peer => peer.Value), status.Software,
            status.Upgrade.Level, status.Upgrade.SupportedLevel, status.Upgrade.CanRollBack, status.Upgrade.Waiting,
            status.Build, VerifyEndpoints.Show(status.Integrity), status.Configuration.StateMachineVersion, status.Restore,
            status.Failure, status.Configuration.Servers.Select(Show),
            Followers: status.Followers.IsDefaultOrEmpty ? null : status.Followers.Select(Show),
            process.Cluster()));
    }
}
