using Akka.Actor;
using Raft.Actors.Common.Logging;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Requests;
using Raft.Hosting.Health;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Serves the dashboard's data at <c>/dashboard</c>. <see cref="DashboardPage"/> serves the page itself.</summary>
/// <param name="history">The group's <see cref="HistoryActor"/>.</param>
/// <param name="health">Provides the disk usage.</param>
/// <param name="process">The process that hosts the group.</param>
internal sealed class DashboardEndpoints(IActorRef history, ServerHealth health, HostProcessInfo process)
{
    private static readonly TimeSpan HistoryTimeout = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan UnresponsiveAfter = TimeSpan.FromSeconds(3);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, DashboardEndpoints> resolve) =>
        routes.MapGet("/dashboard", context => resolve(context).ShowAsync(context));

    private static DashboardMember Show(Server server, RaftStatus? leader, Uri? page)
    {
        var isLeader = leader?.ServerId == server.Id;
        var follower = leader?.Followers.FirstOrDefault(item => item.ServerId == server.Id);
        return new(
            server.Id.Value, server.Address, page,
            Votes: server.Suffrage == Suffrage.Voter,
            Role: isLeader ? "leader"
                : leader is null ? "unknown"
                : follower?.LastContact < UnresponsiveAfter ? "follower"
                : "unreachable",
            MatchIndex: isLeader ? leader!.DurableIndex : follower?.MatchIndex,
            LastContactMs: (long?)follower?.LastContact?.TotalMilliseconds,
            Software: isLeader ? leader!.Software : follower?.Software,
            Build: isLeader ? leader!.Build : follower?.Build,
            Snapshot: follower?.Transfer is { } transfer ? new(transfer.Percent, ProgressText.Describe(transfer)) : null);
    }

    /// <summary>
    /// Combines the leader's result of the last consistency check with this server's own integrity problem.
    /// </summary>
    private static IntegrityStatus? IntegrityOf(RaftStatus? own, RaftStatus? leader) => own is null || leader is null
        ? (own ?? leader)?.Integrity
        : own.Integrity with
        {
            LastCheck = leader.Integrity.LastCheck,
            NotChecked = leader.Integrity.NotChecked,
            Problem = own.Integrity.Problem ?? (leader.Integrity.Problem is { } problem ? $"{leader.ServerId}: {problem}" : null),
        };

    private async Task ShowAsync(HttpContext context)
    {
        GroupHistory groupHistory;
        try
        {
            groupHistory = await history.Ask<GroupHistory>(GetHistory.Instance, HistoryTimeout, context.RequestAborted);
        }
        catch (AskTimeoutException)
        {
            const string Busy = "this server is too busy to report the group's status, or is shutting down";
            await JsonResponse.ErrorAsync(context, StatusCodes.Status503ServiceUnavailable, Busy, RaftOutcome.NotDone);
            return;
        }

        var own = groupHistory.Own;
        var leader = groupHistory.Leader;
        var latest = leader ?? own;
        var disk = health.GetDiskSpace();
        context.Response.Headers.CacheControl = "no-store";
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new DashboardView(
            DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), latest?.Group, process.GroupsIfSeveral, own?.ServerId.Value,
            own?.NotServing, own?.ReleaseConflict, ArchiveEndpoints.Show(own?.Archive),
            DataProgress: own?.DataProgress.Select(static progress => progress.ToString()),
            Integrity: IntegrityOf(own, leader) is { } integrity ? VerifyEndpoints.Show(integrity) : null,

            // An empty log means that the server is waiting to be added, not that it was removed.
            WasRemoved: own is { LastLogIndex: > 0 } && !health.IsMember(own),
            leader?.ServerId.Value, latest?.Term, latest?.CommitIndex, own?.LastApplied, own?.FirstLogIndex, own?.LastLogIndex,
            Snapshot: own?.Snapshot is { Index: > 0 } snapshot ? new(snapshot.Index, snapshot.Size) : null,
            Restore: own?.Restore is { } restore ? new(restore.BytesReceived, restore.Bytes) : null,
            Disk: disk is { } room ? new(room.Free, room.Total) : null,
            MayOperate: await process.MayOperate(context),
            Members: latest?.Configuration.Servers.Select(server =>
                Show(server, leader, process.DashboardUrlOf(server, latest.Configuration))),
            Samples: groupHistory.Samples.Select(static sample => new DashboardSample(
                sample.Time.ToUnixTimeMilliseconds(), sample.CommitIndex, sample.Leader, sample.EntriesPerSecond,
                (long?)sample.Pause?.TotalMilliseconds, sample.Times?.Median.TotalMilliseconds,
                sample.Times?.Slowest.TotalMilliseconds)),
            Events: groupHistory.Events.Select(
                static item => new DashboardEvent(item.Time.ToUnixTimeMilliseconds(), item.Text, item.IsWarning))));
    }
}
