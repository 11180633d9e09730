using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using Npgsql;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Opens the parts of a recording with the current build, and compares their contents with the recorded facts.</summary>
internal sealed class DepotReader(DepotRecording recording)
{
    /// <summary>Starts a server from a recorded directory, and lets it finish the work that was pending there.</summary>
    /// <param name="provider">The storage provider.</param>
    /// <param name="directory">Receives the server's files in <c>data</c>, and its archive in <c>store</c>.</param>
    /// <param name="database">The connection string of an empty database, for PostgreSQL.</param>
    public async Task OpenServerAsync(string provider, TemporaryDirectory directory, string database = "")
    {
        var (data, facts) = (directory["data"], recording.FactsOf(provider));
        await recording.UnpackAsync(provider, data);
        DataTarball.DeleteOrigins(data);

        // A restore during the recording has saved the state that it replaced there.
        var quarantined = ListQuarantined(data);
        string[] settings = provider == "postgres"
            ? await LoadDumpAsync(data, database)
            : await UnpackArchiveAsync(provider == "files" ? "encrypted" : "compressed", directory["store"]);
        await using var server = await DepotServer.StartAsync(
            data, DepotRecording.ServerOf(provider), [$"Storage:Provider={provider}", .. settings]);
        await server.AwaitReadinessAsync();

        await server.AssertResponsesAsync(facts.Server);
        await server.AssertResponsesAsync(facts.Contents);
        await AssertMessagesArriveAsync(server, facts.Contents);
        await AssertTimersFireAsync(server);
        if (provider != "postgres")
        {
            // This replays the recorded base and log with what this build has added. The other groups get a new base instead.
            await Poll.UntilPassedAsync(() => server.RunAsync("archive", "verify", "--group", "orders"));
        }

        await DepotRecorder.TakeSnapshotsAsync(server.Client);
        Assert.Equal(quarantined, ListQuarantined(data));
        Assert.Empty(server.Errors);

        static string[] ListQuarantined(string data) =>
        [
            .. Directory.GetFileSystemEntries(data, "*", SearchOption.AllDirectories)
                .Where(static path => path.Contains("quarantine", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Restores the backup <c>plain</c>, <c>compressed</c> or <c>encrypted</c> into a new cluster.</summary>
    public async Task RestoreBackupAsync(string kind)
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory["keys"], DepotRecording.Key);
        string[] key = kind == "encrypted" ? ["--key-file", directory["keys"]] : [];
        await using var server = await DepotServer.StartAsync(directory["data"], "new", "AutoInit=false");

        await server.RunAsync(["backup", "restore", recording[$"{kind}.raftbackup"], "--yes", .. key]);

        await AssertRestoredAsync(server, "files");
    }

    /// <summary>Restores the archive <c>compressed</c> or <c>encrypted</c> into a new cluster.</summary>
    public async Task RestoreArchiveAsync(string kind, TemporaryDirectory directory)
    {
        await using var server = await DepotServer.StartAsync(
            directory["data"], "new", await UnpackArchiveAsync(kind, directory["store"]));

        // The command refuses until each group has found its predecessor's archive.
        await Poll.UntilPassedAsync(async () =>
        {
            foreach (var group in DepotClient.Groups)
            {
                var status = await server.Client.SendAsync($"GET /raft/groups/{group}/status");
                Assert.Contains("has the log archive of its predecessor", status, StringComparison.Ordinal);
            }
        });
        await server.RunAsync("archive", "restore", "--latest", "--yes");

        await AssertRestoredAsync(server, kind == "encrypted" ? "files" : "sqlite");
    }

    /// <summary>Imports the exported tables into a new cluster.</summary>
    public async Task ImportTablesAsync()
    {
        using var directory = new TemporaryDirectory();
        await using var server = await DepotServer.StartAsync(directory.Path, "new");
        await server.AwaitReadinessAsync();

        await server.RunAsync("table", "import", recording["tables.jsonl"], "--overwrite");

        var rows = recording.FactsOf("files").Contents["GET /orders"];
        DepotServer.AssertHas(rows, await server.Client.ReadAsync("GET /orders"), "rows");
        var exported = await server.RunAsync("table", "export");
        DepotServer.AssertHas(Lines(await File.ReadAllTextAsync(recording["tables.jsonl"])), Lines(exported), "export");

        static JsonArray Lines(string text) =>
            [.. text.Split('\n', StringSplitOptions.RemoveEmptyEntries).Select(static line => JsonNode.Parse(line))];
    }

    private async Task AssertRestoredAsync(DepotServer server, string provider)
    {
        // A restore marks the timers and the outbox as a copy's, and keeps the holders of locks but not their waiters.
        var contents = recording.FactsOf(provider).Contents;
        foreach (var (_, resource) in contents.Where(static fact => fact.Key.StartsWith("GET /locks/", StringComparison.Ordinal)))
        {
            resource!["waiting"] = new JsonArray();
        }

        contents["GET /raft/timers"]!["groups"]![0]!["isCopy"] = true;
        contents["GET /raft/outbox"]!["groups"]![0]!["isCopy"] = true;
        await server.AwaitReadinessAsync();
        await server.AssertResponsesAsync(contents);
        await AssertMessagesArriveAsync(server, contents);
        Assert.Empty(server.Errors);
    }

    /// <summary>
    /// Requires an overdue and a parked timer to fire. Restored timers would also wait for the wall clock, which may be behind
    /// the recording's.
    /// </summary>
    private static async Task AssertTimersFireAsync(DepotServer server)
    {
        await server.Client.SendAsync("POST /raft/timers/resume");
        await server.Client.SendAsync("POST /raft/timers/retry?parked=true");
        Assert.Equal(1, (await server.Client.AwaitDeliveryAsync("unshipped")).Shipments);
        await Poll.UntilAsync(async () => await server.Client.SendAsync("GET /deliveries/audit-d") != "null");
    }

    /// <summary>Requires each pending or parked message to arrive with its recorded ID.</summary>
    private static async Task AssertMessagesArriveAsync(DepotServer server, JsonObject contents)
    {
        await server.Client.SendAsync("POST /raft/outbox/resume");
        await server.Client.SendAsync("POST /raft/outbox/retry?parked=true");
        var messages = contents["GET /raft/outbox"]!["groups"]![0]!["next"]!.AsArray();
        Assert.NotEmpty(messages);
        foreach (var message in messages)
        {
            var delivery = await server.Client.AwaitDeliveryAsync((string)message!["body"]!["Id"]!);
            Assert.Equal((string?)message["id"], delivery.MessageId);
        }
    }

    private async Task<string[]> UnpackArchiveAsync(string kind, string store)
    {
        await recording.UnpackAsync($"archive-{kind}", store);
        return [$"Backup:Url={store}", $"Backup:EncryptionKey={(kind == "encrypted" ? DepotRecording.Key : "")}"];
    }

    private static async Task<string[]> LoadDumpAsync(string data, string database)
    {
        await using var connection = new NpgsqlConnection($"{database};Pooling=false");
        await connection.OpenAsync();
        var dump = await File.ReadAllTextAsync(Path.Combine(data, DepotRecording.Dump));
#pragma warning disable CA2100 // The dump is a file of this repository.
        await using var load = new NpgsqlCommand(dump, connection);
#pragma warning restore CA2100
        await load.ExecuteNonQueryAsync();

        // The server must accept the rest of each marker as it is.
        foreach (var marker in Directory.GetFiles(data, "database", SearchOption.AllDirectories))
        {
            var moved = $"{connection.Database} at {connection.Host}:{connection.Port}";
            await File.WriteAllTextAsync(marker, Regex.Replace(await File.ReadAllTextAsync(marker), @"postgres at \S+", moved));
        }

        return [$"Storage:ConnectionString={database}"];
    }
}
