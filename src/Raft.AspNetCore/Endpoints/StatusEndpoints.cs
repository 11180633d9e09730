using Raft.Actors.Health;
using Raft.Actors.Protocol;
using Raft.Actors.Remoting.Sockets.Tls;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The endpoints <c>/status</c>, <c>/health</c>, <c>/health/live</c> and <c>/health/ready</c>.</summary>
/// <param name="gateway">The gateway to the local node.</param>
/// <param name="health">Evaluates the server's health checks.</param>
/// <param name="settings">The endpoint settings.</param>
/// <param name="process">The process that hosts the group.</param>
internal sealed class StatusEndpoints(RaftGateway gateway, ServerHealth health, EndpointSettings settings, ServedProcess process)
{
    private const string Well = "ok";
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(2);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, StatusEndpoints> of)
    {
        routes.MapGet("/status", context => of(context).StatusAsync(context));
        routes.MapGet("/health", context => of(context).HealthAsync(context));

        // The probes need no role, because orchestrators call them without credentials.
        var open = new RoleNeeded(Role.None, Role.Operate);
        routes.MapGet("/health/live", context => of(context).LiveAsync(context)).WithMetadata(open);
        routes.MapGet("/health/ready", context => of(context).ReadyAsync(context)).WithMetadata(open);
    }

    private static double? Milliseconds(TimeSpan? span) => span is { } value ? Math.Round(value.TotalMilliseconds, 1) : null;

    private static string? Id(Actors.Model.ServerId id) => id.IsNone ? null : id.Value;

    private static string Name<T>(T value)
        where T : struct, Enum
    {
        var name = value.ToString();
        return char.ToLowerInvariant(name[0]) + name[1..];
    }

    private Task<(RaftStatus? Status, string? Reason)> AskAsync(HttpContext context) =>
        gateway.StatusAsync(Deadline.After(settings.RequestTimeout).AtMost(Patience), context.RequestAborted);

    private Task<string?> WhyNotAsync(HealthQuestion question, HttpContext context) =>
        health.WhyNotAsync(question, Deadline.After(settings.RequestTimeout).AtMost(Patience).Remaining, context.RequestAborted);

    /// <summary>Runs every health check, and reports "ok" or the problem for each.</summary>
    private async Task HealthAsync(HttpContext context)
    {
        var answers = new Dictionary<string, object>();
        foreach (var question in Enum.GetValues<HealthQuestion>())
        {
            answers[Name(question)] = await WhyNotAsync(question, context) ?? Well;
        }

        var isWell = answers.Values.All(static answer => answer is Well);
        if (CertificateMeter.DaysLeft is { } days)
        {
            answers["certificateDaysLeft"] = (long)Math.Floor(days);
            isWell &= days > 0;
        }

        await JsonAnswer.WriteAsync(
            context, isWell ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable, answers);
    }

    // Probes are unauthenticated, and a reason may quote an exception from the application's state machine, including its
    // data.
    private async Task<string?> ShownAsync(string? reason, HttpContext context) =>
        reason is null || await process.MaySeeReasons(context) ? reason : "the read role is required to see the reason";

    private async Task LiveAsync(HttpContext context)
    {
        var reason = await ShownAsync(await WhyNotAsync(HealthQuestion.Live, context), context);
        await JsonAnswer.WriteAsync(
            context,
            reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            new { Live = reason is null, Reason = reason });
    }

    private async Task ReadyAsync(HttpContext context)
    {
        var (status, silence) = await AskAsync(context);
        var reason = status is null ? silence : health.WhyNotReady(status);
        reason ??= await health.WhyElseNotAsync(HealthQuestion.Ready, Patience, context.RequestAborted);
        reason = await ShownAsync(reason, context);
        await JsonAnswer.WriteAsync(
            context,
            reason is null ? StatusCodes.Status200OK : StatusCodes.Status503ServiceUnavailable,
            new { Ready = reason is null, Reason = reason, Leader = status is null ? null : Id(status.LeaderId) });
    }

    private async Task StatusAsync(HttpContext context)
    {
        var (status, silence) = await AskAsync(context);
        if (status is null)
        {
            await JsonAnswer.ErrorAsync(context, StatusCodes.Status503ServiceUnavailable, silence!, Outcome.NotDone);
            return;
        }

        await JsonAnswer.WriteAsync(context, StatusCodes.Status200OK, new
        {
            status.Group,
            Groups = process.SeveralGroups,
            Identity = status.Identity.IsNone ? null : status.Identity.ToString(),
            Journal = status.Journal.IsNone ? null : status.Journal.ToString(),
            ServerId = status.ServerId.Value,
            Role = Name(status.Role),
            IsMember = health.IsMember(status),
            status.Term,
            VotedFor = Id(status.VotedFor),
            Leader = Id(status.LeaderId),
            status.LeaderAddress,
            LastLeaderContactMs = Milliseconds(status.LastLeaderContact),
            status.IsResting,
            status.CommitIndex,
            status.LastApplied,
            status.DurableIndex,
            status.FirstLogIndex,
            status.LastLogIndex,
            status.LastLogTerm,
            status.InFlight,
            Snapshot = status.Snapshot.Index == 0
                ? null
                : new { status.Snapshot.Index, status.Snapshot.Term, status.Snapshot.Size },
            status.NotServing,
            status.Software,
            status.Build,
            Integrity = VerifyEndpoints.Show(status.Integrity),
            status.Configuration.StateMachineVersion,
            Restore = status.Restore is { } restore ? new { restore.RestoreId, restore.BytesTaken, restore.Bytes } : null,
            StateMachineFailure = status.Failure is { } failure ? new { failure.Index, failure.Term, failure.Reason } : null,
            Servers = status.Configuration.Servers.Select(static server => new
            {
                Id = server.Id.Value,
                server.Address,
                Suffrage = Name(server.Suffrage),
                Journal = server.Journal.IsNone ? null : server.Journal.ToString(),
            }),
            Followers = status.Followers.IsDefaultOrEmpty ? null : status.Followers.Select(static follower => new
            {
                Id = follower.ServerId.Value,
                State = Name(follower.State),
                follower.MatchIndex,
                follower.NextIndex,
                LastContactMs = Milliseconds(follower.LastContact),
                follower.Software,
                follower.Build,
                follower.LacksTypes,
                Snapshot = follower.Transfer is { } transfer
                    ? new { transfer.Index, transfer.BytesSent, transfer.Bytes, transfer.Percent }
                    : null,
            }),
            Cluster = process.Cluster(),
        });
    }
}
