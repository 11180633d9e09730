using System.Text.Json;
using Microsoft.Data.Sqlite;
using Raft.Commands;
using Raft.Commands.Offline;
using Raft.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;
using static Raft.Tests.Commands.Offline.StoppedServerContract;

namespace Raft.Tests.Commands.Offline;

public sealed class SqliteStoppedServerTests : IDisposable
{
    private readonly TemporaryDirectory _directory = new();

    private RaftStorageSettings Settings => new() { Directory = _directory["data"], Provider = StorageProvider.Sqlite };

    private string Journal => _directory["data", "kv", "n1", "journal.db"];

    public void Dispose() => _directory.Dispose();

    [Fact]
    public Task SQLite_journal_of_a_stopped_server_is_readable() => AssertJournalIsReadableAsync(Settings, "kv");

    [Fact]
    public Task Maintenance_and_a_running_server_exclude_each_other_on_a_SQLite_journal() =>
        AssertAccessIsExclusiveAsync(Settings, "kv");

    [Fact]
    public Task Recovery_appends_a_new_configuration_to_a_SQLite_journal() =>
        AssertRecoveryAppendsConfigurationAsync(Settings, "kv");

    [Fact]
    public Task Segmented_journal_of_a_stopped_server_is_readable() =>
        AssertJournalIsReadableAsync(Settings with { Provider = StorageProvider.Files }, "kv");

    [Fact]
    public Task Maintenance_and_a_running_server_exclude_each_other_on_a_segmented_journal() =>
        AssertAccessIsExclusiveAsync(Settings with { Provider = StorageProvider.Files }, "kv");

    [Fact]
    public Task Recovery_appends_a_new_configuration_to_a_segmented_journal() =>
        AssertRecoveryAppendsConfigurationAsync(Settings with { Provider = StorageProvider.Files }, "kv");

    [Theory]
    [InlineData(StorageProvider.Sqlite)]
    [InlineData(StorageProvider.Files)]
    internal async Task Readmit_clears_a_safety_violation_only_when_confirmed(StorageProvider journal)
    {
        var settings = Settings with { Provider = journal };
        var file = _directory["node.conf"];
        await File.WriteAllTextAsync(file, $"raft.storage.provider = {journal.ToString().ToLowerInvariant()}\n");
        await SeedAsync(settings, "kv", new SafetyBroken(2, "two leaders"));

        var (code, output, error) = await RunAsync(settings, "kv", "offline", "inspect", "--config", file);
        Assert.Contains("two leaders; the known commit index was 2", output, StringComparison.Ordinal);

        (code, output, error) = await RunAsync(settings, "kv", "offline", "readmit", "--config", file);
        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("two leaders", output, StringComparison.Ordinal);
        Assert.Contains("nothing was changed", error, StringComparison.Ordinal);

        (code, output, _) = await RunAsync(settings, "kv", "offline", "readmit", "--config", file, "--yes");
        Assert.Equal(ExitCode.Success, code);
        using (var server = StoppedServer.Open(settings, new ServerId("n1"), "kv"))
        {
            Assert.Null(server.Read().BrokenSafety);
        }

        (code, _, error) = await RunAsync(settings, "kv", "offline", "readmit", "--config", file, "--yes");
        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("nothing to readmit", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("confirmed")]
    [InlineData("quarantine/journal-1.partial/confirmed")]
    public async Task Recover_of_all_groups_fails_for_one_whose_journal_is_gone(string remains)
    {
        await SeedAsync(Settings, "kv");
        var file = Path.Combine(Settings.Directory, "lost", "n1", remains);
        Directory.CreateDirectory(Path.GetDirectoryName(file)!);
        await File.WriteAllBytesAsync(file, []);

        var (code, _, error) = await RunAsync(
            Settings, "kv", "offline", "recover", "--all-groups", "--servers", "n1@127.0.0.1:4053", "--yes");

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("of group lost has lost its journal", error, StringComparison.Ordinal);
        using var intact = StoppedServer.Open(Settings, new ServerId("n1"), "kv");
        Assert.Equal(3, intact.Read().LastIndex);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Readmit_refuses_a_damaged_journal(bool hasViolation)
    {
        IJournalEvent[] violation = hasViolation ? [new SafetyBroken(2, "two leaders")] : [];
        await SeedAsync(Settings, "kv", [new HardStateChanged(1, default), .. violation]);

        var (code, _, error) = await RunAsync(Settings, "kv", "offline", "readmit", "--yes");

        Assert.Equal(ExitCode.Failure, code);
        Assert.Contains("the term decreases", error, StringComparison.Ordinal);
    }

    [Theory]
    [InlineData("deleted")]
    [InlineData("truncated")]
    [InlineData("swapped")]
    [Trait("Category", LongTest.Category)]
    public async Task Inspect_and_recover_fail_once_no_snapshot_is_usable(string damage)
    {
        var settings = Settings with { Provider = StorageProvider.Files };
        await WriteTwoSnapshotsAsync();
        var chunks = Directory.GetFiles(_directory["data", "kv", "n1", "snapshots"]).Order(StringComparer.Ordinal).ToArray();
        var contents = Array.ConvertAll(chunks, File.ReadAllBytes);
        string[] recover = ["offline", "recover", "--servers", "n1@127.0.0.1:4053", "--yes"];

        Damage(1);
        Assert.Equal(ExitCode.Success, (await RunAsync(settings, "kv", "offline", "inspect")).Code);
        Damage(0);

        foreach (var command in (string[][])[["offline", "inspect"], recover])
        {
            var (code, _, error) = await RunAsync(settings, "kv", command);
            Assert.Equal(ExitCode.Failure, code);
            Assert.Contains("has no usable snapshot", error, StringComparison.Ordinal);
        }

        await File.WriteAllBytesAsync(chunks[1], contents[1]);
        Assert.Equal(ExitCode.Success, (await RunAsync(settings, "kv", recover)).Code);

        void Damage(int snapshot)
        {
            File.Delete(chunks[snapshot]);
            if (damage != "deleted")
            {
                File.WriteAllBytes(chunks[snapshot], damage == "swapped" ? contents[1 - snapshot] : contents[snapshot][..^1]);
            }
        }
    }

    [Fact]
    public async Task Recover_replaces_an_out_of_range_term()
    {
        await SeedAsync(Settings, "kv", new HardStateChanged(long.MaxValue - 1, default));

        var (code, output, error) = await RunAsync(
            Settings, "kv", "offline", "recover", "--servers", "n1@127.0.0.1:4053", "--yes");

        Assert.Equal((0, string.Empty), (code, error));
        Assert.DoesNotContain("then -", output, StringComparison.Ordinal);
        using var server = StoppedServer.Open(Settings, new ServerId("n1"), "kv");
        var report = server.Read();
        Assert.Empty(report.Problems);
        Assert.InRange(report.Term, 3, 1L << 33);
    }

    [Fact]
    public async Task Recover_accepts_a_copied_journal_as_the_groups_data()
    {
        await SeedAsync(Settings, "kv");
        File.Copy(Journal, Journal + ".backup");
        File.Move(Journal + ".backup", Journal, overwrite: true);
        DirectoryCopy.ResetCreationTime(Journal);
        Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(Settings, new ServerId("n1"), "kv"));

        var (code, _, error) = await RunAsync(Settings, "kv", "offline", "recover", "--servers", "n1@127.0.0.1:4053", "--yes");

        Assert.Equal((0, string.Empty), (code, error));
        RaftStorage.Open(Settings, new ServerId("n1"), "kv").Dispose();
    }

    [Fact]
    public async Task Reading_does_not_modify_the_journal()
    {
        await SeedAsync(Settings, "kv");
        var before = await File.ReadAllBytesAsync(Journal);
        using (var server = StoppedServer.Open(Settings, new ServerId("n1"), "kv"))
        {
            Assert.Equal(3, server.Read().LastIndex);
        }

        Assert.Equal(before, await File.ReadAllBytesAsync(Journal));
    }

    [Fact]
    public void Missing_journal_is_not_created()
    {
        var refusal = Assert.Throws<RaftConfigurationException>(() => StoppedServer.Open(Settings, new ServerId("n1"), "kv"));

        Assert.Contains("has no journal there", refusal.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_directory["data"]));
    }

