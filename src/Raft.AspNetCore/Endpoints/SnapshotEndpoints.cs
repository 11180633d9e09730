using System.Globalization;
using Microsoft.AspNetCore.Http.Features;
using Raft.Actors.Client;
using Raft.Actors.Model;
using Raft.Actors.Protocol;
using Raft.Actors.Snapshots;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The operator endpoints for snapshots: <c>POST /snapshots</c> takes one, <c>GET /snapshots/latest</c> downloads the latest,
/// <c>POST /snapshots/export</c> downloads the current state, and <c>PUT /snapshots/latest</c> restores the group from a
/// file.
/// </summary>
internal sealed partial class SnapshotEndpoints(RaftGateway gateway, EndpointSettings settings)
{
    /// <summary>The timeout for taking or restoring a snapshot. It is long, because the state may be large.</summary>
    public static readonly TimeSpan SnapshotTimeout = TimeSpan.FromMinutes(10);

    // The timeout for one step of a restore, long enough to cover an election. The last step reads the whole state, so it
    // uses SnapshotTimeout.
    private static readonly TimeSpan StepTimeout = TimeSpan.FromSeconds(30);

    // How long an import waits for the group to reach the snapshot's state machine version. A newly bootstrapped group raises
    // its version almost immediately.
    private static readonly TimeSpan VersionUpgradeTimeout = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    /// <summary>Whether the group is a partition, whose snapshots cannot be imported and so are not exported either.</summary>
    public bool IsPartition { get; init; }

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, SnapshotEndpoints> resolve)
    {
        routes.MapPost("/snapshots", context => resolve(context).TakeAsync(context));
        routes.MapPost("/snapshots/export", context => resolve(context).ExportCurrentAsync(context));
        routes.MapGet("/snapshots/latest", context => resolve(context).ExportAsync(context));
        routes.MapPut("/snapshots/latest", context => resolve(context).ImportAsync(context));
    }

    private static RequestTarget Target(HttpContext context) => context.Features.GetRequired<RequestTargetFeature>().Target;

    [LoggerMessage(LogLevel.Error, "Failed to export the snapshot of group {Group} at offset {Offset}: {Reason}")]
    private static partial void LogExportFailed(ILogger logger, string group, long offset, string reason);

    private async Task TakeAsync(HttpContext context)
    {
        gateway.RequireLocalNode();
        Target(context).AllowOnly();
        await RespondAsync(
            context, await gateway.AskLocalAsync(new TakeSnapshot(), Deadline.After(SnapshotTimeout), context.RequestAborted));
    }

    /// <summary>
    /// Sends a snapshot that contains every write acknowledged before the request. Taking and downloading the snapshot are
    /// one request, because a load balancer could send a second request to another server.
    /// </summary>
    private async Task ExportCurrentAsync(HttpContext context)
    {
        RequireUnpartitioned();
        Target(context).AllowOnly();
        var response = await gateway.AskLeaderAsync(new VerifyLeader(), StepTimeout, context.RequestAborted);
        if (response is GatewayResponse.Replied { Reply: LeaderVerified verified })
        {
            await EnsureSnapshotAsync(verified.CommitIndex, context.RequestAborted);
            await ExportAsync(context);
        }
        else
        {
            throw NotCurrent(StatusCodes.Status503ServiceUnavailable, $"no leader confirmed the commit index: {Cause(response)}");
        }
    }

    /// <summary>
    /// Waits until this server has applied the entry at an index, and takes a snapshot unless its newest snapshot already
    /// covers that entry.
    /// </summary>
    /// <exception cref="RequestRefusedException">The server does not catch up in time, or the snapshot fails.</exception>
    private async Task EnsureSnapshotAsync(long index, CancellationToken aborted)
    {
        var (catchUp, deadline) = (Deadline.After(StepTimeout), Deadline.After(SnapshotTimeout));
        while (true)
        {
            var (status, error) = await gateway.StatusAsync(Deadline.After(settings.RequestTimeout), aborted);
            if (status is null)
            {
                throw NotCurrent(StatusCodes.Status503ServiceUnavailable, error!);
            }

            if (status.Snapshot.Index >= index)
            {
                return;
            }

            if (status.LastApplied >= index)
            {
                switch (await gateway.AskLocalAsync(new TakeSnapshot(), deadline, aborted))
                {
                    case GatewayResponse.Replied { Reply: SnapshotTaken taken } when taken.Index >= index:
                        return;
                    case GatewayResponse.Failed { Failure: SnapshotNotTaken { IsRedundant: true } }
                        when deadline.Remaining > PollInterval:
                        break;
                    case var failure:
                        throw NotCurrent(StatusCodes.Status409Conflict, Cause(failure));
                }
            }
            else if (catchUp.Remaining == TimeSpan.Zero)
            {
                throw NotCurrent(
                    StatusCodes.Status503ServiceUnavailable,
                    $"server {status.ServerId} has applied entry {status.LastApplied} of {index} after "
                        + $"{StepTimeout.TotalSeconds:0} s ({status.NotServing ?? "it lags behind the leader"})");
            }

            await Task.Delay(PollInterval, aborted);
        }
    }

    private static string Cause(GatewayResponse response) => response switch
    {
        GatewayResponse.Failed failed => failed.Failure.Message,
        GatewayResponse.NoResponse noResponse => noResponse.Error,
        _ => $"unexpected response {response}",
    };

    private static RequestRefusedException NotCurrent(int status, string cause) => new(
        status,
        $"failed to export the current state: {cause}. Try again or ask another server; "
            + "'snapshot export --stale' (GET snapshots/latest) accepts an older state");

    /// <summary>
    /// Streams the latest snapshot in chunks. A failure after the first chunk aborts the connection, so that a partial file
    /// is not mistaken for a complete one.
    /// </summary>
    private async Task ExportAsync(HttpContext context)
    {
        RequireUnpartitioned();
        Target(context).AllowOnly();
        var response = await ReadChunkAsync(context, 0, 0);
        if (response is not GatewayResponse.Replied { Reply: SnapshotChunkRead chunk })
        {
            await RespondAsync(context, response);
            return;
        }

        // Two chunks are in memory: one is sent while the next is read.
        context.Features.Get<RequestMemory>()?.Reserve(2L * chunk.Bytes.Length);
        var head = SnapshotFile.Head(new SnapshotFileHead(gateway.Group, chunk.Content));
        context.Response.ContentType = "application/octet-stream";
        context.Response.Headers.CacheControl = "no-store";
        context.Response.ContentLength = head.Length + chunk.Content.Bytes;
        context.Response.Headers.ContentDisposition = string.Create(
            CultureInfo.InvariantCulture, $"attachment; filename=\"{gateway.Group}-{chunk.Content.Index}.raftsnap\"");
        await context.Response.Body.WriteAsync(head, context.RequestAborted);
        while (true)
        {
            await context.Response.Body.WriteAsync(chunk.Bytes, context.RequestAborted);
            var next = chunk.Offset + chunk.Bytes.Length;
            if (next == chunk.Content.Bytes)
            {
                return;
            }

            var more = await ReadChunkAsync(context, chunk.Number, next);
            if (more is not GatewayResponse.Replied { Reply: SnapshotChunkRead { Bytes.IsEmpty: false } following })
            {
                var logger = context.RequestServices.GetRequiredService<ILogger<SnapshotEndpoints>>();
                LogExportFailed(logger, gateway.Group, next, Cause(more));
                context.Abort();
                return;
            }

            chunk = following;
        }
    }

    private void RequireUnpartitioned()
    {
        if (IsPartition)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"group '{gateway.Group}' is a partition, and a partition's snapshot is not a backup: it cannot be imported "
                    + "(docs/operations/backup.md)");
        }
    }

    private Task<GatewayResponse> ReadChunkAsync(HttpContext context, long number, long offset) =>
        gateway.AskLocalAsync(new ReadSnapshot(number, offset), Deadline.After(settings.RequestTimeout), context.RequestAborted);

    private async Task ImportAsync(HttpContext context)
    {
        RequireUnpartitioned();
        var target = Target(context);
        target.AllowOnly("from");
        var expected = target.Parameter("from") ?? gateway.Group;
        if (!ServerId.IsValid(expected))
        {
            throw Refused($"from '{RequestTarget.Truncate(expected)}' is not a valid group name");
        }

        // The file can be as large as the state, but it is streamed: only Kestrel's read-ahead is in memory.
        context.Features.Get<RequestMemory>()?.Reserve(settings.ReadAheadBytes);
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = null;
        }

        var (body, aborted) = (context.Request.Body, context.RequestAborted);
        var head = await ReadHeaderAsync(body, aborted);
        if (head.Group != expected)
        {
            throw Refused(target.Parameter("from") is null
                ? $"the snapshot belongs to group '{head.Group}', but this is '{gateway.Group}'; to import it anyway, add "
                    + $"?from={head.Group}"
                : $"the snapshot belongs to group '{head.Group}', but 'from' is '{expected}'");
        }

        var content = head.Content;
        if (target.Parameter("from") is null && await FindIdentityMismatchAsync(content, aborted) is { } localIdentity)
        {
            throw Refused(
                $"the snapshot belongs to a different group that is also named '{head.Group}' "
                + $"(identity {content.Configuration.Identity}; this group's is {localIdentity}); "
                + $"to import it anyway, add ?from={head.Group}");
        }

        await CheckVersionAsync(content, aborted);
        await RespondAsync(context, await SendAsync(body, content, aborted));
    }

    /// <summary>
    /// Rejects a snapshot with a higher state machine version than the group's. Some servers might be unable to read it, and
    /// would halt.
    /// </summary>
    private async Task CheckVersionAsync(SnapshotDescriptor content, CancellationToken aborted)
    {
        var needed = content.Configuration.StateMachineVersion;
        var deadline = Deadline.After(VersionUpgradeTimeout);
        while (needed > 0)
        {
            var (status, error) = await gateway.StatusAsync(deadline.AtMost(settings.RequestTimeout), aborted);
            if (status?.Configuration.StateMachineVersion >= needed)
            {
                return;
            }

            if (deadline.Remaining <= PollInterval)
            {
                throw new RequestRefusedException(StatusCodes.Status409Conflict, status is null ? error! :
                    $"the snapshot has state machine version {needed}, but this group is at version "
                    + $"{status.Configuration.StateMachineVersion}: upgrade all servers to software that supports it (see "
                    + "/members on the leader)");
            }

            await Task.Delay(PollInterval, aborted);
        }
    }

    /// <summary>
    /// Returns this group's identity if it differs from the snapshot's, or null if they match or either is unset.
    /// </summary>
    private async Task<GroupIdentity?> FindIdentityMismatchAsync(SnapshotDescriptor content, CancellationToken aborted)
    {
        var snapshotIdentity = content.Configuration.Identity;
        if (snapshotIdentity.IsNone)
        {
            return null;
        }

        var (status, _) = await gateway.StatusAsync(Deadline.After(settings.RequestTimeout), aborted);
        return status is { Identity: { IsNone: false } localIdentity } && localIdentity != snapshotIdentity
            ? localIdentity
            : null;
    }

    private async Task<GatewayResponse> SendAsync(Stream body, SnapshotDescriptor content, CancellationToken aborted)
    {
        try
        {
            return await SnapshotUpload.SendAsync(
                body.ReadExactlyAsync,
                content.Bytes,
                content.Checksum,
                SendAsync,
                static response => (response as GatewayResponse.Replied)?.Reply,
                aborted);
        }
        catch (EndOfStreamException)
        {
            throw Refused($"the snapshot file is truncated: it should have {content.Bytes} bytes of content");
        }
        catch (RaftRequestException mismatch)
        {
            return new GatewayResponse.NoResponse(mismatch.Message, mismatch.Outcome, TimedOut: false);
        }

        async Task<GatewayResponse> SendAsync(RestoreRequest step)
        {
            if (step is BeginRestore && settings.WritesOnFollower == WritesOnFollower.Redirect)
            {
                // Redirect the client to the leader before reading the content of a large file.
                var localResponse = await gateway.AdministerAsync(step, Deadline.After(settings.RequestTimeout), aborted);
                if (localResponse is GatewayResponse.Replied or GatewayResponse.Failed { Failure: NotLeader })
                {
                    return localResponse;
                }
            }

            if (step is not CompleteRestore)
            {
                return await gateway.AskLeaderAsync(step, StepTimeout, aborted);
            }

            return await body.ReadAsync(new byte[1], aborted) == 0
                ? await gateway.AskLeaderAsync(step, SnapshotTimeout, aborted)
                : throw Refused("the snapshot file is followed by unexpected data; send only the file");
        }
    }

    private static async Task<SnapshotFileHead> ReadHeaderAsync(Stream body, CancellationToken aborted)
    {
        try
        {
            return await SnapshotFile.ReadHeadAsync(body, aborted);
        }
        catch (InvalidDataException invalid)
        {
            throw Refused(invalid.Message);
        }
    }

    private static RequestRefusedException Refused(string reason) => new(StatusCodes.Status400BadRequest, reason);

    private Task RespondAsync(HttpContext context, GatewayResponse response) => response switch
    {
        GatewayResponse.Replied { Reply: SnapshotTaken taken } =>
            JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new { taken.Index, taken.Term, taken.Size }),
        GatewayResponse.Replied { Reply: SnapshotRestored restored } =>
            JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new { restored.Index, restored.Term, restored.Size }),
        _ => FailureResponse.WriteAsync(context, response, settings),
    };
}
