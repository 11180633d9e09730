using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.RegularExpressions;
using DepotSample;
using Npgsql;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>Opens the parts of a recording with the current build, and compares their contents with the recorded facts.</summary>
internal sealed class DepotReader(DepotRecording recording)
{
    /// <summary>Starts a server from a recorded directory, and lets it finish the work that was pending there.</summary>
    /// <param name="name">A storage provider, or <see cref="DepotRecording.FirstLevel"/>.</param>
    /// <param name="directory">Receives the server's files in <c>data</c>, and its archive in <c>store</c>.</param>
    /// <param name="database">The connection string of an empty database, for PostgreSQL.</param>
    public async Task OpenServerAsync(string name, TemporaryDirectory directory, string database = "")
    {
        var (data, facts) = (directory["data"], recording.FactsOf(name));
        var provider = name == DepotRecording.FirstLevel ? "files" : name;
        await UnpackServerAsync(name, data);

        // A restore during the recording has saved the state that it replaced there.
        var quarantined = ListQuarantined(data);
        var settings = await (name switch
        {
            "postgres" => LoadDumpAsync(data, database),
            "files" => UnpackArchiveAsync("encrypted", directory["store"]),
            "sqlite" => UnpackArchiveAsync("compressed", directory["store"]),
            _ => UnpackArchiveAsync(name, directory["store"]),
        });
        await using var server = await StartAsync(
            data, DepotRecording.ServerOf(name), [$"Storage:Provider={provider}", .. settings]);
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
        foreach (var (request, status) in facts.Server.Where(static fact => fact.Value is JsonObject))
        {
            // The recording of 0.3.0 states no level.
            Assert.Equal((int?)status!["level"] ?? GroupLevel.First, (int)(await server.Client.ReadAsync(request))["level"]!);
        }

        Assert.Equal(quarantined, ListQuarantined(data));
        Assert.Empty(server.Errors);

        static string[] ListQuarantined(string data) =>
        [
            .. Directory.GetFileSystemEntries(data, "*", SearchOption.AllDirectories)
                .Where(static path => path.Contains("quarantine", StringComparison.Ordinal))
                .Order(StringComparer.Ordinal),
        ];
    }

    /// <summary>Starts the server whose groups wait for <c>init</c>, and then lets them serve.</summary>
    public async Task InitializeWaitingServerAsync()
    {
        using var directory = new TemporaryDirectory();
        await UnpackServerAsync(DepotRecording.Waiting, directory.Path);
        await using var server =
            await StartAsync(directory.Path, DepotRecording.ServerOf(DepotRecording.Waiting), "AutoInit=false");

        await server.Client.AwaitWaitingGroupsAsync();
        await server.AssertResponsesAsync(recording.FactsOf(DepotRecording.Waiting).Server);
        Assert.Equal(503, (await server.Client.TrySendAsync("GET /raft/health/ready")).Status);
        var refusal = await server.Client.TrySendAsync("POST /raft/locks/early?owner=ann");
        Assert.Contains("raftctl init", refusal.Text, StringComparison.Ordinal);

        await server.RunAsync("init", "--force");

        await server.Client.AwaitReadinessAsync();
        await server.Client.SendAsync("POST /raft/locks/early?owner=bob");
        foreach (var feature in new[] { "orders", "ledger", "prices", "counters", "accounts" })
        {
            Assert.Equal(await server.Client.SendAsync($"POST /{feature}/a"), await server.Client.SendAsync($"GET /{feature}/a"));
        }

        Assert.Empty(server.Errors);
    }

    /// <summary>Starts the server that has saved replaced states, and restores those.</summary>
    public async Task UndoRestoreAsync()
    {
        using var directory = new TemporaryDirectory();
        await UnpackServerAsync(DepotRecording.Replaced, directory.Path);
        var saved = Directory.GetFiles(directory.Path, "replaced-*", SearchOption.AllDirectories);
        await using var server = await StartAsync(directory.Path, DepotRecording.ServerOf(DepotRecording.Replaced));
        await server.AwaitReadinessAsync();
        Assert.Empty(await server.Client.SendAsync("GET /ledger/b1"));

        foreach (var file in saved)
        {
            await server.RunAsync("backup", "restore", file, "--yes");
        }

        await AssertContentsAsync(server, recording.FactsOf(DepotRecording.Replaced).Contents);
    }

    /// <summary>Requires the timers outside UTC to be stored with the next runs that this build would give them.</summary>
    public async Task CheckZonedTimersAsync()
    {
        using var directory = new TemporaryDirectory();
        await UnpackServerAsync("files", directory.Path);
        await using var server = await StartAsync(directory.Path, DepotRecording.ServerOf("files"));
        await server.AwaitReadinessAsync();

        var recorded = ZonedTimersIn(recording.FactsOf("files").Contents["GET /raft/timers"]!);
        DepotServer.AssertHas(recorded, ZonedTimersIn(await server.Client.ReadAsync("GET /raft/timers")), "timers");
        Assert.NotEmpty(recorded);
        Assert.All(recorded, static timer =>
        {
            var (cron, zone, setAt) = timer!["body"].Deserialize<Remind>()!;
            Assert.Equal(
                ((DateTimeOffset)timer["dueAt"]!).ToUnixTimeMilliseconds(),
                new Recurrence(cron, zone, MissedRuns.RunOnce).FindNext(setAt.ToUnixTimeMilliseconds()));
        });

        static JsonArray ZonedTimersIn(JsonNode response) =>
        [
            .. response["groups"]![0]!["next"]!.AsArray()
                .Where(static timer => (string?)timer!["type"] == typeof(Remind).FullName)
                .Select(static timer => timer!.DeepClone()),
        ];
    }

    /// <summary>Restores the backup <c>plain</c>, <c>compressed</c> or <c>encrypted</c> into a new cluster.</summary>
    public async Task RestoreBackupAsync(string kind)
    {
        using var directory = new TemporaryDirectory();
        await File.WriteAllTextAsync(directory["keys"], DepotRecording.Key);
        string[] key = kind == "encrypted" ? ["--key-file", directory["keys"]] : [];
        await using var server = await StartAsync(directory["data"], "new", "AutoInit=false");

        await server.RunAsync(["backup", "restore", recording[$"{kind}.raftbackup"], "--yes", .. key]);

        await AssertRestoredAsync(server, "files");
    }

    /// <summary>Restores the archive <c>compressed</c> or <c>encrypted</c> into a new cluster.</summary>
    public async Task RestoreArchiveAsync(string kind, TemporaryDirectory directory)
    {
        await using var server = await StartAsync(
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
        await using var server = await StartAsync(directory.Path, "new");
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
        await AssertContentsAsync(server, contents);
    }

    private static async Task AssertContentsAsync(DepotServer server, JsonObject contents)
    {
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
        // These are overdue once the recording is some months old, and Windows does not know the names of their zones.
        await server.Client.SendAsync("POST /raft/timers/drop?prefix=zoned/");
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

    private Task<DepotServer> StartAsync(string directory, string id, params string[] settings) =>
        DepotServer.StartAsync(recording, directory, id, settings);

    private async Task UnpackServerAsync(string name, string data)
    {
        await recording.UnpackAsync(name, data);
        DataTarball.DeleteOrigins(data);
    }

    private async Task<string[]> UnpackArchiveAsync(string kind, string store)
    {
        await recording.UnpackAsync($"archive-{kind}", store);
        return [$"Backup:Url={store}", $"Backup:EncryptionKey={(kind == "compressed" ? "" : DepotRecording.Key)}"];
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
