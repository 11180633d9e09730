using System.CommandLine;
using System.Net;
using System.Text;
using System.Text.Json;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups;

namespace Raft.Commands;

/// <summary>The commands <c>backup</c>, <c>backup verify</c>, <c>restore</c> and <c>snapshot take</c>.</summary>
internal static class BackupCommands
{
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
        var partition = CommandHelpers.Number("--partition", "Restore only this partition of the --group", 1, int.MaxValue);
        var from = CommandHelpers.NonEmpty<string?>("--from", "Restore the --group from the archive's group of this name");
        var stale = new Option<bool>("--stale")
        {
            Description = "Read groups without a leader from any replica, which may lack acknowledged writes",
        };
        var yes = CommandHelpers.Yes();
        var verify = new CliCommand("verify", "Verify an archive and list its contents, without contacting a server").WithFile(
            async (parsed, file) => await PrintAsync(await VerifyAsync(file, parsed), $"{file}: valid", parsed));
        var create = new CliCommand("create", "Write everything that the cluster holds to one archive") { groups, stale };
        create.WithFile(async (parsed, file) =>
        {
            var query = Query(parsed.All(groups), ("stale", parsed.GetValue(stale) ? "true" : null));
            var manifest = await BackUpAsync(options, parsed, file, query);
            var isConfirmed = manifest.Groups.All(static group => group.Unconfirmed is null);
            return await PrintAsync(manifest, $"{file}: written{(isConfirmed ? " and verified" : ", but unconfirmed")}", parsed);
        });
        var restore = new CliCommand("restore", "Replace the cluster's state with an archive's") { groups, from, partition, yes }
            .WithFile(RestoreAsync);
        return new CliCommand("backup", "Back up and restore the cluster") { create, verify, restore };

        async Task<int> RestoreAsync(ParseResult parsed, string file)
        {
            var isDryRun = !parsed.GetValue(yes);
            var query = Query(
                TargetsOf(options.UrlsOf(parsed), parsed.All(groups)),
                ("dry-run", isDryRun ? "true" : null),
                ("from", parsed.GetValue(from)),
                ("partition", $"{parsed.GetValue(partition)}"));
            var manifest = await VerifyAsync(file, parsed);
            using var servers = options.ServersOf(parsed);
            var url = FailoverHttpClient.Resolve(await servers.FindReachableAsync(), "/restore");
            await using var archive = OpenArchive(file);
            var result = await ProgressBar.RunAsync(
                parsed,
                isDryRun ? "checking" : "restoring",
                report => SendAsync(new Uri(url, query), manifest, archive, isDryRun, report));
            if (!isDryRun)
            {
                return await PrintAsync(result, $"{file}: restored", parsed);
            }

            await PrintAsync(result, $"{file} would replace these groups, and their current state would be lost", parsed);
            await parsed.Error().WriteLineAsync("nothing was changed; add --yes to proceed");
            return ExitCode.Failure;
        }

