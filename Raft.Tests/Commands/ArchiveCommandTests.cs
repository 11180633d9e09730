using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Commands;
using Raft.Hosting;
using Raft.Tests.Hosting;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>Follows docs/operations/restore.md with <c>raftctl</c>, against an application in this process.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ArchiveCommandTests : IDisposable
{
    // Each of these characters means something in a URL.
    private const string Item = "tea & milk+50%";

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = [];

    [Fact]
    public async Task Deleted_row_is_found_by_its_time_and_put_back_without_losing_later_writes()
    {
        await using var app = await StartAsync();
        var shelf = await WaitUntilArchivingAsync(app);
        await shelf.ApplyAsync(new Shelf.Add(Item, 3));
        await shelf.ApplyAsync(new Shelf.Clear(Item));
        await shelf.ApplyAsync(new Shelf.Add("later", 1));
        var around = $"{DateTimeOffset.UtcNow.ToOffset(TimeSpan.FromHours(5.5)):yyyy-MM-dd'T'HH:mm:ss.fffzzz}";

        var line = await RunAsync("archive", "log", "--around", around, "--match", $"{Item}]=removed");
        var mistake = long.Parse(Assert.Single(line.Split('\n', StringSplitOptions.RemoveEmptyEntries)).Split(' ')[1]);
        await RunAsync("archive", "export", _directory["before"], "--index", $"{mistake - 1}");
        await File.WriteAllTextAsync(_directory["rows"], await RunAsync("table", "export", "--backup", _directory["before"]));
        await RunAsync("table", "import", _directory["rows"]);

        Assert.Equal(3, await shelf.ReadAsync(new Shelf.Count(Item)));
        Assert.Equal(1, await shelf.ReadAsync(new Shelf.Count("later")));

        await RefuseAsync("--yes", "archive", "restore", "--time", around);
        Assert.Equal(3, await shelf.ReadAsync(new Shelf.Count(Item)));
        await RunAsync("archive", "restore", "--time", around, "--yes");
        Assert.Equal(0, await shelf.ReadAsync(new Shelf.Count(Item)));
        await RunAsync("archive", "verify");
        var period = JsonNode.Parse(await RunAsync("archive", "list", "--json"))!["periods"]![0]!;
        await RunAsync("archive", "verify", "--group", $"{period["group"]}", "--timeline", $"{period["timeline"]}");
        await RunAsync("archive", "verify", "--index", $"{mistake}");
        await RefuseAsync("does not cover", "archive", "verify", "--time", "2020-01-01T00:00Z");
        var beforeItsStart = $"{DateTime.UtcNow.AddHours(-1):O}";
        Assert.Contains("later", await RunAsync("archive", "log", "--around", beforeItsStart, "--within", "7200"));
        Assert.Contains("later", await RunAsync("archive", "log", "--around", around, "--all"));
        await RefuseAsync("does not cover", "archive", "log", "--around", beforeItsStart, "--json");
        await RefuseAsync("does not cover", "archive", "export", _directory["early"], "--time", "2020-01-01T00:00Z");
        Assert.False(File.Exists(_directory["early"]));
    }

    [Fact]
    public async Task Abandoned_restore_is_cancelled_and_then_blocks_no_erasure()
    {
        await using var app = await StartAsync();
        var shelf = await WaitUntilArchivingAsync(app);
        await shelf.ApplyAsync(new Shelf.Add(Item, 3));
        var begun = await shelf.RequestAsync<RestoreBegun>(new BeginRestore(100, 7));
        await shelf.RequestAsync<RestoreBlockAccepted>(new RestoreBlock(begun.RestoreId, 0, new byte[10]));

        Assert.Equal("shelf: cancelled the restore\n", await RunAsync("backup", "cancel-restore"));

        Assert.Equal("no restore was in progress\n", await RunAsync("backup", "cancel-restore"));
        Assert.Matches(@"^shelf: erased .*\nthe log archive keeps .* until at least \d{4}-", await RunAsync("replica", "erase"));
        Assert.Equal(3, await shelf.ReadAsync(new Shelf.Count(Item)));
        await RefuseAsync("unknown", "backup", "cancel-restore", "--group", "unknown");
    }

    [Fact]
    public async Task New_cluster_starts_empty_only_when_confirmed_and_lists_its_predecessor()
    {
        await using (var lost = await StartAsync())
        {
            await WaitUntilArchivingAsync(lost);
            await lost.StopAsync();
        }

        Directory.Delete(_directory["data"], recursive: true);
        await using var app = await StartAsync();
        await Poll.UntilPassedAsync(async () =>
            Assert.Contains("init --ignore-archive", (await HostCommands.RunAsync(_environment, "status")).Output));

        Assert.Contains("(open)", await RunAsync("archive", "list"));
        await RefuseAsync("--ignore-archive", "init", "--force");
        Assert.Equal("shelf: initialized\n", await RunAsync("init", "--ignore-archive", "--force"));
        Assert.Equal("no group was waiting\n", await RunAsync("init", "--ignore-archive", "--force"));

        // The predecessor's timeline never expires, so an erasure must not promise a date.
        Assert.Contains("until you delete", await RunAsync("replica", "erase"));
        var erased = JsonNode.Parse(await RunAsync("replica", "erase", "--json"))!;
        Assert.Null(erased["archiveKeepsUntil"]);
        Directory.Delete((string)Assert.Single(erased["archiveKeepsUntilDeleted"]!.AsArray())!, recursive: true);
        Assert.NotNull(JsonNode.Parse(await RunAsync("replica", "erase", "--json"))!["archiveKeepsUntil"]);
    }

    [Fact]
    public async Task Repeated_restore_of_a_lost_cluster_never_undoes_the_writes_since_the_first()
    {
        string before;
        await using (var lost = await StartAsync())
        {
            await (await WaitUntilArchivingAsync(lost)).ApplyAsync(new Shelf.Add(Item, 3));
            before = $"{DateTime.UtcNow:O}";
            await RunAsync("archive", "verify");
            await lost.StopAsync();
        }

        Directory.Delete(_directory["data"], recursive: true);
        await using var app = await StartAsync();
        await Poll.UntilPassedAsync(async () =>
            Assert.Contains("archive restore", (await HostCommands.RunAsync(_environment, "status")).Output));
        var (code, preview, note) = await HostCommands.RunAsync(_environment, "archive", "restore", "--latest");
        Assert.Equal(ExitCode.Failure, code);
        Assert.Matches("(?s)into these new groups.*shelf: would be replayed up to index.*timer resume --group shelf", preview);
        Assert.Matches("replayed nothing.*archive verify.*--yes", note);
        await RunAsync("archive", "restore", "--latest", "--yes");
        var shelf = app.Services.GetRequiredService<RaftClient>();
        await shelf.ApplyAsync(new Shelf.Add(Item, 4));

        await RefuseAsync("already serve", "archive", "restore", "--latest", "--yes");
        await RefuseAsync("--timeline", "archive", "restore", "--time", before, "--yes");

        Assert.Equal(7, await shelf.ReadAsync(new Shelf.Count(Item)));
    }

    [Theory]
    [InlineData("restore")]
    [InlineData("restore", "--latest", "--index", "5")]
    [InlineData("restore", "--time", "2027-01-03T13:37:00")]
    [InlineData("log", "--around", "13:37")]
    public Task Target_that_is_missing_or_ambiguous_is_a_usage_error(params string[] arguments) =>
        HostCommands.AssertUsageErrorAsync(["archive", .. arguments]);

    public void Dispose() => _directory.Dispose();

    private async Task<RaftClient> WaitUntilArchivingAsync(WebApplication app)
    {
        await Poll.UntilPassedAsync(async () =>
            Assert.Contains("shelf: from", (await HostCommands.RunAsync(_environment, "archive", "list")).Output));
        return app.Services.GetRequiredService<RaftClient>();
    }

    private Task<string> RunAsync(params string[] arguments) => HostCommands.AssertSuccessAsync(_environment, arguments);

    private Task RefuseAsync(string reason, params string[] arguments) =>
        HostCommands.AssertFailureAsync(_environment, reason, arguments);

    private async Task<WebApplication> StartAsync()
    {
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
        {
            ["Raft:ServerId"] = "n1",
            ["Raft:Servers"] = $"n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}",
            ["Raft:Storage:Directory"] = _directory["data"],
            ["Raft:Backup:Url"] = _directory["store"],
        });
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(static raft => raft.AddGroup("shelf", static () => new Shelf()));
        var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        _environment["RAFT_URL"] = $"{app.Urls.First()}/raft";
        return app;
    }
}
