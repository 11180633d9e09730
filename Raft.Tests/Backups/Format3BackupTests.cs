using System.Collections.Concurrent;
using System.Security.Cryptography;
using System.Text.Json.Nodes;
using Akka.Hosting;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Actors.Storage.Restore;
using Raft.Actors.Storage.Snapshots;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Commands.Offline;
using Raft.Hosting;
using Raft.TestKit;
using Raft.Tests.Documentation;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Store;
using Raft.Tests.Processes;

namespace Raft.Tests.Backups;

/// <summary>Tests the data that commit 8e21cee7 has written for the <see cref="Bookshop"/>.</summary>
public sealed class Format3BackupTests : IDisposable
{
    private const string Key = "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f";
    private const string Remedy = "'raftctl backup create' or 'raftctl archive export'. Then load that file";

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = [];
    private readonly ConcurrentQueue<string> _delivered = [];

    private static string All => Recorded("all.raftbackup");

    private static string[] MessageIds => [.. ReadEffects("outbox").Select(static message => (string)message!["id"]!)];

    public static string Recorded(string file) => Path.Combine(RepositoryFiles.Root, "Raft.Tests", "Data", "8e21cee7", file);

    public void Dispose() => _directory.Dispose();

    [Fact]
    public void Recording_is_unchanged()
    {
        var files = Directory.GetFiles(Recorded(".")).Where(static file => !file.EndsWith(".md", StringComparison.Ordinal));
        byte[] bytes = [.. files.Order(StringComparer.Ordinal).SelectMany(File.ReadAllBytes)];

        Assert.Equal(
            "2aea12e3f881b8cbe778967b2b67e3c7da55922f3589ac9a2bd7e992ec500043",
            Convert.ToHexStringLower(SHA256.HashData(bytes)));
    }

    [Fact]
    public async Task Backup_restored_by_raftctl_has_all_contents_and_keeps_its_message_ids_through_a_restart_and_a_backup()
    {
        await using (var first = await StartAsync())
        {
            Assert.Contains(": valid", await RunAsync("backup", "verify", All));
            var shop = RuntimeOf(first).GetClient("shop");
            await shop.RequestAsync<Applied>(new ApplyBarrier());
            var identity = (await shop.RequestAsync<RaftStatus>(new GetStatus())).Identity;
            await RunAsync("backup", "restore", All, "--yes", "--replace", $"{identity}");
            await AssertContentsAsync(first);
            await shop.RequestAsync<SnapshotTaken>(new TakeSnapshot());
            await RunAsync("backup", "create", _directory["new.raftbackup"]);
            await first.StopAsync();
        }

        await using var app = await StartAsync();
        await AssertEffectsAsync("outbox");
        await RunAsync("backup", "restore", _directory["new.raftbackup"], "--group", "shop", "--yes");
        await AssertEffectsAsync("outbox");

        await RuntimeOf(app).GetClient("shop").ApplyAsync(new Bookshop.Sell(6, "reader-2", "new"));
        await RunAsync("outbox", "drop", MessageIds[0]);
        await RunAsync("outbox", "retry", MessageIds[1]);
        await RunAsync("outbox", "resume", "--group", "shop");
        await Poll.ReadUntilAsync(() => Task.FromResult(_delivered.Distinct().Count()), count => count == MessageIds.Length);
        Assert.Equal(MessageIds[1..], _delivered.Intersect(MessageIds).Order(StringComparer.Ordinal));
        Assert.Matches(@"^shop-\d{13}-\d+-0$", Assert.Single(_delivered.Except(MessageIds)));
    }

    [Fact]
    public async Task Old_archive_is_refused_with_the_steps_and_its_encrypted_export_restores_all_contents()
    {
        await DataTarball.UnpackAsync(Recorded("stored.tar.gz"), _directory.Path);
        var archived = StateFiles.Read(_directory["store"]);
        _environment["Raft__Backup__Url"] = _directory["store"];
        _environment["Raft__Backup__EncryptionKey"] = Key;
        await using var app = await StartAsync();
        var server = RuntimeOf(app).GetServer("shop");

        var problem = await Poll.ReadUntilAsync(
            async () => (await server.Ask(new GetStatus()) as RaftStatus)?.Archive?.Problem ?? string.Empty,
            static problem => problem.Contains("the group is new"));
        Assert.Contains(Remedy, problem);
        Assert.DoesNotContain("archive restore", problem);
        await RefuseAsync(Remedy, "archive", "restore", "--latest", "--yes");

        await using var exported = File.OpenRead(Recorded("exported.raftbackup"));
        await RuntimeOf(app).Backups.RestoreAsync(exported);
        await AssertContentsAsync(app);
        await app.StopAsync();
        Assert.All(archived, file => Assert.Equal(file.Value, File.ReadAllBytes(_directory["store", file.Key])));
    }

