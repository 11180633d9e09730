using System.CommandLine;
using System.Net;
using System.Text;
using Raft.Actors.Storage.Snapshots;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Endpoints;
using Raft.Backups;
using Raft.Backups.Stores;

namespace Raft.Commands;

/// <summary>The commands below <c>backup</c>, and <c>replica erase</c>.</summary>
internal static class BackupCommands
{
    public const string WouldReplace = "would replace the current state of these groups";
    public const string StaleWarning = "stale: it may lack acknowledged writes";

    private const int MaxBackupAttempts = 4;
    private const int ReadBufferBytes = 1024 * 1024;

    // A load balancer needs some seconds to notice that a server has failed.
    private static readonly TimeSpan RetryDelay = TimeSpan.FromSeconds(2);
    private static readonly TimeSpan EraseTimeout = TimeSpan.FromHours(1);

    // A server sends a record at least every minute, even while it waits for a group.
    private static readonly TimeSpan IdleTimeout = TimeSpan.FromMinutes(2);

    // A server stops reading while a group loads its state, which it allows ten minutes.
    private static readonly TimeSpan RestoreIdleTimeout = TimeSpan.FromMinutes(15);

    public static CliCommand Create(ServerOptions options)
    {
        var groups = CommandHelpers.NonEmpty<string[]>("--group", "Include only this group; may be repeated");
        var from = CommandHelpers.NonEmpty<string?>("--from", "Restore the --group from the backup's group of this name");
        var stale = new Option<bool>("--stale")
        {
            Description = "Read groups without a leader from any replica, which may lack acknowledged writes",
        };
        var yes = CommandHelpers.Yes();
        var files = options.Backups;
        var verify = new CliCommand("verify", "Verify a backup and list its contents, without contacting a server");
        files.WithBackup(verify, async (parsed, file) =>
        {
            var codec = files.CodecOf(parsed);
            var manifest = await BackupFiles.ReadAsync(file, (stored, length) => VerifyAsync(stored, length, codec, parsed));
            return await PrintAsync(options, parsed, manifest, $"{file}: valid");
        });
        var create = new CliCommand("create", "Write everything that the cluster holds to one backup")
        {
            groups, stale, files.Unencrypted,
        };
        files.WithBackup(create, async (parsed, file) =>
        {
            var query = Query(parsed.All(groups), ("stale", parsed.GetValue(stale) ? "true" : null));
            var codec = files.CodecToWrite(parsed, file);
            var manifest = await DownloadAsync(options, parsed, $"/backup{query}", file, codec);
            var isConfirmed = manifest.Groups.All(static group => group.Unconfirmed is null);
            var heading = $"{file}: written{(isConfirmed ? " and verified" : ", but unconfirmed")}";
            return await PrintAsync(options, parsed, manifest, $"{heading}; {(codec.Encrypts ? "encrypted" : "not encrypted")}");
        });
        var replace = Replace();
        var noSave = NoSave();
        var acceptTypes = AcceptChangedTypes();
        var restore = new CliCommand("restore", "Replace the cluster's state with a backup's")
        {
            groups, from, replace, noSave, acceptTypes, yes,
        };
        files.WithBackup(restore, async (parsed, file) =>
        {
            options.RequireEncryptionOfData(parsed);
            var restoring = new RestoreOptions
            {
                Groups = TargetsOf(options.UrlsOf(parsed), parsed.All(groups)),
                IsDryRun = !parsed.GetValue(yes),
                SourceGroup = parsed.GetValue(from),
                TargetIdentity = parsed.GetValue(replace),
                SavesReplacedState = !parsed.GetValue(noSave),
                AcceptsChangedTypes = parsed.GetValue(acceptTypes),
            };
            var codec = files.CodecOf(parsed);
            await using var stored = await BackupFiles.OpenSeekableAsync(file, parsed);
            return await RestoreAsync(options, parsed, file, stored, codec, restoring);
        });
        var cancel = options.WithRequest(
            new("cancel-restore", "Discard the upload of a restore that was abandoned, and keep the current state") { groups },
            parsed => (HttpMethod.Post, "/restore/cancel" + Query(TargetsOf(options.UrlsOf(parsed), parsed.All(groups)))),
            IdleTimeout,
            static response => response.Read<CancelResult>().Cancelled.Select(static group => $"{group}: cancelled the restore")
                .DefaultIfEmpty("no restore was in progress"));
        return new CliCommand("backup", "Back up and restore the cluster") { create, verify, restore, cancel };
    }

