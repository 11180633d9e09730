using System.CommandLine;
using System.Net;
using System.Text;
using Raft.Actors.Snapshots;
using Raft.Actors.Storage.Files;
using Raft.AspNetCore.Endpoints;

namespace Raft.Host.CommandLine;

/// <summary>The <c>snapshot</c> command, which takes, exports, imports and verifies snapshots.</summary>
internal static class SnapshotCommands
{
    // How much of a snapshot is searched for a partition map. Only the session table precedes the map, and its retained
    // results also contain the map.
    private const int MapSearchBytes = 4 << 20;

    public static Command Create(ServerOptions options)
    {
        var from = new Option<string?>("--from")
        {
            Description = "The group that the file was exported from, if it is a different one",
        };
        var yes = CommandHelpers.Yes();
        var stale = new Option<bool>("--stale")
        {
            Description = "Accept a state that may lack acknowledged writes: without a leader, or from a server of version 0.1.0",
        };
        return new Command("snapshot", "Take, export, import and check snapshots")
        {
            options.WithRequest(
                new("take", "Take a snapshot on the server"),
                static _ => (HttpMethod.Post, "snapshots"),
                SnapshotEndpoints.SnapshotTimeout),
            new Command("export", "Export the group's state to a file") { stale }.WithFile((parsed, name) =>
                CopyAsync(options, parsed, (client, progress) =>
                    ExportAsync(client, name, parsed.GetValue(stale), parsed, progress))),
            new Command("import", "Replace the group's state with the contents of a file") { from, yes }.WithFile(
                (parsed, name) => CopyAsync(options, parsed, (client, progress) =>
                    ImportAsync(client, name, parsed.GetValue(from), parsed.GetValue(yes), parsed, progress))),
            new Command("verify", "Verify a file's checksums without contacting a server").WithFile(VerifyAsync),
        };
    }

    private static async Task<int> VerifyAsync(ParseResult parsed, string file)
    {
        await using var stream = File.OpenRead(file);
        var head = await VerifyBackupAsync(stream);
        await parsed.Output().WriteLineAsync(
            $"{file}: valid; group {head.Group} at entry {head.Content.Index}, {head.Content.Bytes} bytes");
        return ExitCode.Success;
    }

    /// <summary>
    /// Verifies a snapshot file's checksums, and rejects a file that holds only a partition map, which version 0.1.0 could
    /// export. The header does not name the kind of group, so a map is recognized by its JSON, which begins with the group's
    /// identity.
    /// </summary>
    private static async Task<SnapshotFileHead> VerifyBackupAsync(FileStream file)
    {
        var head = await SnapshotFile.VerifyAsync(file);
        if (!file.CanSeek)
        {
            return head;
        }

        var content = new byte[Math.Min(head.Content.Bytes, MapSearchBytes)];
        file.Position = file.Length - head.Content.Bytes;
        await file.ReadExactlyAsync(content);
        var map = Encoding.UTF8.GetBytes($"{{\"Identity\":\"{head.Content.Configuration.Identity}\",\"Generation\":");
        return content.AsSpan().IndexOf(map) < 0
            ? head
            : throw new InvalidDataException(
                $"the file holds only the partition map of '{head.Group}', without the data, and cannot be imported; "
                + "back up a partitioned group with 'raftctl backup' (docs/operations/backup.md)");
    }

    /// <summary>
    /// Runs a snapshot upload or download against the first reachable server, with a progress bar if the output is a
    /// terminal.
    /// </summary>
    private static async Task<int> CopyAsync(
        ServerOptions options, ParseResult parsed, Func<HttpClient, Action<ProgressReport>, Task<int>> copy)
    {
        using var servers = options.ServersOf(parsed);
        using var client = ServerClient.Create(Timeout.InfiniteTimeSpan);
        client.BaseAddress = await servers.FindReachableAsync();
        try
        {
            return await ProgressBar.RunAsync(parsed, "copying", report => copy(client, report));
        }
        catch (HttpRequestException failure)
        {
            throw new HttpRequestException($"{client.BaseAddress}: {failure.GetBaseException().Message}", failure);
        }
    }