    [Fact]
    public async Task Backup_is_read_without_a_cluster()
    {
        var rows = await RunAsync("table", "export", "--backup", All);
        var events = await RunAsync("entity", "events", "shortened", "--backup", All);
        var snapshots = await RunAsync("entity", "snapshots", "shortened", "--backup", All);

        Assert.Equal(7, rows.Split('\n').Count(static row => row.Contains("\"shop\"")));
        Assert.Equal(5, events.Split('\n').Count(static line => line.Contains("shortened")));
        Assert.Equal(3, snapshots.Split('\n').Count(static line => line.Contains("shortened")));
        await new ReleaseCheck(All).ReadBackupAsync("shop", static () => new Bookshop.Sales(), [typeof(Bookshop.Receipt)]);
    }

    [Fact]
    public async Task Partitioned_groups_are_refused_by_name_and_the_others_can_be_restored()
    {
        var file = Recorded("partitioned.raftbackup");
        await using var app = await StartAsync();

        await RefuseAsync("partitioned groups: orders, entities-2.", "backup", "restore", file, "--yes");
        await RefuseAsync("partitioned groups: orders.", "backup", "restore", file, "--from", "orders", "--group", "shop");
        await RunAsync("backup", "restore", file, "--group", "collections", "--yes");

        Assert.Equal("7", (await RuntimeOf(app).GetDictionary<string, string>("prices").GetAsync("book"))?.Value);
    }

    [Fact]
    public async Task Damaged_or_truncated_backup_is_refused()
    {
        var plain = await DecodeAsync();
        await VerifyAsync(plain);

        foreach (var offset in new[] { 8, 100, 130_000, plain.Length / 2, plain.Length - 1 })
        {
            byte[] damaged = [.. plain];
            damaged[offset] ^= 7;
            await Assert.ThrowsAsync<InvalidDataException>(() => VerifyAsync(damaged));
            await Assert.ThrowsAsync<InvalidDataException>(() => VerifyAsync(plain[..offset]));
        }
    }