    public static Option<string?> Replace() => CommandHelpers.NonEmpty<string?>(
        "--replace", "The identity of the group whose data another cluster's may replace");

    public static Option<bool> NoSave() => new("--no-save") { Description = "Keep no copy of the state that is replaced" };

    public static Option<bool> AcceptChangedTypes() =>
        new("--accept-changed-types") { Description = "Restore tables even if a property or a table seems to be renamed" };

    /// <summary>Verifies a backup, restores it through a server, prints the outcome and returns the exit code.</summary>
    /// <param name="options">The options that name the servers.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="name">What the output calls the backup.</param>
    /// <param name="stored">The backup as it is stored, in a seekable stream.</param>
    /// <param name="codec">Decodes the backup.</param>
    /// <param name="restoring">What to restore.</param>
    private static async Task<int> RestoreAsync(
        ServerOptions options, ParseResult parsed, string name, Stream stored, ObjectCodec codec, RestoreOptions restoring)
    {
        var isDryRun = restoring.IsDryRun;
        var query = Query(
            [.. restoring.Groups], ("dry-run", isDryRun ? "true" : null), ("from", restoring.SourceGroup),
            ("replace", restoring.TargetIdentity), ("no-save", restoring.SavesReplacedState ? null : "true"),
            ("accept-changed-types", restoring.AcceptsChangedTypes ? "true" : null));
        var backup = await ProgressBar.RunAsync(parsed, "verifying", report => VerifiedBackup.VerifyAsync(
            codec, stored, restoring.SourceGroups, default, pass => new ProgressStream(pass, pass.Length, report)));
        using var servers = options.ServersOf(parsed);
        var url = FailoverHttpClient.Resolve(await servers.FindReachableAsync(), "/restore");
        var result = await ProgressBar.RunAsync(
            parsed,
            isDryRun ? "checking" : "restoring",
            report => SendAsync(new Uri(url, query), backup, isDryRun, report));
        await PrintRestoredAsync(options, parsed, result, isDryRun ? $"{name} {WouldReplace}" : $"{name}: restored");
        if (!isDryRun)
        {
            return ExitCode.Success;
        }

        await parsed.Error().WriteLineAsync("nothing was changed; add --yes to proceed");
        return ExitCode.Failure;
    }

    /// <summary>Lets a server restore from its log archive, and returns what it has restored.</summary>
    /// <param name="options">The options that name the servers.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="request">The path and the query of the POST request.</param>
    public static async Task<BackupManifest> RestoreFromArchiveAsync(ServerOptions options, ParseResult parsed, string request)
    {
        using var servers = new FailoverHttpClient(options.UrlsOf(parsed), IdleTimeout);
        var url = FailoverHttpClient.Resolve(await servers.FindReachableAsync(), request);
        return await ProgressBar.RunAsync(parsed, "connecting", async report =>
        {
            try
            {
                return await FollowRestoreAsync(url, report);
            }
            catch (Exception failure) when (failure is IOException or InvalidDataException or OperationCanceledException
                or HttpRequestException { StatusCode: null or >= HttpStatusCode.InternalServerError })
            {
                throw MayBeIncomplete(url, failure);
            }
        });
    }

    /// <summary>Prints the result of a restore or a dry run, and what the operator must do next.</summary>
    public static async Task PrintRestoredAsync(ServerOptions options, ParseResult parsed, BackupManifest result, string heading)
    {
        await PrintAsync(options, parsed, result, heading);
        foreach (var advice in AdviceOnEntities(result).Concat(result.Groups.SelectMany(AdviceOnUndo)))
        {
            await (parsed.GetValue(options.AsJson) ? parsed.Error() : parsed.Output()).WriteLineAsync(advice);
        }
    }

    public static string[] AdviceOnPause(string group) =>
    [
        $"The restore pauses the timers and the outbox of {group}, because the original may still be running. If this "
            + "replaces the original, resume them afterwards:",
        $"  raftctl timer resume --group {group}",
        $"  raftctl outbox resume --group {group}",
    ];

    /// <summary>Prints a backup's contents below a heading, or as JSON.</summary>
    public static async Task<int> PrintAsync(ServerOptions options, ParseResult parsed, BackupManifest manifest, string heading)
    {
        await parsed.Output().WriteLineAsync(parsed.GetValue(options.AsJson)
            ? Encoding.UTF8.GetString(BackupFormat.Write(manifest))
            : Describe(manifest, heading));
        return ExitCode.Success;
    }

