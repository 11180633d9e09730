using System.Text.Json.Nodes;
using Npgsql;
using Raft.Actors.Storage.Segments;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes.Upgrades;

/// <summary>
/// Records what a release stores for test/Applications/depot. Three servers, one for each storage provider, begin as one cluster.
/// A forced recovery then makes each a cluster of its own, so that no leader can later repair a server that misreads its files.
/// </summary>
internal sealed class DepotRecorder(Release release, DepotRecording recording, ITestOutputHelper output) : IDisposable
{
    private readonly HostGroup _group = new(output, DepotRecording.AddressOf, release.AsDepot);
    private readonly PostgresFixture _postgres = new(allowExternalServer: false);

    public async Task RecordAsync()
    {
        Directory.CreateDirectory(recording.Folder);
        await RunClusterAsync();

        // A recovery is refused once a former member leads.
        await Task.WhenAll(_group.Hosts.Zip(DepotRecording.Providers, RecoverAloneAsync));
        await Task.WhenAll(_group.Hosts.Zip(DepotRecording.Providers, RunAloneAsync));

        // Without owners and psql's own commands, any client can load the dump.
        var database = new NpgsqlConnectionStringBuilder(_postgres.ConnectionString);
        var dump = Spawner.Run(
            Path.Combine(PostgresFixture.Binaries()!, "pg_dump"), "--inserts", "--no-owner", $"--host={database.Host}",
            $"--port={database.Port}", $"--username={database.Username}", database.Database!);
        await File.WriteAllLinesAsync(
            Path.Combine(_group.Hosts[2].Options.DataDirectory, DepotRecording.Dump),
            dump.Split('\n').Where(static line => !line.StartsWith('\\') && !line.StartsWith("SET ", StringComparison.Ordinal)));

        foreach (var (host, provider) in _group.Hosts.Zip(DepotRecording.Providers))
        {
            await DataTarball.PackAsync(host.Options.DataDirectory, recording[$"{provider}.tar.gz"], keepsOrigins: true);
        }

        await DataTarball.PackAsync(_group.Path("encrypted"), recording["archive-encrypted.tar.gz"]);
        await DataTarball.PackAsync(_group.Path("compressed"), recording["archive-compressed.tar.gz"]);
    }

    public void Dispose()
    {
        _group.Dispose();
        _postgres.Dispose();
    }

    /// <summary>Returns the variables that every recorded server has.</summary>
    public static ImmutableDictionary<string, string> EnvironmentOf(HostGroup group, HostProcess host) =>
        DepotClient.EnvironmentOf(group, host).SetItems(new Dictionary<string, string>
        {
            ["Raft__Storage__SegmentSize"] = "64KiB",
            ["Raft__Snapshots__ThresholdApplyTime"] = "0s",
            ["Raft__Timers__MaxAttempts"] = "1",
            ["Raft__ApplyOnFollower"] = "forward",

            // Each of these entries would be an object of the archive.
            ["Raft__LogTimeInterval"] = "1m",
        });

    /// <summary>Writes something with every feature of level 1. Afterwards, nothing changes by itself.</summary>
    public static async Task WriteRoundAsync(DepotClient depot, string round)
    {
        foreach (var feature in new[] { "orders", "ledger", "prices", "accounts" })
        {
            await depot.SendAsync($"POST /{feature}/{round}1");
            await depot.SendAsync($"POST /{feature}/{round}2");
        }

        foreach (var feature in new[] { "plans", "sales", "counters", "semaphores" })
        {
            await depot.SendAsync($"POST /{feature}/{round}");
        }

        await depot.SendAsync($"POST /raft/locks/{round}1?owner=ann&value=held&ttl-ms=86400000");
        await depot.AwaitDeliveryAsync($"{round}1");
        await depot.AwaitDeliveryAsync($"{round}2");
        await Poll.UntilPassedAsync(async () =>
        {
            Assert.Contains($"audit-{round}", await depot.SendAsync("GET /raft/timers?parked=true"), StringComparison.Ordinal);
            Assert.Contains($"parked-{round}", await depot.SendAsync("GET /raft/outbox?parked=true"), StringComparison.Ordinal);
            Assert.Single((await depot.ReadAsync($"GET /locks/{round}"))["waiting"]!.AsArray());
            Assert.Empty(await depot.SendAsync($"GET /prices/{round}-expired"));
        });
    }