    /// <summary>
    /// Takes a snapshot, downloads it to a temporary file, verifies it, and only then renames it to the target name.
    /// </summary>
    private static async Task<int> ExportAsync(
        HttpClient client, string file, bool allowsStale, ParseResult parsed, Action<ProgressReport> progress)
    {
        if (File.Exists(file))
        {
            throw new IOException("the file already exists; choose another name");
        }

        using var response = await (allowsStale ? RequestLatestAsync(client) : RequestCurrentAsync(client));
        if (!response.IsSuccessStatusCode)
        {
            return await FailAsync(response, parsed);
        }

        // Delete and recreate the file, so that an existing symbolic link is not followed.
        var temporaryFile = $"{file}.part";
        File.Delete(temporaryFile);
        try
        {
            SnapshotFileHead head;
            await using (var written = new FileStream(temporaryFile, FileMode.CreateNew, FileAccess.ReadWrite))
            {
                await using (var copied = new ProgressStream(written, response.Content.Headers.ContentLength, progress))
                {
                    await response.Content.CopyToAsync(copied);
                }

                await written.FlushAsync();
                DurableFile.Sync(written.SafeFileHandle, temporaryFile);
                written.Position = 0;
                head = await VerifyBackupAsync(written);
            }

            File.Move(temporaryFile, file);
            DurableDirectory.Sync(Path.GetDirectoryName(Path.GetFullPath(file))!);
            await parsed.Output().WriteLineAsync(
                $"{file}: the state of group {head.Group} at entry {head.Content.Index}, {head.Content.Bytes} bytes");
            return ExitCode.Success;
        }
        finally
        {
            File.Delete(temporaryFile);
        }
    }

    private static async Task<HttpResponseMessage> RequestCurrentAsync(HttpClient client)
    {
        using var request = new HttpRequestMessage(HttpMethod.Post, "snapshots/export");
        try
        {
            // Version 0.1.0 responds to an unknown path with this text in Raft.Host, and without a body in an application.
            var response = await client.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);
            if (response.StatusCode != HttpStatusCode.NotFound
                || !(await response.Content.ReadAsStringAsync()).Contains("there is nothing here", StringComparison.Ordinal))
            {
                return response;
            }

            response.Dispose();
            throw EndpointMissing();
        }
        catch (HttpRequestException exception) when (exception.StatusCode == HttpStatusCode.NotFound)
        {
            throw EndpointMissing();
        }

        static HttpRequestException EndpointMissing() => new(
            "POST snapshots/export returned 404. Check the URL and its group. A server of version 0.1.0 lacks that endpoint: "
            + "upgrade it, or add --stale and use the server's own address");
    }

    /// <summary>
    /// Asks the server to take a snapshot, and then downloads its latest one, even if it declined to take a new one.
    /// </summary>
    private static async Task<HttpResponseMessage> RequestLatestAsync(HttpClient client)
    {
        var taken = await client.PostAsync("snapshots", null);
        if (!taken.IsSuccessStatusCode && taken.StatusCode != HttpStatusCode.Conflict)
        {
            return taken;
        }

        taken.Dispose();
        return await client.GetAsync("snapshots/latest", HttpCompletionOption.ResponseHeadersRead);
    }

    private static async Task<int> ImportAsync(
        HttpClient client, string name, string? from, bool isConfirmed, ParseResult parsed, Action<ProgressReport> progress)
    {
        await using var file = new FileStream(name, FileMode.Open, FileAccess.Read);
        var head = await VerifyBackupAsync(file);
        if (!isConfirmed)
        {
            await parsed.Output().WriteLineAsync(
                $"{name}: the state of group {head.Group} at entry {head.Content.Index}, {head.Content.Bytes} bytes. "
                + $"Importing it would replace the state of the group at {client.BaseAddress} on all of its servers. All "
                + "writes between the export and the end of the import would be lost. Export the current state first.");
            await parsed.Error().WriteLineAsync("nothing was changed; add --yes to proceed");
            return ExitCode.Failure;
        }

        file.Position = 0;
        using var content = new StreamContent(new ProgressStream(file, file.Length, progress));
        var target = "snapshots/latest" + (from is not null ? $"?from={Uri.EscapeDataString(from)}" : string.Empty);
        using var response = await client.PutAsync(target, content);
        if (!response.IsSuccessStatusCode)
        {
            return await FailAsync(response, parsed);
        }

        await parsed.Output().WriteAsync(await response.Content.ReadAsStringAsync());
        return ExitCode.Success;
    }

    private static async Task<int> FailAsync(HttpResponseMessage response, ParseResult parsed)
    {
        await parsed.Error().WriteAsync(await response.Content.ReadAsStringAsync());
        return ExitCode.Failure;
    }
}