        async Task<int> PrintAsync(BackupManifest manifest, string heading, ParseResult parsed)
        {
            await parsed.Output().WriteLineAsync(parsed.GetValue(options.AsJson)
                ? Encoding.UTF8.GetString(ArchiveFormat.Write(manifest))
                : Describe(manifest, heading));
            return ExitCode.Success;
        }
    }

    public static CliCommand Erase(ServerOptions options)
    {
        var groups = CommandHelpers.NonEmpty<string[]>("--group", "Include only this group; may be repeated");
        return options.WithRequest(
            new("erase", "Remove deleted data, and the quarantines, from the files of all servers") { groups },
            parsed => (HttpMethod.Post, "/erase" + Query(TargetsOf(options.UrlsOf(parsed), parsed.All(groups)))),
            EraseTimeout);
    }

    private static string Query(string[] groups, params (string Name, string? Value)[] parameters) => "?" + string.Join(
        '&',
        parameters.Append((Name: "groups", Value: string.Join(',', groups)))
            .Where(static parameter => !string.IsNullOrEmpty(parameter.Value))
            .Select(static parameter => $"{parameter.Name}={EscapeList(parameter.Value!)}"));

    private static string EscapeList(string list) => string.Join(',', list.Split(',').Select(Uri.EscapeDataString));

    /// <summary>Returns the groups to restore; empty for all. The URL of one group never changes another.</summary>
    private static string[] TargetsOf(IEnumerable<Uri> urls, string[] named)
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
        manifest.Groups.Any(IsStale)
            ? $"backup {manifest.Id} of {manifest.StartedAt:u}"
            : $"backup {manifest.Id}, with every write acknowledged before {manifest.StartedAt:u}",
        .. manifest.Groups.Select(static group => $"  {group.Name}: {group.Bytes} bytes, " + group.Kind switch
        {
            BackupGroupKind.Unpartitioned => $"at entry {group.Parts[0].Index}",
            BackupGroupKind.Partitioned => $"{group.Parts.Length} slots",
            _ => $"{group.Parts.Sum(static part => part.Events)} events of entities, last offset "
                + string.Join(", ", group.Parts.Select(static part => part.LastOffset)),
        } + string.Concat(WarningsOf(group).Select(static warning => $"; {warning}"))),
        .. manifest.Groups.Where(static group => group.IsPausedAsCopy).SelectMany(static group => (string[])
        [
            $"The restore pauses the timers and the outbox of {group.Name}, because the original may still be running. If this "
                + "replaces the original, resume them afterwards:",
            $"  raftctl timer resume --group {group.Name}",
            $"  raftctl outbox resume --group {group.Name}",
        ]),
    ]);

    private static bool IsStale(BackupGroup group) => group.Parts.Any(static part => part.IsStale);

    private static IEnumerable<string> WarningsOf(BackupGroup group)
    {
        if (group.IsForeign)
        {
            yield return $"from another cluster or group (identity {group.Identity})";
        }

        if (group.Unconfirmed is { } reason)
        {
            yield return $"unconfirmed: {reason}";
        }

        if (IsStale(group))
        {
            yield return "stale: it may lack acknowledged writes";
        }
    }

    // Each read that misses the buffer goes through the thread pool, and an archive has two reads per block.
    public static FileStream OpenArchive(string file) =>
        new(file, FileMode.Open, FileAccess.Read, FileShare.Read, ReadBufferBytes, FileOptions.SequentialScan);

    private static Task<BackupManifest> VerifyAsync(string file, ParseResult parsed) =>
        ProgressBar.RunAsync(parsed, "verifying", async report =>
        {
            await using var archive = OpenArchive(file);
            return await BackupClient.VerifyAsync(ProgressStream.Of(archive, report));
        });

    /// <summary>Downloads a backup, and starts again if the connection breaks, as it does when that server fails.</summary>
    private static async Task<BackupManifest> BackUpAsync(ServerOptions options, ParseResult parsed, string file, string query)
    {
        var urls = options.UrlsOf(parsed);
        for (var attempt = 1; ; attempt++, urls = [.. urls.Skip(1), urls[0]])
        {
            using var servers = new FailoverHttpClient(urls, IdleTimeout);
            try
            {
                return await ProgressBar.RunAsync(parsed, "connecting", report =>
                    ArchiveWriter.WriteFileAsync(file, archive => DownloadAsync(servers, query, archive, report)));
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

    private static async Task<BackupManifest> DownloadAsync(
        FailoverHttpClient servers, string query, ArchiveWriter archive, Action<ProgressReport> report)
    {
        using var response = await servers.SendAsync(HttpMethod.Post, $"/backup{query}");
        await RequireSuccessAsync(response, CancellationToken.None);
        using var idle = new CancellationTokenSource(IdleTimeout);
        var isWriting = false;
        try
        {
            return await new ArchiveReader(await response.Content.ReadAsStreamAsync()) { OnRecord = CopyAsync }
                .VerifyAsync(idle.Token);
        }
        catch (Exception failure)
            when (!isWriting && failure is (IOException or InvalidDataException or OperationCanceledException))
        {
            var reason = failure is OperationCanceledException ? $"no data for {IdleTimeout.TotalSeconds} s" : failure.Message;
            throw new BrokenDownloadException(
                $"the download from {response.RequestMessage!.RequestUri} failed: {reason}", failure);
        }

        async ValueTask CopyAsync(ArchiveReader reader)
        {
            if (reader.Kind == RecordKind.Progress)
            {
                var progress = ArchiveFormat.Read<BackupProgress>(reader.Payload);
                report(new(reader.Bytes, progress.Fraction, $"backing up ({progress.Activity})"));
            }

            isWriting = true;
            await archive.WriteAsync(reader.Kind, reader.Payload, CancellationToken.None);
            isWriting = false;
            idle.CancelAfter(IdleTimeout);
        }
    }

    /// <summary>Sends the manifest and then the archive, and returns what the server restored.</summary>
    private static async Task<BackupManifest> SendAsync(
        Uri url, BackupManifest manifest, Stream archive, bool isDryRun, Action<ProgressReport> report)
    {
        using var client = ServerClient.Create(Timeout.InfiniteTimeSpan);
        using var idle = new CancellationTokenSource(RestoreIdleTimeout);

        // A server that refuses the credentials or the URL does not read the archive, and its response would be lost.
        client.DefaultRequestHeaders.ExpectContinue = true;
        var passes = !isDryRun && BackupClient.NeedsSecondPass(manifest) ? 2 : 1;
        using var content = new RestoreContent(manifest, archive, passes, progress =>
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
            throw new HttpRequestException(
                $"{url}: {failure.GetBaseException().Message.TrimEnd('.')}. The restore may be incomplete: keep clients away, "
                    + "and run it again",
                failure);
        }

        using (response)
        {
            await RequireSuccessAsync(response, idle.Token);
            return ArchiveFormat.Read<BackupManifest>(await response.Content.ReadAsByteArrayAsync(idle.Token));
        }
    }

    private static async Task RequireSuccessAsync(HttpResponseMessage response, CancellationToken cancellationToken)
    {
        if (!response.IsSuccessStatusCode)
        {
            var body = await response.Content.ReadAsStringAsync(cancellationToken);
            using var json =
                response.Content.Headers.ContentType?.MediaType == "application/json" ? JsonDocument.Parse(body) : null;
            var reason = json?.RootElement is { ValueKind: JsonValueKind.Object } root
                && root.TryGetProperty("error", out var error)
                ? error.ToString()
                : body;
            throw new HttpRequestException(
                $"{response.RequestMessage!.RequestUri} returned {(int)response.StatusCode}: {reason}",
                    null, response.StatusCode);
        }
    }

    private sealed class BrokenDownloadException(string message, Exception cause) : HttpRequestException(message, cause);

    private sealed class RestoreContent(BackupManifest manifest, Stream archive, int passes, Action<ProgressReport> report)
        : HttpContent
    {
        protected override async Task SerializeToStreamAsync(
            Stream stream, TransportContext? context, CancellationToken cancellationToken)
        {
            await new ArchiveWriter(stream).WriteAsync(RecordKind.Manifest, ArchiveFormat.Write(manifest), cancellationToken);
            await using var counted = new ProgressStream(archive, passes * archive.Length, report);
            for (var pass = 0; pass < passes; pass++)
            {
                archive.Position = 0;
                await counted.CopyToAsync(stream, ReadBufferBytes, cancellationToken);
            }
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