    /// <summary>Sends the commands that a group at level 1 does not have.</summary>
    private static async Task CountStockAsync(DepotClient depot, string round)
    {
        const string Stock = "/raft/kv?dictionary=stock";
        await depot.SendAsync($"POST {Stock}&key={round}&add=5");
        await depot.SendAsync($"POST {Stock}&key={round}&add=-7");
        await depot.SendAsync($"POST {Stock}&key={round}-expiring&add=3&ttl-ms=86400000");
        await depot.SendAsync($"POST {Stock}&key={round}-deleted&add=1");
        await depot.SendAsync($"DELETE {Stock}&prefix={round}-del");
    }

    public static async Task<string> OpenSessionAsync(DepotClient depot)
    {
        var request = $"POST /sessions/{await depot.SendAsync("POST /sessions")}";
        await depot.SendAsync(request);
        return request;
    }

    public static async Task TakeSnapshotsAsync(DepotClient depot)
    {
        foreach (var group in DepotClient.Groups)
        {
            await Poll.UntilPassedAsync(() => depot.SendAsync($"POST /raft/groups/{group}/snapshots"));
        }
    }

    /// <summary>Stores rows before their migration, a restore, changes of members, and installed snapshots.</summary>
    private async Task RunClusterAsync()
    {
        foreach (var (host, provider) in _group.Hosts.Zip(DepotRecording.Providers))
        {
            host.SetEnvironment(EnvironmentOf(_group, host).SetItems(new Dictionary<string, string>
            {
                ["Raft__Storage__Provider"] = provider,
                ["Raft__Storage__ConnectionString"] = provider == "postgres" ? _postgres.ConnectionString : "",
                ["Raft__Backup__Url"] = _group.Path("encrypted"),
                ["Raft__Backup__EncryptionKey"] = DepotRecording.Key,
                ["Raft__StateMachine__MaxVersion"] = "0",
            }));
            host.Start();
        }

        var (n1, n2, n3) = (_group.Hosts[0], _group.Hosts[1], _group.Hosts[2]);
        using DepotClient first = new(n1), second = new(n2), third = new(n3);
        await Task.WhenAll(first.AwaitReadinessAsync(), second.AwaitReadinessAsync(), third.AwaitReadinessAsync());
        await WriteRoundAsync(first, "a");
        await release.RunAsync(n1, "backup", "create", "early.raftbackup");
        await release.RunAsync(n1, "backup", "restore", "early.raftbackup", "--yes");

        n2.Kill();
        await WriteRoundAsync(first, "b");
        await Poll.UntilPassedAsync(() => release.RunAsync(n1, "archive", "verify"));
        await TakeSnapshotsAsync(first);
        await TakeSnapshotsAsync(third);
        n2.Start();
        await second.AwaitReadinessAsync();
        await Poll.UntilPassedAsync(() => release.RunAsync(n1, "member", "demote", n2.Id));
        await Poll.UntilPassedAsync(() => release.RunAsync(n1, "member", "promote", n2.Id));
        await Poll.UntilPassedAsync(() => release.RunAsync(n1, "replica", "verify"));

        // A graceful stop leaves the hash of the state in the replica's marks.
        Assert.Equal(0, await n2.TerminateAsync());
        n1.Kill();
        n3.Kill();
    }

    private async Task RecoverAloneAsync(HostProcess host, string provider)
    {
        var self = $"{host.Id}@{_group.AddressOf(host)}";
        var environment = host.Options.Environment.Remove("Raft__StateMachine__MaxVersion").SetItem("Raft__Servers", self);
        host.SetEnvironment(provider == "files" ? environment : environment
            .Remove("Raft__Backup__EncryptionKey")
            .SetItem("Raft__Backup__Url", provider == "sqlite" ? _group.Path("compressed") : "none"));
        await release.RunAsync(host, "offline", "recover", "--servers", self, "--yes", "--all-groups");
    }