    [Theory]
    [InlineData("shop")]
    [InlineData("collections")]
    [InlineData("entities")]
    public async Task State_that_ends_within_a_block_is_refused_although_its_checksums_match(string group)
    {
        var plain = await DecodeAsync();
        var part = (await BackupClient.VerifyAsync(new MemoryStream(plain))).Groups.Single(held => held.Name == group).Part;
        var blocks = await new BackupReader(new MemoryStream(plain)) { AcceptsFormat3 = true }.BlocksOfAsync(part, default)
            .Select(static block => block.ToArray()).ToListAsync();
        await VerifyAsync(WriteFormat3(part, blocks));

        blocks[1] = blocks[1][..^20];

        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => VerifyAsync(WriteFormat3(part, blocks)));
        Assert.StartsWith("the backup of format 3 is invalid", refusal.Message);
    }

    [Fact]
    public async Task Unconverted_backup_from_a_connection_is_refused()
    {
        var reader = new BackupReader(new MemoryStream(await DecodeAsync()));

        var refusal = await Assert.ThrowsAsync<InvalidDataException>(() => reader.VerifyAsync(default));

        Assert.Contains("raftctl and the server are of different releases", refusal.Message);
    }

    [Theory]
    [InlineData("files", StorageProvider.Files)]
    [InlineData("sqlite", StorageProvider.Sqlite)]
    internal async Task Old_directory_is_refused_with_the_steps_and_left_unchanged(string folder, StorageProvider provider)
    {
        await DataTarball.UnpackAsync(Recorded("stored.tar.gz"), _directory.Path);
        var settings = new RaftStorageSettings { Directory = _directory[folder], Provider = provider };
        var before = StateFiles.Read(_directory[folder]);

        var start = Assert.Throws<RaftConfigurationException>(() => RaftStorage.Open(settings, new("n1"), "collections"));
        var tool = Assert.Throws<RaftConfigurationException>(() => StoppedServer.Open(settings, new("n1"), "collections"));

        Assert.Contains(Remedy, start.Message);
        Assert.Equal(start.Message, tool.Message);
        Assert.Equal(before, StateFiles.Read(_directory[folder]));
    }

    private static RaftRuntime RuntimeOf(WebApplication app) => app.Services.GetRequiredService<RaftRuntime>();

    private static JsonArray ReadEffects(string subject) => EffectsIn(File.ReadAllText(Recorded($"{subject}.json")));

    private static JsonArray EffectsIn(string json) => JsonNode.Parse(json)!["groups"]![0]!["next"]!.AsArray();

    private static Task<VerifiedBackup> VerifyAsync(byte[] backup) =>
        VerifiedBackup.VerifyAsync(ObjectCodec.Unencrypted, new MemoryStream(backup), [], default);

    private static async Task<byte[]> DecodeAsync()
    {
        await using var stored = File.OpenRead(All);
        await using var decoded = ObjectCodec.Unencrypted.DecodeBackup(stored);
        using var plain = new MemoryStream();
        await decoded.CopyToAsync(plain);
        return plain.ToArray();
    }

    private static byte[] WriteFormat3(BackupPart part, List<byte[]> blocks)
    {
        var records = new BackupRecords();
        records.Append(RecordKind.Header, BackupFormat.Write(Guid.Empty));
        records.Append(RecordKind.Part, []);
        blocks.ForEach(block => records.Append(RecordKind.Block, block));
        var (bytes, checksum) = blocks.Aggregate(default(BlockDigest), static (digest, block) => digest.Add(block));
        object[] groups = [new { Name = "any", Parts = new[] { part with { Number = 1, Bytes = bytes, Checksum = checksum } } }];
        var time = DateTimeOffset.UnixEpoch;
        var manifest = new { Id = Guid.Empty, StartedAt = time, CompletedAt = time, Groups = groups };
        records.Append(RecordKind.Manifest, BackupFormat.Write(manifest));
        return [.. "RAFTBKUP\u0003"u8, .. records.Take().Span[9..]];
    }

    private async Task AssertContentsAsync(WebApplication app)
    {
        var contents = await Bookshop.ReadAsync(RuntimeOf(app), app.Services.GetRequiredService<ActorSystem>());

        Assert.Equal(await File.ReadAllLinesAsync(Recorded("contents.txt")), contents);
        await AssertEffectsAsync("outbox");
        await AssertEffectsAsync("timer");
    }

    private async Task AssertEffectsAsync(string subject)
    {
        var listed = EffectsIn(await RunAsync(subject, "list", "--group", "shop", "--json"));

        Assert.Equal(Describe(ReadEffects(subject)), Describe(listed));

        // A delay counts the group's log time, so its date moves with the restore.
        static IEnumerable<string> Describe(JsonArray effects) => effects.Select(static effect => string.Join(
            ", ",
            effect!.AsObject().Where(field => field.Key != "dueAt" || (string)effect["id"]! == "date")
                .Select(static field => $"{field.Key}: {field.Value!.ToJsonString()}")));
    }

    private Task<string> RunAsync(params string[] arguments) => HostCommands.AssertSuccessAsync(_environment, arguments);

    private Task RefuseAsync(string reason, params string[] arguments) =>
        HostCommands.AssertFailureAsync(_environment, reason, arguments);

    private async Task<WebApplication> StartAsync()
    {
        _environment["Raft__ServerId"] = "n1";
        _environment.TryAdd("Raft__Servers", $"n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}");
        _environment["Raft__Storage__Directory"] = _directory["data"];
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Configuration.AddInMemoryCollection(
            _environment.Select(static one => KeyValuePair.Create(one.Key.Replace("__", ":"), (string?)one.Value)));
        builder.Logging.ClearProviders();
        builder.Services.AddAkka("app", static akka => akka.AddHocon("akka.loglevel = OFF", HoconAddMode.Prepend));
        builder.Services.AddRaft(raft => raft.AddBookshop(message =>
        {
            _delivered.Enqueue(message.Id);
            return Task.CompletedTask;
        }));
        var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        _environment["RAFT_URL"] = $"{app.Urls.First()}/raft";
        return app;
    }
}