    public static CliCommand Erase(ServerOptions options)
    {
        var groups = CommandHelpers.NonEmpty<string[]>("--group", "Include only this group; may be repeated");
        return options.WithRequest(
            new("erase", "Remove deleted data, and the quarantines, from the files of all servers") { groups },
            parsed => (HttpMethod.Post, "/erase" + Query(TargetsOf(options.UrlsOf(parsed), parsed.All(groups)))),
            EraseTimeout,
            static response => Describe(response.Read<EraseResult>()));

        static IEnumerable<string> Describe(EraseResult result) =>
        [
            .. result.Erased.Select(static group => $"{group}: erased the deleted data on all servers"),
            .. result.ArchiveKeepsUntil is { } until
                ? [$"the log archive keeps that data until at least {until.UtcDateTime:u}"]
                : Array.Empty<string>(),
            .. (result.ArchiveKeepsUntilDeleted ?? [])
                .Select(static folder => $"the log archive keeps that data until you delete {folder}"),
        ];
    }

    public static string Query(string[] groups, params (string Name, string? Value)[] parameters) => "?" + string.Join(
        '&',
        parameters.Append((Name: "groups", Value: string.Join(',', groups)))
            .Where(static parameter => !string.IsNullOrEmpty(parameter.Value))
            .Select(static parameter => $"{parameter.Name}={EscapeList(parameter.Value!)}"));

    private static string EscapeList(string list) => string.Join(',', list.Split(',').Select(Uri.EscapeDataString));

    /// <summary>Returns the groups to restore; empty for all. The URL of one group never changes another.</summary>
    public static string[] TargetsOf(IEnumerable<Uri> urls, string[] named)
    {
        string[] addressed = [.. urls.Select(FailoverHttpClient.GroupOf).OfType<string>().Distinct()];
        if (addressed.Length == 0)
        {
            return named;
        }

        return addressed.Union(named).ToArray() is [var first, var second, ..]
            ? throw new UsageException($"--url addresses group '{first}', not '{second}'; remove /groups/NAME from it")
            : addressed;
    }

    private static string Describe(BackupManifest manifest, string heading) => string.Join(Environment.NewLine, [
        heading,
        manifest.Groups.Any(static group => group.Part.IsStale)
            ? $"backup {manifest.Id} of {manifest.StartedAt:u}"
            : $"backup {manifest.Id}, with every write acknowledged before {manifest.StartedAt:u}",
        .. manifest.Groups.Select(static group => $"  {group.Name}: {group.Part.Bytes} bytes, at entry {group.Part.Index}"
            + (group.ExpiredKeys > 0 ? $"; keys that had expired: {group.ExpiredKeys}" : null)
            + string.Concat(WarningsOf(group).Select(static warning => $"; {warning}"))),
        .. manifest.Groups.Where(static group => group.IsPausedAsCopy).SelectMany(static group => AdviceOnPause(group.Name)),
    ]);

    private static IEnumerable<string> AdviceOnEntities(BackupManifest manifest) => manifest.Groups
        .Where(static group => group.Part.LastOffset is not null)
        .SelectMany(static group => (string[])
        [
            $"After the restore, each process stops its entities of group '{group.Name}', so that they recover again.",
            $"A projection whose offset is above {group.Part.LastOffset} has seen events that are gone. Its query fails until "
                + "you rebuild it.",
        ]);

    private static IEnumerable<string> AdviceOnUndo(BackupGroup group)
    {
        if (group.Replaced is not (var path, var server) replaced)
        {
            yield break;
        }

        var holder = server is null ? "the contacted client" : $"server {server}";
        yield return $"The state of {group.Name} from just before its replacement is saved on {holder}. To get it back, run this "
            + "there, with your URL and credentials:";
        yield return $"  raftctl backup restore {QuoteForShell(path)} --yes";
        if (replaced.EarlierPaths is [_, ..] earlier)
        {
            yield return "If this has repeated an interrupted restore, the state from before both is in an earlier file: "
                + string.Join(", ", earlier.Select(QuoteForShell));
        }
    }

    private static string QuoteForShell(string path) =>
        path.All(static letter => char.IsLetterOrDigit(letter) || @"/\:._-".Contains(letter)) ? path : $"'{path}'";