    [Fact]
    public async Task Inspect_prints_the_journal()
    {
        await SeedAsync(Settings, "kv");

        var (code, text, error) = await RunAsync(Settings, "kv", "offline", "inspect", "--from", "2");

        Assert.Equal((0, string.Empty), (code, error));
        Assert.Contains("term            2, voted for n3", text, StringComparison.Ordinal);
        Assert.Contains("log             1 to 3, last term 2", text, StringComparison.Ordinal);
        Assert.Contains("entry 1: n1@akka.tcp://raft@127.0.0.1:4053, n2@", text, StringComparison.Ordinal);
        var lines = text.TrimEnd().Split('\n');
        Assert.Matches(@"^ +2 +1 +command +1000 +2  -", lines[^2]);
        Assert.Matches(@"^ +3 +2 +command +0 +4  -", lines[^1]);
        Assert.Contains("index", lines[^3], StringComparison.Ordinal);
    }

    [Fact]
    public async Task Inspect_prints_JSON()
    {
        await SeedAsync(Settings, "kv");

        var (code, text, _) = await RunAsync(Settings, "kv", "offline", "inspect", "--json", "--last", "1");

        Assert.Equal(0, code);
        var root = JsonDocument.Parse(text).RootElement;
        Assert.Equal(2, root.GetProperty("term").GetInt64());
        Assert.Equal("n3", root.GetProperty("votedFor").GetString());
        Assert.Equal(3, root.GetProperty("configurations")[0].GetProperty("servers").GetArrayLength());
        Assert.Equal(3, Assert.Single(root.GetProperty("entries").EnumerateArray()).GetProperty("index").GetInt64());
    }

