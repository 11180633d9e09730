using System.Collections.Concurrent;
using System.Text;
using System.Text.Json;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Commands;
using Raft.Hosting;
using Raft.TestKit;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>Tests <c>raftctl table</c>, <c>timer</c> and <c>outbox</c> against an application.</summary>
[Trait("Category", LongTest.Category)]
public sealed class DataCommandTests : Akka.TestKit.Xunit2.TestKit
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);

    private readonly ConcurrentQueue<string> _delivered = new();
    private readonly Dictionary<string, string> _environment = [];
    private RaftClient _client = null!;
    private volatile bool _isFixed;

    [Fact]
    public async Task Deepest_row_that_can_be_stored_is_listed_traced_and_exported()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await Assert.ThrowsAsync<RaftRequestException>(() => ApplyAsync(new Nest(64)));
        await ApplyAsync(new Nest(62), new Nest(63));

        foreach (var command in (string[])["table rows .state", "table history .state", "table export"])
        {
            Assert.Contains(new string('[', 63), await RunAsync(command), Ordinal);
        }

        await app.StopAsync();
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Rows_are_counted_paged_traced_and_exported_alike_from_a_server_and_a_backup(bool isEncrypted)
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        var large = new Put(2, "x", Width: 700_000);
        await ApplyAsync(new Put(1, "first"), large, large with { Number = 3 }, large with { Number = 4 });
        await ApplyAsync(new Put(1, "second"));
        await ApplyAsync(new Put(5, "other"), large with { Number = 6 }, new Put(6, null));
        await Assert.ThrowsAsync<RaftRequestException>(() => ApplyAsync(new Put(1, "throw")));

        var table = JsonNode.Parse(await RunAsync("table list --json"))!["groups"]![0]!["tables"]![1]!;
        Assert.Equal(5, (int)table["rows"]!);
        Assert.InRange((int)table["bytes"]!, 2_100_000, 2_101_000);
        Assert.Equal(["ann,1", "ann,2", "ann,3", "ann,4", "ann,5"], await PageAsync("table rows Notes", "key"));
        Assert.Equal(["other"], await PageAsync("table rows Notes ann,5", "value"));
        Assert.Equal(["second", "first"], await PageAsync("table history Notes ann,1", "value"));
        Assert.Equal(["true", "false"], await PageAsync("table history Notes ann,6", "removed"));
        Assert.Equal(8, (await PageAsync("table history .state", "command")).Count(static name => name.EndsWith("Put", Ordinal)));
        Assert.Contains("reaches back to entry", (await TryAsync("table history Notes ann,1")).Error, Ordinal);
        await RefuseAsync("table rows Notes ann,6", "no rows");
        await RefuseAsync("table rows Notes ann", "(string, integer)");
        await RefuseAsync("table rows notes", "only .state, Notes");
        await RefuseAsync("table rows Notes --cursor AAAA", "not a cursor");
        await RefuseAsync("table history Notes ann,1 --cursor AAAA.3", "is not from the log");

        var file = Path.Combine(directory.Path, "backup");
        var live = Lines(await RunAsync("table export"));
        _environment["Raft__Backup__EncryptionKey"] = isEncrypted ? new string('7', 64) : string.Empty;
        await RunAsync("backup create", file);
        await app.StopAsync();
        Assert.Equal(6, live.Length);
        Assert.Equal(live.Order(), Lines(await RunAsync("table export --backup", file)).Order());
        await RefuseAsync("table export notes --backup", "only of .state, Notes", file);
    }

    [Fact]
    public async Task Spoiled_rows_are_put_back_and_later_writes_are_kept()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Put(1, "good"), new Put(2, "good"), new Put(3, "é<\"😀", Width: 900_000), new Put(4, "good"));
        await File.WriteAllTextAsync(directory["old"], await RunAsync("table export"));
        await ApplyAsync(new Put(1, "bad"), new Put(2, "bad"), new Put(3, "bad"), new Put(4, "later"));
        var spoiled = Lines(await RunAsync("table export Notes")).Where(static line => line.Contains("bad", Ordinal));
        await File.WriteAllLinesAsync(directory["spoiled"], spoiled);
        await RefuseAsync("table put Notes ann,2 \"fixed\" --expect \"good\"", "expected value");
        await RunAsync("table put Notes ann,2 \"fixed\" --expect \"bad\"");

        string[] files = [directory["old"], "--replacing", directory["spoiled"]];
        await RefuseAsync("table import --dry-run", "2 would be written, 0 unchanged, 1 in conflict", files);
        await RefuseAsync("table import", "2 written, 0 unchanged, 1 in conflict", files);
        await RefuseAsync("table import", "0 written, 2 unchanged, 1 in conflict", files);
        await RefuseAsync("table import", "the row 'ann,4' of Notes exists", directory["old"]);

        var values = await PageAsync("table rows Notes", "value");
        Assert.Equal(["good", "fixed", "é<\"😀", "later"], values.Select(static value => value.TrimEnd()));
        Assert.Equal("(operator)", (await PageAsync("table history Notes ann,1", "command"))[0]);
        await RunAsync("table delete Notes ann,1");
        await RefuseAsync("table rows Notes ann,1", "no rows");
        await RunAsync("table import --overwrite", directory["old"]);
        Assert.Equal(await File.ReadAllTextAsync(directory["old"]), await RunAsync("table export"));
    }

    [Fact]
    public async Task Property_of_the_root_state_is_put_back()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Put(1, "good"), new Put(2, "good"));
        var old = await RunAsync("table export .state");
        await File.WriteAllTextAsync(directory["old"], old);
        await ApplyAsync(new Put(1, "later"));
        await File.WriteAllTextAsync(directory["spoiled"], await RunAsync("table export .state"));

        string[] files = [directory["old"], "--replacing", directory["spoiled"]];
        var report = await RunAsync("table import --property Writes", files);

        Assert.StartsWith("1 written", report, Ordinal);
        Assert.Equal(old, await RunAsync("table export .state"));
    }

    [Fact]
    public async Task Old_value_is_put_back_with_the_version_that_its_history_shows()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Put(1, "good"), new Put(1, null));

        Assert.Equal(["", "0"], await PageAsync("table history Notes ann,1", "version"));
        await RefuseAsync("table put Notes ann,1 \"good\" --row-version 7", "0 written");
        Assert.StartsWith("1 written", await RunAsync("table put Notes ann,1 \"good\" --row-version 0"), Ordinal);
    }

    [Theory]
    [InlineData("export")]
    [InlineData("rows")]
    public async Task Printed_row_survives_a_console_without_Unicode(string command)
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Put(1, "é€😀"));

        await using (var output = new StreamWriter(directory["rows"], append: false, Encoding.ASCII))
        {
            await new CommandSet("test", _environment).RunAsync(["table", command, "Notes"], output, TextWriter.Null);
        }

        Assert.StartsWith("0 written, 1 unchanged", await RunAsync("table import", directory["rows"]), Ordinal);
    }

    [Fact]
    public async Task Import_names_its_bad_line_and_continues_when_repeated()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");

        // The keys are too long for a URL, and the rows too many for one transaction or page.
        var name = new string('k', 8000);
        var lines = Enumerable.Range(0, 200)
            .Select(one => $$"""{"group":"shop","table":"Notes","key":"{{name}},{{one}}","version":0,"value":"v"}""")
            .ToArray();
        foreach (var (original, mistake) in new[] { ("\"v\"", "7"), ("value", "valeu"), ("Notes", "notes"), ("}", "") })
        {
            var bad = lines[150].Replace(original, mistake, Ordinal);
            await File.WriteAllLinesAsync(directory["rows"], [.. lines[..150], bad, .. lines[151..]]);
            await RefuseAsync("table import", "line 151", directory["rows"]);
        }

        await File.WriteAllLinesAsync(directory["rows"], lines);

        Assert.StartsWith("50 written, 150 unchanged", await RunAsync("table import", directory["rows"]), Ordinal);
        Assert.Equal(lines, Lines(await RunAsync("table export Notes")));
    }

    [Fact]
    public async Task Listed_drop_changes_only_the_listed_timers_that_pass_the_filter_and_names_the_others()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Plan("a/1", Days: 1), new Plan("a/2", Days: 1), new Plan("b/1", Days: 1));
        using var http = new HttpClient();

        foreach (var invalid in (string[])["", "null", "[null]", "[1]", "{}", JsonSerializer.Serialize(new string[1001])])
        {
            Assert.Contains("must be a JSON array", (string?)(await DropAsync("all=true", invalid))["error"], Ordinal);
        }

        Assert.Contains("leave out 'id'", (string?)(await DropAsync("id=a/2", "[]"))["error"], Ordinal);
        Assert.Equal(0, (int)(await DropAsync("all=true", "[]"))["changed"]!);
        var dropped = await DropAsync("prefix=a/", """["a/1", "a/1", "a/9", "b/1"]""");

        Assert.Equal(1, (int)dropped["changed"]!);
        Assert.Equal(["a/9", "b/1"], dropped["missing"]!.AsArray().GetValues<string>());
        Assert.Equal(["a/2", "b/1"], (await ListAsync("timer list"))["next"]!.AsArray().Select(static one => $"{one!["id"]}"));

        async Task<JsonNode> DropAsync(string filter, string ids)
        {
            using var body = new StringContent(ids);
            using var response = await http.PostAsync($"{_environment["RAFT_URL"]}/timers/drop?listed=true&{filter}", body);
            return JsonNode.Parse(await response.Content.ReadAsStringAsync())!;
        }
    }

    [Fact]
    public async Task Release_is_checked_against_a_backup()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Put(1, "first"));
        await RunAsync("outbox pause");
        await ApplyAsync(new Plan("audit", Days: 1), new Mail("ann", 1));
        await ApplyAsync(new Put(5, ""));
        var file = Path.Combine(directory.Path, "backup");
        await RunAsync("backup create", file);
        var check = new ReleaseCheck(file);

        await check.ReadBackupAsync("shop", static () => new Shop(), [typeof(Receipt)]);

        var unfit = await Assert.ThrowsAsync<StateMachineCheckException>(() => check.ReadBackupAsync("shop", () => new Unfit()));
        var row = System.Text.RegularExpressions.Regex.Match(unfit.Message, "the index initial for the row (#.{8}) of Notes");
        var found = await RunAsync("table export Notes --fingerprint", row.Groups[1].Value);
        Assert.Contains("\"ann,5\"", Assert.Single(found.Split('\n', StringSplitOptions.RemoveEmptyEntries)), Ordinal);
        Assert.Contains("cannot fire the timer 'audit'", unfit.Message, Ordinal);
        Assert.Contains("cannot deliver the message", unfit.Message, Ordinal);
        await Assert.ThrowsAsync<StateMachineCheckException>(() => check.ReadBackupAsync("shop", () => new Renamed()));
        await Assert.ThrowsAsync<InvalidDataException>(() => check.ReadBackupAsync("bank", static () => new Shop()));
    }

    [Fact]
    public async Task Parked_messages_and_timers_are_listed_retried_and_dropped_by_filter()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop");
        await ApplyAsync(new Mail("ann", 2), new Plan("due", Days: 0), new Plan("later", Days: 9));
        await ApplyAsync(new Mail("bob", 2500), new Mail("bob", 2500), new Mail("cy", 1));
        await AwaitCountAsync("outbox", "parked", 3);
        await AwaitCountAsync("timer", "parked", 1);

        var messages = (await ListAsync("outbox list --ordering-key ann --type Receipt"))["next"]!.AsArray();
        Assert.Equal(["parked", "waiting"], messages.Select(static message => $"{message!["state"]}"));
        Assert.Contains("refused", $"{messages[0]!["lastError"]}", Ordinal);
        Assert.Equal("ann 0", $"{messages[0]!["body"]!["Text"]}");
        Assert.Equal(3, (await ListAsync("outbox list --parked"))["next"]!.AsArray().Count);
        Assert.Empty((await ListAsync("outbox list --type Other"))["next"]!.AsArray());
        await RefuseAsync("outbox drop --yes", "nothing is selected");
        await RefuseAsync("outbox drop --ordering-key bob", "would drop 5000 ");
        Assert.StartsWith("dropped 5000 ", await RunAsync("outbox drop --ordering-key bob --yes"), Ordinal);

        _isFixed = true;
        await RunAsync("outbox pause");
        await ApplyAsync(new Mail("dan", 1), new Put(0, "fixed"));
        Assert.StartsWith("requeued 2 ", await RunAsync("outbox retry --parked"), Ordinal);
        Assert.True((bool)(await ListAsync("outbox list"))["isPaused"]!);
        Assert.Empty(_delivered);
        await RunAsync("outbox resume");
        await AwaitCountAsync("outbox", "undelivered", 0);
        Assert.Equal(["ann 0", "ann 1", "cy 0", "dan 0"], _delivered.Order());

        var due = (DateTimeOffset)(await ListAsync("timer list --prefix lat"))["next"]![0]!["dueAt"]!;
        Assert.InRange((due - TimeProvider.System.GetUtcNow()).TotalDays, 8.9, 9.1);
        await ApplyAsync(new Put(0, "fixed"));
        Assert.StartsWith("requeued 1 ", await RunAsync("timer retry --all"), Ordinal);
        await RunAsync("timer drop later");
        foreach (var selection in (string[])["runaway", "--type Repeat --yes", "--prefix run --yes"])
        {
            await ApplyAsync(new Repeat());
            Assert.StartsWith("dropped 1 ", await RunAsync($"timer drop {selection}"), Ordinal);
        }

        await AwaitCountAsync("timer", "pending", 0);
        await app.StopAsync();
    }

    [Fact]
    public async Task Restored_copy_is_announced_as_paused_and_never_mistaken_for_its_original()
    {
        using var directory = new TemporaryDirectory();
        await using var app = await StartAsync(directory, "shop", "copy");
        var file = Path.Combine(directory.Path, "backup");
        await ApplyAsync(new Mail("ann", 1), new Put(1, "kept"));
        await RunAsync("outbox list");
        await RunAsync("backup create --group shop", file);

        Assert.DoesNotContain("resume", await RunAsync("backup restore --group shop --yes", file), Ordinal);
        await RefuseAsync("backup restore --from shop --group copy", "raftctl outbox resume --group copy", file);
        var target = await app.Services.GetRequiredService<RaftRuntime>().GetClient("copy")
            .RequestAsync<RaftStatus>(new GetStatus());
        var restored = await RunAsync($"backup restore --from shop --group copy --replace {target.Identity} --yes", file);
        Assert.Contains("timer resume --group copy", restored, Ordinal);

        var copy = await ListAsync("outbox list --group copy");
        var id = $"{copy["next"]![0]!["id"]}";
        Assert.True((bool)copy["isCopy"]!);
        Assert.False((bool)(await ListAsync("outbox list --group shop"))["isPaused"]!);
        Assert.Matches("Notes +1 ", await RunAsync("table list --group copy"));
        await RefuseAsync("outbox resume", "--group");
        await RefuseAsync("outbox drop", "--group shop or --group copy", id);
        await RunAsync("outbox drop --group shop", id);
        await RefuseAsync("outbox drop", "add --group copy", id);
        await RunAsync("outbox drop --group copy", id);

        _isFixed = true;
        var runtime = app.Services.GetRequiredService<RaftRuntime>();
        await runtime.GetClient("copy").ApplyAsync(new Mail("bob", 1), Timeout);
        await ApplyAsync(new Mail("cy", 1));
        await AwaitAssertAsync(() => Assert.Contains("cy 0", _delivered), Timeout);
        Assert.Equal(["cy 0"], _delivered);
        await RunAsync("outbox resume --group copy");
        await AwaitAssertAsync(() => Assert.Contains("bob 0", _delivered), Timeout);
        await app.StopAsync();
    }

    [Fact]
    public async Task Compacted_log_limits_the_history_and_is_inspected_with_readable_keys_timers_and_messages()
    {
        using var directory = new TemporaryDirectory();
        var text = new string('y', 500);
        await using (var app = await StartAsync(directory, "shop"))
        {
            for (var round = 0; round < 4; round++)
            {
                await ApplyAsync([.. Enumerable.Range(0, 20).Select(static n => new Put(1, $"{n}"))]);
                await RunAsync("replica snapshot");
            }

            await ApplyAsync(new Put(2, text), new Mail("ann", 1), new Plan("later", Days: 9));
            Assert.Contains("compacted", (await TryAsync("table history Notes ann,1")).Error, Ordinal);
            await app.StopAsync();
        }

        var log = await RunAsync("offline inspect");

        Assert.DoesNotContain("\"Writes\":1}", log, Ordinal);
        Assert.Contains($"Notes[ann,2]=\"{text}\"", log, Ordinal);
        Assert.Matches(@"timer\[later\]=\S+Check \{\} due 2", log);
        Assert.Contains("Receipt {\"Text\":\"ann 0\"} for key 'ann'", log, Ordinal);
    }

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private async Task<WebApplication> StartAsync(TemporaryDirectory directory, params string[] groups)
    {
        _environment["Raft__Group"] = groups[0];
        _environment["Raft__ServerId"] = "n1";
        _environment["Raft__Servers"] = $"n1@127.0.0.1:{HostGroup.FreePorts(1)[0]}";
        _environment["Raft__Storage__Directory"] = Path.Combine(directory.Path, "data");
        var builder = WebApplication.CreateBuilder(["--environment=Development", "--urls=http://127.0.0.1:0"]);
        builder.Configuration.AddCommandLine(
            [.. _environment.Select(one => $"{one.Key.Replace("__", ":", Ordinal)}={one.Value}")]);
        builder.Logging.ClearProviders();
        builder.Services.AddRaft(raft =>
        {
            raft.AddHocon("raft { timers.max-attempts = 1, snapshots.trailing-entries = 5 }");
            raft.AddOutboxHandler<Receipt>(DeliverAsync, new() { MaxAttempts = 1 });
            foreach (var group in groups)
            {
                raft.AddGroup<Shop>(group);
            }
        });
        var app = builder.Build();
        app.MapRaft();
        await app.StartAsync();
        _client = app.Services.GetRequiredService<RaftRuntime>().GetClient(groups[0]);
        _environment["RAFT_URL"] = $"{app.Urls.First()}/raft";
        return app;
    }

    private Task DeliverAsync(OutboxMessage<Receipt> message, CancellationToken cancellationToken)
    {
        _delivered.Enqueue(_isFixed ? message.Body.Text : throw new IOException("refused"));
        return Task.CompletedTask;
    }

    private async Task ApplyAsync(params IRaftCommand[] commands)
    {
        foreach (var command in commands)
        {
            await _client.ApplyAsync(command, Timeout);
        }
    }

    private Task<(int Code, string Output, string Error)> TryAsync(string command, params string[] arguments) =>
        HostCommands.RunAsync(_environment, [.. command.Split(' '), .. arguments]);

    private async Task<string> RunAsync(string command, params string[] arguments)
    {
        var (code, output, error) = await TryAsync(command, arguments);
        Assert.True(code == 0, $"{command}: {error}");
        return output;
    }

    private async Task RefuseAsync(string command, string reason, params string[] arguments)
    {
        var (code, output, error) = await TryAsync(command, arguments);
        Assert.True(code == 1 && (output + error).Contains(reason, Ordinal), $"{command}: {code} {output}{error}");
    }

    private async Task<JsonNode> ListAsync(string command) => JsonNode.Parse(await RunAsync(command))!["groups"]![0]!;

    private Task AwaitCountAsync(string kind, string counter, int expected) =>
        AwaitAssertAsync(async () => Assert.Equal(expected, (int)(await ListAsync($"{kind} list"))[counter]!), Timeout);

    /// <summary>Follows the printed cursors with pages of one line, and returns one property of each.</summary>
    private async Task<List<string>> PageAsync(string command, string property)
    {
        var values = new List<string>();
        string[] cursor = [];
        do
        {
            var (code, output, error) = await TryAsync($"{command} --limit 1", cursor);
            Assert.True(code == 0 && Lines(output).Length <= 1, $"{command}: {error}");
            values.AddRange(Lines(output).Select(line => $"{JsonNode.Parse(line)![property]}"));
            cursor = error.Split("--cursor ") is [_, var next] ? ["--cursor", next.Trim()] : [];
        }
        while (cursor.Length > 0);
        return values;
    }

    internal sealed record Put(int Number, string? Text, int Width = 0) : IRaftCommand;

    internal sealed record Mail(string Key, int Count) : IRaftCommand;

    internal sealed record Plan(string Name, int Days) : IRaftCommand;

    internal sealed record Nest(int Levels) : IRaftCommand;

    internal sealed record Check : IRaftCommand;

    internal sealed record Repeat : IRaftCommand;

    internal sealed record Receipt(string Text);

    internal sealed class Stock
    {
        public int Writes { get; set; }

        public JsonElement Document { get; set; }

        public Table<(string, int), string> Notes { get; } = new();
    }

    internal sealed class Unfit : TypedStateMachine<Stock>
    {
        public Unfit() => Index(static stock => stock.Notes, "initial", static note => note[0]);
    }

    internal sealed class Renamed : TypedStateMachine<Table<(string, int), string>>;

    internal sealed class Shop : TypedStateMachine<Stock>
    {
        public Shop()
        {
            Command<Put>(put =>
            {
                State.Writes++;
                State.Notes.Remove(("ann", put.Number));
                if (put.Text is not null)
                {
                    State.Notes.Add(("ann", put.Number), put.Text.PadRight(put.Width));
                }

                ArgumentOutOfRangeException.ThrowIfEqual(put.Text, "throw");
            });
            Command<Nest>(nest =>
                State.Document = JsonElement.Parse(new string('[', nest.Levels) + new string(']', nest.Levels)));
            Command<Mail>((mail, context) =>
            {
                for (var i = 0; i < mail.Count; i++)
                {
                    context.Send(new Receipt($"{mail.Key} {i}"), mail.Key);
                }
            });
            Command<Plan>((plan, context) => context.Schedule(plan.Name, TimeSpan.FromDays(plan.Days), new Check()));
            Command<Repeat>(static (repeat, context) => context.Schedule("runaway", TimeSpan.Zero, repeat));
            Command<Check>(_ => ArgumentOutOfRangeException.ThrowIfZero(State.Writes));
        }
    }
}