    private async Task RunAloneAsync(HostProcess host, string provider)
    {
        using var depot = new DepotClient(host);
        host.Start();
        await depot.AwaitReadinessAsync();
        await depot.SendAsync("POST /raft/timers/resume");
        await depot.SendAsync("POST /raft/outbox/resume");
        await Poll.UntilAsync(async () => (int)(await depot.StatusAsync("orders"))["stateMachineVersion"]! == 1);
        if (provider == "files")
        {
            await CloseTimelinesAsync(depot);

            // An erasure appends an entry only if a session retains a result.
            await depot.SendAsync("POST /ledger/erased");
            await release.RunAsync(host, "replica", "erase");
        }

        // SQLite's server keeps the snapshots that the leader has sent, so its log has the recovery and the migration.
        await WriteRoundAsync(depot, "c");
        await CountStockAsync(depot, "c");
        List<string> sessions = [await OpenSessionAsync(depot)];
        if (provider != "sqlite")
        {
            // A caller that has no request open stays in the queue for some seconds, as an absent waiter.
            Assert.NotEqual(200, (await depot.TrySendAsync("POST /raft/locks/c1?owner=bob&wait-ms=100")).Status);
            await TakeSnapshotsAsync(depot);
        }

        if (provider == "files")
        {
            await ReuseSegmentAsync(host, depot);
        }

        await WriteTailAsync(host, depot);
        sessions.Add(await OpenSessionAsync(depot));
        await Poll.UntilPassedAsync(() => release.RunAsync(host, "replica", "verify"));
        if (provider == "files")
        {
            await WriteBackupsAsync(host);
        }

        await Poll.UntilPassedAsync(async () => Assert.Empty((await depot.ReadAsync("GET /locks/c1"))["waiting"]!.AsArray()));
        await recording.WriteFactsAsync(provider, await ReadFactsAsync(depot, ["a", "b", "c", "d"], sessions));
        if (provider != "postgres")
        {
            await Poll.UntilPassedAsync(() => release.RunAsync(host, "archive", "verify"));
        }

        host.Kill();
    }

    private static async Task CloseTimelinesAsync(DepotClient depot)
    {
        var periods = (await depot.ReadAsync("GET /raft/archive"))["periods"]!.AsArray();
        foreach (var period in periods.Where(static period => !(bool)period!["isCurrent"]!))
        {
            await depot.SendAsync($"POST /raft/archive/close?groups={period!["group"]}&timeline={period["timeline"]}");
        }
    }

    /// <summary>Fills and compacts the ledger's journal until it overwrites the file of an earlier segment.</summary>
    private static Task ReuseSegmentAsync(HostProcess host, DepotClient depot) => Poll.UntilAsync(async () =>
    {
        await Poll.UntilPassedAsync(() => depot.SendAsync("POST /raft/groups/ledger/snapshots"));
        await depot.SendAsync("POST /ledger/large?padding=70000");
        await depot.SendAsync("POST /ledger/small");
        var newest = Directory.GetFiles(Path.Combine(host.Options.DataDirectory, "ledger", host.Id), "*.seg").Max()!;
        return SegmentHeader.TryDecode(await File.ReadAllBytesAsync(newest)) is { IsReused: true };
    });