    private static IEnumerable<string> WarningsOf(BackupGroup group)
    {
        if (group.Part.LastOffset is { } offset)
        {
            yield return $"entities, last offset {offset}";
        }

        if (group.Part is { Time: { } time } part)
        {
            var reached = $"up to index {part.Index} of {Backups.Archiving.ArchiveNames.Format(time)}";
            yield return group.Timeline is null ? reached : $"replayed {reached} in timeline {group.Timeline}";
        }

        if (group.OtherTimelines is { } others)
        {
            yield return $"not from {others}";
        }

        if (group.IsForeign)
        {
            yield return $"from another cluster or group (identity {group.Identity})";
        }

        if (group.Unconfirmed is { } reason)
        {
            yield return $"unconfirmed: {reason}";
        }

        if (group.Part.IsStale)
        {
            yield return StaleWarning;
        }
    }

    private static Task<BackupManifest> VerifyAsync(Stream stored, long? length, ObjectCodec codec, ParseResult parsed) =>
        ProgressBar.RunAsync(parsed, "verifying", report =>
            BackupClient.VerifyWithAsync(codec, new ProgressStream(stored, length is > 0 ? length : null, report), default));

    /// <summary>Downloads a backup to a file or a bucket.</summary>
    /// <param name="options">The options that name the servers.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="request">The path and the query of a POST request that returns a backup.</param>
    /// <param name="location">The path or URL of the new backup.</param>
    /// <param name="codec">Encodes the backup.</param>
    public static Task<BackupManifest> DownloadAsync(
        ServerOptions options, ParseResult parsed, string request, string location, ObjectCodec codec) =>
        DownloadAsync(options, parsed, request, codec.IsChosen, write => BackupFiles.WriteAsync(location, codec, write));

    /// <summary>Downloads a backup, and starts again if the connection breaks, as it does when that server fails.</summary>
    /// <param name="options">The options that name the servers.</param>
    /// <param name="parsed">The command line.</param>
    /// <param name="request">The path and the query of a POST request that returns a backup.</param>
    /// <param name="isProtected">Whether the backup is encrypted or discarded, or the operator wants it unencrypted.</param>
    /// <param name="store">Opens the destination of one attempt, and passes it to the function that writes the backup.</param>
    public static async Task<BackupManifest> DownloadAsync(
        ServerOptions options, ParseResult parsed, string request, bool isProtected,
        Func<Func<BackupWriter, Task<BackupManifest>>, Task<BackupManifest>> store)
    {
        options.RequireEncryptionOfData(parsed);
        var urls = options.UrlsOf(parsed);
        for (var attempt = 1; ; attempt++, urls = [.. urls.Skip(1), urls[0]])
        {
            using var servers = new FailoverHttpClient(urls, IdleTimeout);
            servers.SetHeader(BackupEndpoints.AcceptUnencrypted, isProtected ? "true" : null);
            try
            {
                return await ProgressBar.RunAsync(parsed, "connecting", report =>
                    store(backup => ReceiveAsync(servers, request, backup, report)));
            }
            catch (HttpRequestException failure) when (attempt < MaxBackupAttempts && IsServerFailure(failure))
            {
                await parsed.Error().WriteLineAsync($"{OneLine.Of(failure.Message)}; starting again");
                await Task.Delay(attempt * RetryDelay);
            }
        }
    }

    private static bool IsServerFailure(HttpRequestException failure) => failure is BrokenDownloadException
        or { InnerException: IOException }
        or { StatusCode: HttpStatusCode.BadGateway or HttpStatusCode.ServiceUnavailable or HttpStatusCode.GatewayTimeout };

    private static async Task<BackupManifest> ReceiveAsync(
        FailoverHttpClient servers, string request, BackupWriter backup, Action<ProgressReport> report)
    {
        using var response = await servers.SendAsync(HttpMethod.Post, request);
        await RequireSuccessAsync(response, CancellationToken.None);
        using var idle = new CancellationTokenSource(IdleTimeout);
        var isWriting = false;
        try
        {
            return await new BackupReader(await response.Content.ReadAsStreamAsync()) { OnRecord = CopyAsync }
                .VerifyAsync(idle.Token);
        }
        catch (Exception failure)
            when (!isWriting && failure is (IOException or InvalidDataException or OperationCanceledException))
        {
            var reason = failure is OperationCanceledException ? $"no data for {IdleTimeout.TotalSeconds} s" : failure.Message;
            throw new BrokenDownloadException(
                $"the download from {response.RequestMessage!.RequestUri} failed: {reason}", failure);
        }

        async ValueTask CopyAsync(BackupReader reader)
        {
            if (reader.Kind == RecordKind.Progress)
            {
                var progress = BackupFormat.Read<BackupProgress>(reader.Payload);
                report(new(reader.Bytes, progress.Fraction, $"writing a backup ({progress.Activity})", progress.IsStep));
            }

            isWriting = true;
            await backup.WriteAsync(reader.Kind, reader.Payload, CancellationToken.None);
            isWriting = false;
            idle.CancelAfter(IdleTimeout);
        }
    }

