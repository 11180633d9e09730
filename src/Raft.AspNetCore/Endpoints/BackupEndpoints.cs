using Microsoft.AspNetCore.Http.Features;
using Raft.Actors.Client;
using Raft.Actors.Startup;
using Raft.Actors.Storage.Snapshots;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Backups;
using Raft.Hosting.Health;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The endpoints of all groups together: <c>POST /backup</c> downloads a backup, and <c>POST /restore</c> restores one. Each
/// is a single request that any server can serve, so both work through a load balancer.
/// </summary>
internal sealed class BackupEndpoints(
    BackupClient client, ArchiveClient? archive, Func<IEnumerable<StartedServer>> getServers, EndpointSettings settings)
{
    /// <summary>The header by which a caller takes responsibility for encrypting a backup.</summary>
    public const string AcceptUnencrypted = "X-Raft-Accept-Unencrypted";

    public ArchiveClient Archive => archive ?? throw Refused("only the groups of AddRaft have a log archive");

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, BackupEndpoints> resolve)
    {
        var operated = routes.WithRequiredRole(Role.Operate, Role.Operate);
        operated.MapPost("/backup", context => resolve(context).WriteAsync(context));
        operated.MapPost("/restore", context => resolve(context).RestoreAsync(context));
        operated.MapPost("/restore/cancel", context => resolve(context).CancelRestoreAsync(context));
        operated.MapPost("/init", context => resolve(context).InitializeAsync(context));
        operated.MapPost("/erase", context => resolve(context).EraseAsync(context));
    }

    /// <summary>Refuses to send a backup of a cluster that has a key to a caller who would store it as it is.</summary>
    /// <exception cref="RequestRefusedException">The request lacks <see cref="AcceptUnencrypted"/>.</exception>
    public static void RequireProtection(HttpContext context, ArchiveClient? archive)
    {
        if (archive is { Codec.Encrypts: true } && context.Request.Headers[AcceptUnencrypted] != "true")
        {
            throw Refused(
                "this cluster has an encryption key, but the backup would be stored unencrypted; pass --key-file to raftctl. "
                + $"If you mean that, pass --unencrypted, or send the header '{AcceptUnencrypted}: true'");
        }
    }

    /// <exception cref="RequestRefusedException">The parameter is no boolean.</exception>
    public static bool IsSet(RequestTarget target, string name) => target.Parameter(name) switch
    {
        null or "false" => false,
        "" or "true" => true,
        var other => throw Refused($"{name}={other}: must be true or false"),
    };

    private async Task InitializeAsync(HttpContext context)
    {
        var target = Allow(context, "groups", "force", "ignore-archive");
        var options = new InitOptions { Force = IsSet(target, "force"), IgnoreArchive = IsSet(target, "ignore-archive") };
        try
        {
            var groups = client.Select(new BackupOptions { Groups = target.Parameter("groups")?.Split(',') ?? [] });
            var opened = await GroupInit.RunAsync(groups.Select(static group => group.Client), options, context.RequestAborted);
            await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new InitResult(opened));
        }
        catch (BackupException failure)
        {
            await JsonResponse.ErrorAsync(context, StatusCodes.Status409Conflict, failure.Message, failure.Outcome);
        }
        catch (RaftRequestException failure)
        {
            var (status, reason) = failure.Failure switch
            {
                ConfigurationRefused refused => (StatusCodes.Status409Conflict, refused.Reason),
                { Outcome: RaftOutcome.Unknown } => (StatusCodes.Status504GatewayTimeout, failure.Message),
                _ => (StatusCodes.Status503ServiceUnavailable, await FindOutageAsync(context) ?? failure.Message),
            };
            await JsonResponse.ErrorAsync(context, status, reason, failure.Outcome);
        }
    }

    /// <summary>Says why a group has no leader. After lost disks, the remedy is a recovery or a restore, and not init.</summary>
    private async Task<string?> FindOutageAsync(HttpContext context)
    {
        var cluster = await ClusterEndpoints.SurveyAsync(getServers(), context.RequestAborted);
        return cluster.Groups.RemoveAll(static group => group.Leader is not null) is [_, ..] leaderless
            ? $"init changed nothing, because it needs a leader. The verdict is {new ClusterHealth(leaderless).Verdict}"
            : null;
    }

    private async Task CancelRestoreAsync(HttpContext context)
    {
        var options = new BackupOptions { Groups = Allow(context, "groups").Parameter("groups")?.Split(',') ?? [] };
        try
        {
            var cancelled = await client.CancelRestoresAsync(options, context.RequestAborted);
            await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new CancelResult(cancelled));
        }
        catch (BackupException failure)
        {
            await JsonResponse.ErrorAsync(context, StatusCodes.Status409Conflict, failure.Message, failure.Outcome);
        }
    }

    private async Task EraseAsync(HttpContext context)
    {
        var options = new BackupOptions { Groups = Allow(context, "groups").Parameter("groups")?.Split(',') ?? [] };
        try
        {
            var erased = await client.EraseDeletedAsync(options, context.RequestAborted);
            var permanent = archive is null ? [] : await archive.LocateOtherTimelinesAsync(erased, context.RequestAborted);
            await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new EraseResult(
                erased,
                ArchiveKeepsUntil: permanent is [] ? DateTimeOffset.UtcNow + archive?.FindRetention(erased) : null,
                ArchiveKeepsUntilDeleted: permanent is [] ? null : permanent));
        }
        catch (BackupException failure)
        {
            await JsonResponse.ErrorAsync(context, StatusCodes.Status409Conflict, failure.Message, failure.Outcome);
        }
    }

    private static RequestTarget Allow(HttpContext context, params ReadOnlySpan<string> parameters)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.AllowOnly(parameters);
        return target;
    }

    private static RequestRefusedException Refused(string reason) => new(StatusCodes.Status400BadRequest, reason);

    private static RestoreOptions RestoreOptionsOf(RequestTarget target) => new()
    {
        Groups = target.Parameter("groups")?.Split(',') ?? [],
        SourceGroup = target.Parameter("from"),
        TargetIdentity = target.Parameter("replace"),
        IsDryRun = target.Parameter("dry-run") is not null,
        SavesReplacedState = !IsSet(target, "no-save"),
        AcceptsChangedTypes = IsSet(target, "accept-changed-types"),
    };

    private async Task WriteAsync(HttpContext context)
    {
        var target = Allow(context, "groups", "stale");
        RequireProtection(context, archive);
        var options = new BackupOptions
        {
            Groups = target.Parameter("groups")?.Split(',') ?? [],
            AllowsStale = target.Parameter("stale") == "true",
        };
        StreamedResponse.Prepare(context, "application/octet-stream");

        // A later failure is the backup's last record. It also propagates, so that the web server logs it and cuts the
        // response short; otherwise a client such as curl would report success.
        try
        {
            await client.WriteAsync(new BackupWriter(context.Response.Body), options, context.RequestAborted);
        }
        catch (BackupException failure) when (!context.Response.HasStarted)
        {
            throw Refused(failure.Message);
        }
    }

    /// <summary>
    /// Restores the backup in the body. It is preceded by a backup that has only its manifest, which the client can know only
    /// by having verified the whole file.
    /// </summary>
    private async Task RestoreAsync(HttpContext context)
    {
        var options = RestoreOptionsOf(Allow(context, "groups", "from", "replace", "dry-run", "no-save", "accept-changed-types"));
        context.Features.Get<RequestMemory>()?.Reserve(settings.ReadAheadBytes);
        if (context.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = null;
        }

        var body = context.Request.Body;
        var aborted = context.RequestAborted;
        (int Status, object Body) response;
        try
        {
            var head = new BackupReader(body);
            var manifest = await head.ReadAsync(aborted) == RecordKind.Manifest
                ? BackupFormat.ReadManifest(head.Payload)
                : throw new InvalidDataException("the backup must be preceded by its manifest; use 'raftctl backup restore'");
            response = (StatusCodes.Status200OK, await client.RestoreAsync(manifest, body, options, aborted));
        }
        catch (InvalidDataException invalid)
        {
            response = (StatusCodes.Status400BadRequest, new ErrorBody(invalid.Message, JsonResponse.Text(RaftOutcome.NotDone)));
        }
        catch (BackupException failure)
        {
            var status = failure.Outcome == RaftOutcome.NotDone
                ? StatusCodes.Status409Conflict
                : StatusCodes.Status500InternalServerError;
            response = (status, new ErrorBody(failure.Message, JsonResponse.Text(failure.Outcome)));
        }

        // HttpClient reads no response before it has sent the whole request, so it would see only a closed connection.
        await body.CopyToAsync(Stream.Null, aborted);
        await JsonResponse.WriteAsync(context, response.Status, response.Body);
    }
}