    /// <summary>Writes what is in no snapshot, and ends with a message and a timer that are due but paused.</summary>
    private async Task WriteTailAsync(HostProcess host, DepotClient depot)
    {
        await WriteRoundAsync(depot, "d");
        await CountStockAsync(depot, "d");
        var poison = depot.TrySendAsync("POST /ledger/poison");
        var failure = await Poll.ReadUntilAsync(
            async () => await depot.TrySendAsync("GET /raft/groups/ledger/status") is { Status: 200 } status
                ? JsonNode.Parse(status.Text)!["stateMachineFailure"]
                : null,
            static failure => failure is not null);
        await Poll.UntilPassedAsync(
            () => depot.SendAsync($"POST /raft/groups/ledger/entries/{failure!["index"]}/skip?term={failure["term"]}"));
        Assert.NotEqual(200, (await poison).Status);
        await depot.AwaitReadinessAsync();

        await release.RunAsync(host, "backup", "create", "ledger.raftbackup", "--group", "ledger");
        var copy = $"{(await depot.StatusAsync("copy"))["identity"]}";
        await release.RunAsync(
            host, "backup", "restore", "ledger.raftbackup", "--from", "ledger", "--group", "copy", "--yes", "--replace", copy);

        // A dry run leaves its upload beside the entities' database, until their next checkpoint.
        await release.RunAsync(host, "backup", "create", "entities.raftbackup", "--group", "entities");
        Assert.Equal(1, (await release.TryRunAsync(host, "backup", "restore", "entities.raftbackup")).Code);

        await depot.SendAsync("POST /raft/outbox/pause");
        await depot.SendAsync("POST /orders/unsent");
        await Poll.UntilAsync(async () => await depot.SendAsync("GET /deliveries/unsent") != "null");
        await depot.SendAsync("POST /raft/timers/pause");
        await depot.SendAsync("POST /orders/unshipped");
    }

    private async Task WriteBackupsAsync(HostProcess host)
    {
        await release.RunAsync(host, "backup", "create", recording["encrypted.raftbackup"]);
        var environment = host.Options.Environment;
        host.SetEnvironment(environment.Remove("Raft__Backup__EncryptionKey"));
        await release.RunAsync(host, "backup", "create", recording["compressed.raftbackup"], "--unencrypted");
        host.SetEnvironment(environment);

        using var http = new HttpClient();
        http.DefaultRequestHeaders.Add(Raft.AspNetCore.Endpoints.BackupEndpoints.AcceptUnencrypted, "true");
        using var plain = await http.PostAsync(new Uri(host.Options.Http, "/raft/backup"), content: null);
        await File.WriteAllBytesAsync(
            recording["plain.raftbackup"], await plain.EnsureSuccessStatusCode().Content.ReadAsByteArrayAsync());
        await File.WriteAllTextAsync(recording["tables.jsonl"], await release.RunAsync(host, "table", "export"));
    }

    public static async Task<DepotFacts> ReadFactsAsync(DepotClient depot, string[] rounds, List<string> sessions)
    {
        string[] ids = [.. rounds.SelectMany(static round => new[] { $"{round}1", $"{round}2" })];
        var contents = await ReadAllAsync(
        [
            "GET /orders", "GET /ledger", "GET /copy", "GET /prices", "GET /stock", "GET /accounts",
            "GET /raft/timers", "GET /raft/outbox", "GET /raft/entities", "GET /raft/entities/events",
            .. rounds.SelectMany(static round => new[] { $"GET /locks/{round}", $"GET /locks/{round}1" }),
            .. rounds.Select(static round => $"GET /counters/{round}"),
            .. ids.SelectMany(static id => new[] { $"GET /accounts/{id}", $"GET /raft/entities/snapshots?id=account-{id}" }),

            // A repeat with the same idempotency key returns the first result.
            .. ids.Select(static id => $"POST /orders/{id}"),
        ]);
        var server = await ReadAllAsync([.. ids.Select(static id => $"GET /prices/{id}"), .. sessions]);
        await AddStatusesAsync(server, depot, "stateMachineVersion", "leaderMetadata", "snapshot");
        return new DepotFacts(contents, server);

        async Task<JsonObject> ReadAllAsync(string[] requests)
        {
            var responses = new JsonObject();
            foreach (var request in requests)
            {
                responses.Add(request, await depot.ReadAsync(request));
            }

            return responses;
        }
    }

    /// <summary>Adds each group's identity and level, and further properties of its status, to the responses.</summary>
    public static async Task AddStatusesAsync(JsonObject responses, DepotClient depot, params string[] properties)
    {
        string[] lasting = ["identity", "journal", "level", .. properties];
        foreach (var group in DepotClient.Groups)
        {
            var status = await depot.StatusAsync(group);
            responses[$"GET /raft/groups/{group}/status"] =
                new JsonObject(lasting.Select(name => KeyValuePair.Create(name, status[name]?.DeepClone())));
        }
    }
}
