using System.Globalization;
using Raft.Actors.Storage.Snapshots;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The endpoints below <c>/archive</c>. A replay runs in the process that receives the request, because only that has the
/// application's state machines, the store's credentials and the keys.
/// </summary>
internal static class ArchiveEndpoints
{
    private const int DefaultLimit = 100;
    private const long DefaultWithinSeconds = 60;

    private static readonly TimeSpan ReportInterval = TimeSpan.FromMilliseconds(500);

    public static void Map(IEndpointRouteBuilder routes, Func<ArchiveClient> resolve)
    {
        var operated = routes.WithRequiredRole(Role.Operate, Role.Operate);
        operated.MapGet("/archive", context => RunAsync(context, ListPeriodsAsync));
        operated.MapGet("/archive/log", context => RunAsync(context, ListCommandsAsync));
        operated.MapPost("/archive/export", context => RunAsync(context, ExportAsync));
        operated.MapPost("/archive/preview", context => RunAsync(context, PreviewAsync));
        operated.MapPost("/archive/restore", context => RunAsync(context, RestoreAsync));
        operated.MapPost("/archive/close", context => RunAsync(context, CloseAsync));
        operated.MapPost("/archive/base", context => RunAsync(context, WriteBasesAsync));

        async Task RunAsync(HttpContext context, Func<HttpContext, RequestTarget, ArchiveClient, Task> handle)
        {
            context.Response.Headers.CacheControl = "no-store";
            try
            {
                await handle(context, context.Features.GetRequired<RequestTargetFeature>().Target, resolve());
            }
            catch (BackupException failure) when (!context.Response.HasStarted)
            {
                await JsonResponse.ErrorAsync(context, StatusCodes.Status409Conflict, failure.Message, failure.Outcome);
            }
        }
    }

    /// <summary>Describes a group's archive for the status and the dashboard; null if the process has none.</summary>
    public static ArchiveView? Show(ArchiveStatus? status) => status is null ? null : new(
        status.Lag is { } lag ? Math.Round(lag.TotalSeconds, 1) : null,
        status.RestorableFrom,
        status.RestorableTo,
        status.Problem,
        status.NotArchived,
        status.Loss,
        status.RetentionProblem,
        string.Join("; ", new[] { Summarize(status), status.Loss, status.RetentionProblem }.OfType<string>()));

    /// <summary>Parses a time. It must have an offset, because operators and servers are in different time zones.</summary>
    public static DateTimeOffset? TryParseTime(string text)
    {
        string[] formats =
        [
            .. from separator in (string[])["'T'", " "]
               from time in (string[])["HH:mm", "HH:mm:ss.FFFFFFF"]
               from offset in (string[])["'Z'", "zzz"]
               select $"yyyy-MM-dd{separator}{time}{offset}",
        ];
        var isValid = DateTimeOffset.TryParseExact(
            text, formats, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal, out var parsed);
        return isValid && parsed > DateTimeOffset.UnixEpoch && parsed.Year < 9999 ? parsed : null;
    }

    private static string Summarize(ArchiveStatus status)
    {
        if (status.NotArchived is { } reason)
        {
            return $"not archived: {reason}";
        }

        if (status is not { RestorableFrom: { } from, RestorableTo: { } to })
        {
            return "no period of this cluster is known to be restorable";
        }

        return status.Lag is { } lag
            ? FormattableString.Invariant(
                $"{lag.TotalSeconds:0.0} s behind; restores {ArchiveNames.Format(from)} to {ArchiveNames.Format(to)}")
            : $"only bases, because its state machine persists itself; the newest is from {ArchiveNames.Format(to)}";
    }