    /// <summary>Sends the manifest and then the backup, and returns what the server restored.</summary>
    private static async Task<BackupManifest> SendAsync(
        Uri url, VerifiedBackup backup, bool isDryRun, Action<ProgressReport> report)
    {
        using var client = ServerClient.Create(Timeout.InfiniteTimeSpan);
        using var idle = new CancellationTokenSource(RestoreIdleTimeout);

        // A server that refuses the credentials or the URL does not read the backup, and its response would be lost.
        client.DefaultRequestHeaders.ExpectContinue = true;
        using var content = new RestoreContent(backup, progress =>
        {
            idle.CancelAfter(RestoreIdleTimeout);
            report(progress);
        });
        HttpResponseMessage response;
        try
        {
            response = await client.PostAsync(url, content, idle.Token);
        }
        catch (Exception failure) when (!isDryRun && failure is (HttpRequestException or OperationCanceledException))
        {
            throw MayBeIncomplete(url, failure);
        }

        using (response)
        {
            await RequireSuccessAsync(response, idle.Token);
            return BackupFormat.Read<BackupManifest>(await response.Content.ReadAsByteArrayAsync(idle.Token));
        }
    }

    private static async Task<BackupManifest> FollowRestoreAsync(Uri url, Action<ProgressReport> report)
    {
        using var client = ServerClient.Create(Timeout.InfiniteTimeSpan);
        using var idle = new CancellationTokenSource(IdleTimeout);
        using var request = new HttpRequestMessage(HttpMethod.Post, url);
        using var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead, idle.Token);
        await RequireSuccessAsync(response, idle.Token);
        var records = new BackupReader(await response.Content.ReadAsStreamAsync(idle.Token));
        BackupProgress? previous = null;
        while (await records.ReadAsync(idle.Token) == RecordKind.Progress)
        {
            idle.CancelAfter(IdleTimeout);
            var progress = BackupFormat.Read<BackupProgress>(records.Payload);

            // A repeated report only keeps the connection open, and the operator should see that the restore waits.
            if (progress != previous)
            {
                report(new(progress.Bytes, progress.Fraction, progress.Activity, progress.IsStep));
            }

            previous = progress;
        }

        return BackupFormat.ReadManifest(records.Payload);
    }

    private static HttpRequestException MayBeIncomplete(Uri url, Exception failure) => new(
        $"{url}: {failure.GetBaseException().Message.TrimEnd('.')}. The restore may be incomplete: keep clients away, and run "
            + "it again",
        failure);

    private static async Task RequireSuccessAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        if (!response.IsSuccessStatusCode)
        {
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            var reason = ResponseReader.ParseError(body)?.Error ?? body;
            throw new HttpRequestException(
                $"{response.RequestMessage!.RequestUri} returned {(int)response.StatusCode}: {reason}",
                    null, response.StatusCode);
        }
    }

    private sealed class BrokenDownloadException(string message, Exception cause) : HttpRequestException(message, cause);

    private sealed class RestoreContent(VerifiedBackup backup, Action<ProgressReport> report) : HttpContent
    {
        protected override async Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            var manifest = BackupFormat.Write(backup.Manifest);
            await new BackupWriter(stream).WriteAsync(RecordKind.Manifest, manifest, cancellationToken);
            await using var decoded = backup.Open(stored => new ProgressStream(stored, stored.Length, report));
            await decoded.CopyToAsync(stream, ReadBufferBytes, cancellationToken);
        }

        protected override Task SerializeToStreamAsync(Stream stream, TransportContext? context) =>
            SerializeToStreamAsync(stream, context, CancellationToken.None);

        protected override bool TryComputeLength(out long length)
        {
            length = 0;
            return false;
        }
    }
}
