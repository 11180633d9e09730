using System.Text.Json.Nodes;
using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Commands;
using Raft.Tests.Backups.Stores;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Tests the log archive of real hosts under load, in real object stores, through the operator's commands.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ArchiveTests(ITestOutputHelper output)
{
    private const int Targets = 100;

    private static readonly Dictionary<string, string> Key = new() { ["Raft__Backup__EncryptionKey"] = ObjectCodecTests.NewKey };
    private static readonly ObjectCodec Codec = new(EncryptionKeys.Parse("the key", ObjectCodecTests.NewKey));

    [BucketTheory]
    [InlineData("minio")]
    [InlineData("azurite")]
    public async Task Every_target_equals_the_log_despite_kills_an_outage_a_restore_and_a_forced_recovery(string kind)
    {
        using var bucket = BucketServer.Of(kind);
        using var group = await StartAsync(bucket);
        await using var load = new WriteLoad(group.Hosts, listers: 0);
        await KillLeaderAsync(group, load);
        await RunAsync(group, "backup", "create", group.Path("noon.raftbackup"), "--group", "kv");
        var (backup, _) = await ReadAsync(group.Path("noon.raftbackup"));

        // The group serves through the outage and a failover in it, and says what is wrong.
        bucket.Stop();
        await KillLeaderAsync(group, load);
        await WaitForArchiveAsync(group, isHealthy: false);
        await load.ProgressAsync(group, 100);
        await bucket.StartAsync();
        await WaitForArchiveAsync(group, isHealthy: true);

        var rollback = await RollBackAsync(group, load, backup.Index);
        await KillLeaderAsync(group, load);
        var abandoned = await RecoverLastServerAsync(group);
        var survivor = group["n3"];
        await load.ProgressAsync(group, 100);
        await load.PauseAsync();
        var last = (await survivor.Client.StatusAsync())!.CommitIndex;
        JsonArray periods = [];
        await group.EventuallyAsync(async () =>
        {
            periods = JsonNode.Parse(await RunAsync(group, "archive", "list", "--group", "kv", "--json"))!["periods"]!.AsArray();
            Assert.True(periods.Count > 1 && (long)periods[^1]!["lastIndex"]! >= last, $"{periods}");
        });

        // Neither the kills nor the outage have left a gap.
        Assert.Equal(2, periods.Count);
        Assert.True((long)periods[0]!["firstIndex"]! < backup.Index && rollback.End < (long)periods[0]!["lastIndex"]!);
        await survivor.TerminateAsync();
        IReadOnlyList<JournalWrite>[] logs = [abandoned, new JournalFile(survivor).Writes()];
        survivor.Start();
        await group.LeaderAsync(survivor);
        var random = new Random(TestSeed.Value);
        for (var checkedTargets = 0; checkedTargets < Targets;)
        {
            var history = random.Next(4) == 0 ? 1 : 0;
            var (part, keys) = await ExportAtRandomAsync(group, periods[history]!, random);
            if (rollback.KeysAt(part.Index, logs[history]) is { } expected)
            {
                Assert.Equal(expected, keys);
                checkedTargets++;
            }
        }
    }

    [BucketTheory]
    [InlineData("minio")]
    [InlineData("azurite")]
    public async Task New_cluster_waits_and_then_has_every_write_older_than_five_seconds_with_higher_revisions(string kind)
    {
        using var bucket = BucketServer.Of(kind);
        using var group = await StartAsync(bucket);
        await using var load = new WriteLoad(group.Hosts, listers: 0);
        await load.ProgressAsync(group, 300);
        var acknowledged = await (await group.LeaderAsync()).Client.ListAsync();
        await Task.Delay(TimeSpan.FromSeconds(5));
        var token = await AcquireAsync(group, "before");
        Array.ForEach([.. group.Hosts], static host => host.Kill());
        await load.PauseAsync();
        foreach (var host in group.Hosts)
        {
            Directory.Delete(host.Options.DataDirectory, recursive: true);
        }

        await group.StartAsync();
        var client = group.Hosts[0].Client;
        await group.EventuallyAsync(async () => Assert.Contains("archive restore", (await client.GetPathAsync("/health")).Text));
        Assert.Equal(503, (await client.ReadyAsync()).Status);
        Assert.Equal(KnownOutcome.NotDone, (await client.PutAsync("early", "write")).Outcome);
        Assert.Equal(KnownOutcome.NotDone, (await client.GetAsync("early", "stale")).Outcome);

        await RunAsync(group, "archive", "restore", "--latest", "--yes");
        var restored = await group.ConvergedAsync();
        group.Log($"{restored.Keys.Count} of {load.Acknowledged} acknowledged writes were restored");
        Assert.Empty(acknowledged.Keys.Keys.Except(restored.Keys.Keys));
        Assert.True(restored.Keys.Values.Min() > load.LastIndex);
        Assert.True((await client.PutAsync("late", "write")).Index > load.LastIndex);
        Assert.True(await AcquireAsync(group, "after") > token);
        await WaitForArchiveAsync(group, isHealthy: true);
    }

    private static async Task<string> RunAsync(HostGroup group, params string[] command)
    {
        var urls = group.Hosts.Where(static host => host.IsRunning).Select(static host => $"--url={host.Options.Http}");
        var (code, text, error) = await HostCommands.RunAsync(Key, [.. command, .. urls]);
        Assert.True(code == ExitCode.Success, $"{string.Join(' ', command)}: {text}{error}");
        return text;
    }

    private static async Task<long> AcquireAsync(HostGroup group, string name)
    {
        var response = await group.Hosts[0].Client.AdministerAsync(HttpMethod.Post, $"/locks/{name}?owner=a");
        Assert.True(response.Status == 200, response.Text);
        return (long)JsonNode.Parse(response.Text)!["token"]!;
    }

    private static Task<TimeSpan> WaitForArchiveAsync(HostGroup group, bool isHealthy) => group.EventuallyAsync(async () =>
    {
        foreach (var host in group.Hosts)
        {
            var status = await host.Client.GetPathAsync("/status");
            Assert.Equal(200, status.Status);
            Assert.True(JsonNode.Parse(status.Text)!["archive"]!["problem"] is null == isHealthy, status.Text);
        }
    });

    private static async Task KillLeaderAsync(HostGroup group, WriteLoad load)
    {
        await load.ProgressAsync(group, 100);
        var leader = await group.LeaderAsync();
        leader.Kill();
        await load.ProgressAsync(group, 100);
        leader.Start();
        await group.LeaderAsync();
    }

    private static async Task<Rollback> RollBackAsync(HostGroup group, WriteLoad load, long backupIndex)
    {
        await load.PauseAsync();
        await group.ConvergedAsync();
        var start = (await group.Hosts[0].Client.StatusAsync())!.CommitIndex;
        await RunAsync(group, "backup", "restore", group.Path("noon.raftbackup"), "--yes");
        await group.ConvergedAsync();
        var end = (await group.Hosts[0].Client.StatusAsync())!.CommitIndex;
        load.Resume();
        return new Rollback(backupIndex, start, end);
    }

    /// <summary>Kills all servers, and recovers n3 alone. Returns a log with every write that was committed before.</summary>
    private static async Task<IReadOnlyList<JournalWrite>> RecoverLastServerAsync(HostGroup group)
    {
        Array.ForEach([.. group.Hosts], static host => host.Kill());
        var log = group.Hosts.Select(static host => new JournalFile(host).Writes())
            .MaxBy(static writes => (writes[^1].Term, writes[^1].Index))!;
        var survivor = group["n3"];
        var address = group.AddressOf(survivor);
        var (code, text) = survivor.Run(
            "offline", "recover", "--servers", $"n3@{address.Host}:{address.Port}", "--all-groups", "--yes",
            "--config", "node.conf");
        Assert.True(code == ExitCode.Success, text);
        survivor.Start();
        await group.LeaderAsync(survivor);
        return log;
    }

    private static async Task<(BackupPart Part, List<string> Keys)> ExportAtRandomAsync(
        HostGroup group, JsonNode period, Random random)
    {
        var index = random.NextInt64((long)period["firstIndex"]!, (long)period["lastIndex"]! + 1);
        var from = (DateTimeOffset)period["from"]!;
        var time = from + (random.NextDouble() * ((DateTimeOffset)period["to"]! - from));
        var isByIndex = random.Next(2) == 0;
        var target = isByIndex ? $"--index={index}" : $"--time={ArchiveNames.Format(time)}";
        var file = group.Path("target.raftbackup");
        File.Delete(file);
        await RunAsync(group, "archive", "export", file, target, "--group", "kv", "--timeline", $"{period["timeline"]}");
        var exported = await ReadAsync(file);
        Assert.True(isByIndex ? exported.Part.Index == index : exported.Part.Time <= time, $"{target}: {exported.Part}");
        return exported;
    }

    /// <summary>Returns the keys in a backup, and checks their values.</summary>
    private static async Task<(BackupPart Part, List<string> Keys)> ReadAsync(string path)
    {
        var bytes = await File.ReadAllBytesAsync(path);
        var part = (await BackupClient.VerifyEncryptedAsync(new MemoryStream(bytes), ObjectCodecTests.NewKey)).Groups[0].Part;
        using var decoded = Codec.DecodeBackup(new MemoryStream(bytes));
        var machine = new KeyValueStateMachine();
        using var restore = machine.BeginRestore();
        await foreach (var block in new BackupReader(decoded).BlocksOfAsync(part, default))
        {
            restore.Add(block);
        }

        restore.Complete();
        var keys = new List<string>();
        var after = ReadOnlyMemory<byte>.Empty;
        while (KeyValueQueryResult.Decode((byte[])machine.Query(KeyValueQuery.Page(default, after).Encode())!)
            is KeyValueQueryResult.Page { Entries: [.., var last] } page)
        {
            Assert.All(page.Entries, static entry => Assert.Equal($"value of {Utf8.Text(entry.Key)}", Utf8.Text(entry.Value)));
            keys.AddRange(page.Entries.Select(static entry => Utf8.Text(entry.Key)));
            after = last.Key;
        }

        return (part, keys);
    }

    private async Task<HostGroup> StartAsync(BucketServer bucket)
    {
        var environment = bucket.EnvironmentOf($"{await bucket.CreateBucketAsync()}/shop");
        var group = new HostGroup(output, options => options with
        {
            Configuration = options.Configuration + """
                raft.groups.kv {}
                raft.groups.locks {}
                raft.backup.interval = 20s
                host.lock-groups = [locks]

                """,
            Environment = options.Environment.SetItems(environment).SetItems(Key),
        });
        try
        {
            await group.StartAsync();
            await WaitForArchiveAsync(group, isHealthy: true);
            return group;
        }
        catch
        {
            group.Dispose();
            throw;
        }
    }

    /// <summary>The restore of a backup, whose entries lie between two indexes.</summary>
    private sealed record Rollback(long BackupIndex, long Start, long End)
    {
        /// <summary>Returns the keys that a log has produced at an index; null if that is within the restore.</summary>
        public List<string>? KeysAt(long index, IEnumerable<JournalWrite> log)
        {
            if (Start < index && index < End)
            {
                return null;
            }

            var kept = log.Where(
                write => write.Index <= index && (index < End || write.Index <= BackupIndex || write.Index > End));
            return [.. kept.Select(static write => write.Key).Order(StringComparer.Ordinal)];
        }
    }
}