    private static async Task ListPeriodsAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups");
        var periods = await archive.ListPeriodsAsync(GroupsOf(target), context.RequestAborted);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new PeriodList(periods));
    }

    private static async Task ListCommandsAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups", "time", "timeline", "within", "match", "limit", "all");
        var within = TimeSpan.FromSeconds(Math.Min(NumberOf(target, "within") ?? DefaultWithinSeconds, int.MaxValue));
        var limit = (int)Math.Min(NumberOf(target, "limit") ?? DefaultLimit, int.MaxValue);
        var isAll = TextOf(target, "all") switch
        {
            null or "false" => false,
            "true" => true,
            _ => throw Refused("all", "true or false"),
        };
        var commands = await archive.ListCommandsAsync(
            TextOf(target, "groups"), MomentOf(target), within, isAll, TextOf(target, "match"), limit, context.RequestAborted);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new CommandList(commands, commands.Count == limit));
    }

    private static Task ExportAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups", "time", "index", "timeline");
        BackupEndpoints.RequireProtection(context, archive);
        StreamedResponse.Prepare(context, "application/octet-stream");

        // As in a backup, a later failure is the last record, and also cuts the response short.
        var options = new BackupOptions { Groups = GroupsOf(target) };
        return archive.ExportAsync(new BackupWriter(context.Response.Body), MomentOf(target), options, context.RequestAborted);
    }

    private static async Task PreviewAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups", "time", "index", "timeline");
        var groups = await archive.PreviewAsync(MomentOf(target), GroupsOf(target), context.RequestAborted);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new PreviewList(groups));
    }

    /// <summary>
    /// Responds with a backup's records, but without blocks: the progress, which also keeps the connection open, and then the
    /// manifest of what was restored, or the failure.
    /// </summary>
    private static async Task RestoreAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups", "time", "index", "timeline", "replace", "no-save", "accept-changed-types");
        var moment = MomentOf(target);
        StreamedResponse.Prepare(context, "application/octet-stream");
        var records = new BackupWriter(context.Response.Body);
        var progress = new LatestProgress();
        var options = new RestoreOptions
        {
            Groups = GroupsOf(target),
            Progress = progress,
            TargetIdentity = TextOf(target, "replace"),
            SavesReplacedState = !BackupEndpoints.IsSet(target, "no-save"),
            AcceptsChangedTypes = BackupEndpoints.IsSet(target, "accept-changed-types"),
        };
        var aborted = context.RequestAborted;
        var restoring = Task.Run(() => archive.RestoreAsync(moment, options, aborted), CancellationToken.None);
        try
        {
            while (await Task.WhenAny(restoring, Task.Delay(ReportInterval, CancellationToken.None)) != restoring)
            {
                await records.WriteAsync(RecordKind.Progress, BackupFormat.Write(progress.Value), aborted);
            }

            await records.WriteAsync(RecordKind.Manifest, BackupFormat.Write(await restoring), aborted);
        }
        catch (BackupException failure) when (context.Response.HasStarted)
        {
            // It also propagates and cuts the response short, or a client such as curl would report success.
            await records.WriteAsync(RecordKind.Failure, BackupFormat.Write(failure.Message), aborted);
            throw;
        }
        finally
        {
            // A client that has left has cancelled the restore, which still discards its uploads.
            await ((Task)restoring).ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing);
        }
    }

    private static async Task CloseAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups", "timeline");
        var timeline = TextOf(target, "timeline") is { Length: > 0 } name ? name : throw Refused("timeline", "a timeline's name");
        await archive.CloseTimelineAsync(TextOf(target, "groups"), timeline, context.RequestAborted);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new CloseResult(timeline));
    }

    private static async Task WriteBasesAsync(HttpContext context, RequestTarget target, ArchiveClient archive)
    {
        target.AllowOnly("groups");
        var bases = await archive.WriteBasesAsync(GroupsOf(target), context.RequestAborted);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new BaseList(bases));
    }

    private static string? TextOf(RequestTarget target, string name) =>
        target.Parameter(name) is { } encoded ? Uri.UnescapeDataString(encoded) : null;

    private static string[] GroupsOf(RequestTarget target) => TextOf(target, "groups")?.Split(',') ?? [];

    private static ArchiveTarget MomentOf(RequestTarget target)
    {
        var moment = new ArchiveTarget { Index = NumberOf(target, "index"), Timeline = TextOf(target, "timeline") };
        return TextOf(target, "time") is { } text
            ? moment with { Time = TryParseTime(text) ?? throw Refused("time", "a time such as 2027-01-03T13:37:00Z") }
            : moment;
    }

    private static long? NumberOf(RequestTarget target, string name)
    {
        if (TextOf(target, name) is not { } text)
        {
            return null;
        }

        return long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw Refused(name, "a number");
    }

    private static RequestRefusedException Refused(string parameter, string expected) =>
        new(StatusCodes.Status400BadRequest, $"the parameter '{parameter}' must be {expected}");

    private sealed class LatestProgress : IProgress<BackupProgress>
    {
        private volatile BackupProgress _value = new("listing the archive", 0, 0) { IsStep = true };

        public BackupProgress Value => _value;

        public void Report(BackupProgress value) => _value = value;
    }
}