    [Fact]
    public async Task Corrupt_journal_can_be_inspected_but_not_recovered()
    {
        await SeedAsync(Settings, "kv");
        using (var connection = new SqliteConnection($"Data Source={Journal};Pooling=false"))
        {
            connection.Open();
            using var command = connection.CreateCommand();
            command.CommandText = "UPDATE raft_journal SET message = x'0101' WHERE sequence_number = 2";
            Assert.Equal(1, command.ExecuteNonQuery());
        }

        var (code, text, error) = await RunAsync(Settings, "kv", "offline", "inspect");
        Assert.Equal(1, code);
        Assert.Contains("PROBLEM         event 2: ", text, StringComparison.Ordinal);
        Assert.Matches(@"\n +3 +2 +command", text);
        Assert.StartsWith("the journal is damaged", error, StringComparison.Ordinal);

        (code, _, error) = await RunAsync(Settings, "kv", "offline", "recover", "--servers", "n1@127.0.0.1:4053", "--yes");
        Assert.Equal(1, code);
        Assert.StartsWith("the journal of n1 is damaged (event 2", error, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Recover_prints_its_plan_and_applies_it_only_when_confirmed()
    {
        await SeedAsync(Settings, "kv");
        var before = await File.ReadAllBytesAsync(Journal);

        var (code, text, error) = await RunAsync(
            Settings, "kv", "offline", "recover", "--servers", "n1@127.0.0.1:4053,n4@127.0.0.4:4053");

        Assert.Equal(1, code);
        Assert.Contains("nothing was changed", error, StringComparison.Ordinal);
        Assert.Contains("Uncommitted entries", text, StringComparison.Ordinal);
        Assert.Contains(
            "after    n1@akka.tcp://raft@127.0.0.1:4053, n4@akka.tcp://raft@127.0.0.4:4053 (entry 4)",
            text,
            StringComparison.Ordinal);
        Assert.Equal(before, await File.ReadAllBytesAsync(Journal));

        await File.WriteAllTextAsync(_directory["peers.json"], """
            [
              { "id": "n1", "address": "akka.tcp://raft@127.0.0.1:4053" },
              { "id": "n5", "address": "akka.tcp://raft@127.0.0.5:4053", "suffrage": "nonvoter" }
            ]
            """);
        (code, _, error) = await RunAsync(Settings, "kv", "offline", "recover", "--peers", _directory["peers.json"], "--yes");
        Assert.Equal((0, string.Empty), (code, error));
        using var server = StoppedServer.Open(Settings, new ServerId("n1"), "kv");
        Assert.Equal(
            "n1@akka.tcp://raft@127.0.0.1:4053, n5@akka.tcp://raft@127.0.0.5:4053 (nonvoter)",
            server.Read().Configuration!.Configuration.ToString());
    }

    [Theory]
    [InlineData("[ { \"id\": \"n1\", \"address\": \"10.0.0.1\" } ]", "is not an address")]
    [InlineData(
        "[ { \"id\": \"n1\", \"address\": \"akka.tcp://raft@a:1\", \"suffrage\": \"witness\" } ]", "'witness' is unknown")]
    [InlineData(
        "[ { \"id\": \"n1\", \"address\": \"akka.tcp://raft@a:1\" }, { \"id\": \"n1\", \"address\": \"akka.tcp://raft@a:2\" } ]",
        "listed twice")]
    [InlineData("[ { } ]", "is not a valid server id")]
    [InlineData("""[{ "id": "n1", "address": "akka.tcp://raft@a:1", "non_voter": true }]""", "'non_voter'")]
    [InlineData("""[{ "id": "n1", "address": "akka.tcp://raft@a:1", "suffrage": null }]""", "use voter or nonvoter")]
    [InlineData("""[{ "id": "n1", "suffrage": "nonvoter", "Suffrage": "voter" }]""", "Duplicate property")]
    [InlineData("""[{ "id": "n1", "address": "akka.tcp://raft@a:1", "Suffrage": "Nonvoter" }]""", "n1 is not a voter")]
    [InlineData("[null]", "A server is null")]
    [InlineData("nonsense", "peers.json")]
    [InlineData("[]", "n1 is not a voter")]
    public async Task Recover_rejects_a_malformed_peers_file(string content, string reason)
    {
        await SeedAsync(Settings, "kv");
        await File.WriteAllTextAsync(_directory["peers.json"], content);

        var (code, _, error) = await RunAsync(Settings, "kv", "offline", "recover", "--peers", _directory["peers.json"], "--yes");

        Assert.Equal(1, code);
        Assert.Contains(reason, Assert.Single(error.TrimEnd().Split('\n')), StringComparison.Ordinal);
    }

    private async Task WriteTwoSnapshotsAsync()
    {
        var hocon = $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n1
              servers = [{ id = n1, address = "akka.tcp://raft@127.0.0.1:{{HostGroup.FreePorts(1)[0]}}" }]
              storage { provider = files, directory = {{HoconText.Quote(Settings.Directory)}} }
            }
            """;
        await using var server = RaftRuntime.Start(raft => raft.AddHocon(hocon).AddDictionary<int, string>("d", "kv"));
        foreach (var value in (string[])["older", "newer"])
        {
            await server.GetDictionary<int, string>("d").SetAsync(1, value);
            await server.GetClient("kv").RequestAsync<SnapshotTaken>(new TakeSnapshot());
        }
    }
}
