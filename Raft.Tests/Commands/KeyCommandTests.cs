using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Raft.Collections.Client;
using Raft.Collections.StateMachine;
using Raft.Commands;
using Raft.Hosting;
using Raft.Tests.AspNetCore;
using Raft.Tests.AspNetCore.Keys;
using Raft.Tests.Host.Http;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Commands;

/// <summary>Tests <c>raftctl kv</c> against an application and its backups.</summary>
public sealed class KeyCommandTests : IAsyncLifetime, IDisposable
{
    private const StringComparison Ordinal = StringComparison.Ordinal;

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = [];
    private readonly int[] _ports = HostGroup.FreePorts(2);
    private readonly List<WebApplication> _apps = [];

    private RaftRuntime Runtime => _apps[^1].Services.GetRequiredService<RaftRuntime>();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_apps.Select(static app => app.DisposeAsync().AsTask()));

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Setting_is_corrected_in_rescue_mode()
    {
        var first = await StartAsync();
        await Runtime.GetDictionary<string, string>("settings").SetAsync("Shop:Discount", "20x");
        await Runtime.GetDictionary<string, string>("settings").SetAsync("Shop:Banner", "Sale");
        await first.StopAsync();
        await first.DisposeAsync();

        var rescue = await StartAsync("Rescue=true");
        Assert.Equal("Shop:Banner = Sale\nShop:Discount = 20x\n", await RunAsync("kv list --dictionary settings"));
        Assert.Equal("20x", await RunAsync("kv get settings/Shop:Discount --group collections"));
        await RunAsync("kv put Shop:Discount 20 --expect 20x --dictionary settings");
        await RunAsync("kv delete settings/Shop:Banner --group collections");
        await rescue.StopAsync();
        await rescue.DisposeAsync();

        var configuration = (await StartAsync()).Configuration;
        Assert.Equal(("20", null), (configuration["Shop:Discount"], configuration["Shop:Banner"]));
    }

    [Fact]
    public async Task Command_that_names_no_group_of_keys_is_refused_with_the_choices()
    {
        await StartAsync();

        Assert.Contains("\"valueType\": \"Decimal\"", await RunAsync("kv dictionaries"), Ordinal);
        string[] commands = ["list", "get a", "put a 1", "renew a --ttl 1", "increment a", "delete a", "watch", "quota"];
        foreach (var command in commands)
        {
            await RefuseAsync($"kv {command}", "prices, codes, levels in group 'shop'");
            await RefuseAsync($"kv {command} --group locks", "no group 'locks' that holds keys");
            await RefuseAsync($"kv {command} --dictionary price", "no dictionary 'price'");
            await RefuseAsync($"kv {command} --dictionary prices --group collections", "no dictionary 'prices'");
        }

        await RefuseAsync("kv get Flag --group collections", "--dictionary");
        await RefuseAsync("kv delete Flag --group collections", "--dictionary");
        await RefuseAsync($"kv list --url {_apps[0].Urls.Single()}", "MapRaft prefix");
    }

    [Fact]
    public async Task Request_that_the_application_does_not_serve_does_not_blame_a_correct_URL()
    {
        await StartAsync();

        var (_, _, error) = await TryAsync("debug log");

        Assert.Contains("The URL is right", error, Ordinal);
        Assert.DoesNotContain("--url", error, Ordinal);
    }

    [Fact]
    public async Task Write_that_the_application_could_not_read_is_refused()
    {
        await StartAsync();
        await RunAsync("kv put 7 1.5 --dictionary prices");
        await RunAsync("kv put Flag on --dictionary settings");

        await RefuseAsync("kv put 7 cheap --dictionary prices", "not a Decimal");
        await RefuseAsync("kv put prices/7 null --group shop", "not a Decimal");
        await RefuseAsync("kv put 007 1 --dictionary prices", "leading zeros");
        await RefuseAsync("kv increment seven --dictionary prices", "not a Int32");
        await RefuseAsync("kv put flag off --dictionary settings", "only in case");
        await RefuseAsync("kv put Flag off --group collections", "belongs to no dictionary");
        await RefuseAsync("kv put prices/7 1 --group collections", "is in group 'shop'");
        await RefuseAsync("kv put \"\\xFF\" 1 --dictionary codes", "UTF-8");
        await RunAsync("kv increment /h --by 255 --dictionary levels");
        await RefuseAsync("kv increment /h --dictionary levels", "0 to 255");
        await RunAsync("kv increment /h --by -1 --dictionary levels");
        await RunAsync("kv put Flag off --dictionary settings");
        await RunAsync("kv increment 8 --by -3 --ttl 3600 --dictionary prices");

        var prices = Runtime.GetDictionary<int, decimal>("prices");
        Assert.Equal([1.5m, -3m], (await prices.GetAllAsync()).Value.Values);
        Assert.NotNull((await prices.GetAsync(8))!.TimeToLive);
    }

    [Theory]
    [InlineData("GET /dictionaries")]
    [InlineData("GET /kv?dictionary=codes")]
    [InlineData("GET /groups/shop/kv?key=codes/a")]
    [InlineData("GET /watch?dictionary=codes")]
    [InlineData("PUT /kv?dictionary=codes&key=a")]
    [InlineData("POST /kv?dictionary=codes")]
    [InlineData("POST /import?dictionary=codes")]
    [InlineData("DELETE /kv?dictionary=codes&prefix=a")]
    public async Task Dictionaries_need_the_operate_policy(string line)
    {
        var app = await StartAsync();
        using var http = new HttpClient();
        using var request = new HttpRequestMessage(new(line.Split(' ')[0]), $"{app.Urls.Single()}/writers{line.Split(' ')[1]}");

        using var response = await http.SendAsync(request, HttpCompletionOption.ResponseHeadersRead);

        Assert.Equal(403, (int)response.StatusCode);
    }

    [Fact]
    public async Task Generated_keys_are_read_and_deleted_as_they_are_listed()
    {
        await using var host = await HttpApiFixture.StartWithStateMachineAsync();
        _environment["RAFT_URL"] = host.Client.BaseAddress!.ToString();
        var keys = GeneratedKeys.Create(seed: 4, count: 120);
        foreach (var (number, key) in keys.Index())
        {
            using var value = new StringContent($"{number}");
            await host.Client.PutAsync($"/kv?key={string.Concat(key.Select(static part => $"%{part:X2}"))}", value);
        }

        var text = await RunAsync("kv list");
        var json = await RunAsync("kv list --json");

        Assert.False(GeneratedKeys.HasHidden(text + json));
        var listed = Lines(text).Select(static line => line.Split(" = ")[0]).ToList();
        Assert.Equal(keys.Length, listed.Count);
        Assert.Equal(listed, Lines(json).Select(static line => (string)JsonNode.Parse(line)!["key"]!));
        foreach (var (number, key) in listed.Index())
        {
            Assert.Equal($"{number}", await RunAsync("kv get --", key));
            Assert.Contains("\"deleted\": true", await RunAsync("kv delete --", key), Ordinal);
        }

        Assert.Empty(await RunAsync("kv list"));
    }

    [Fact]
    public async Task Watch_prints_the_keys_of_one_dictionary_as_a_list_does()
    {
        await StartAsync();
        var codes = Runtime.GetDictionary<string, string>("codes");
        using var stop = new CancellationTokenSource();
        using var output = new StringWriter { NewLine = "\n" };
        var synchronized = TextWriter.Synchronized(output);
        var parsed = new CommandSet("test", _environment).Parse(["kv", "watch", "--dictionary", "codes"]);
        var watch = parsed.InvokeAsync(new() { Output = synchronized, ProcessTerminationTimeout = null }, stop.Token);
        await Poll.UntilAsync(async () => await codes.SetAsync("started", "yes") > 0 && Read().Length > 0);

        await Runtime.GetDictionary<int, decimal>("prices").SetAsync(1, 1);
        await codes.SetAsync("a b/../\u001B[2J", "\u202Ex");
        await codes.RemoveAsync("a b/../\u001B[2J");

        await Poll.UntilAsync(() => Read().EndsWith("deleted\n", Ordinal));
        await stop.CancelAsync();
        await watch;
        Assert.Equal(
            ["started = yes", "\"a b/../\\x1B[2J\" = \\u202Ex", "\"a b/../\\x1B[2J\" deleted"], Lines(Read()).Distinct());

        string Read()
        {
            lock (synchronized)
            {
                return output.ToString();
            }
        }
    }

    [Theory]
    [InlineData("utf-8")]
    [InlineData("utf-16")]
    public async Task Export_of_a_server_or_a_backup_restores_keys_values_and_times(string encoding)
    {
        await StartAsync();
        var store = new KeyValueClient(Runtime.GetClient("shop"));
        byte[][] keys = [.. GeneratedKeys.Create(seed: 5, count: 1500), [], new byte[3000]];
        foreach (var chunk in keys.Chunk(500))
        {
            var puts = chunk.Select(static key => KeyValueCommand.Put((byte[])[.. "other/"u8, .. key], key) with
            {
                TimeToLive = key.Length % 2 * 3_600_000,
            });
            await store.ApplyAsync(KeyValueTransaction.Encode(puts), default);
        }

        await RunAsync("kv put Flag on --dictionary settings");
        var exported = await RunAsync("kv export");
        await RunAsync("backup create", _directory["backup"]);
        var fromBackup = await RunAsync("kv export --backup", _directory["backup"]);
        await File.WriteAllTextAsync(_directory["keys"], fromBackup.ReplaceLineEndings("\r\n"), Encoding.GetEncoding(encoding));

        await RefuseAsync("kv delete --prefix other/ --group shop", "--yes");
        Assert.Equal("deleted 1502 keys\n", await RunAsync("kv delete --prefix other/ --group shop --yes"));
        Assert.StartsWith("1502 would be written", await RunAsync("kv import --dry-run", _directory["keys"]), Ordinal);
        Assert.Equal("1502 written, 1 unchanged, 0 in conflict\n", await RunAsync("kv import", _directory["keys"]));
        Assert.Equal("0 written, 1503 unchanged, 0 in conflict\n", await RunAsync("kv import", _directory["keys"]));

        Assert.False(GeneratedKeys.HasHidden(exported));
        Assert.Equal(Summarize(exported), Summarize(fromBackup));
        Assert.Equal(Summarize(exported), Summarize(await RunAsync("kv export")));
        var stored = (await store.CopyAsync("other/"u8.ToArray(), default)).Entries;
        Assert.Equal(
            keys.Select(Convert.ToHexString).Order(),
            stored.Select(static key => Convert.ToHexString(key.Value.Span)).Order());
        Assert.All(stored, static key => Assert.Equal(key.Key[6..].ToArray(), key.Value.ToArray()));

        static IEnumerable<string> Summarize(string export) => Lines(export).Select(static line =>
        {
            var key = JsonNode.Parse(line)!;
            key["expiresAt"] = ((DateTime?)key["expiresAt"] - DateTime.UtcNow)?.TotalMinutes is > 50 and <= 61;
            return key.ToJsonString();
        }).Order(StringComparer.Ordinal);
    }

    [Fact]
    public async Task Key_that_has_expired_returns_through_neither_an_import_nor_a_restore()
    {
        await StartAsync();
        var codes = Runtime.GetDictionary<string, string>("codes");
        await RunAsync("backup create", _directory["warm-up"]);
        await codes.SetAsync("registration", "1", TimeSpan.FromHours(1));
        await codes.SetAsync("code", "1", TimeSpan.FromSeconds(6));
        await codes.TryRenewAsync("registration", TimeSpan.FromSeconds(6));
        await RunAsync("backup create", _directory["backup"]);
        await File.WriteAllTextAsync(_directory["keys"], await RunAsync("kv export --dictionary codes"));

        // A deadline is a fraction of a second late, because it allows for the error of the clocks.
        await codes.SetAsync("later", "1", TimeSpan.FromSeconds(7));
        await Poll.UntilPassedAsync(async () => Assert.Empty((await codes.GetAllAsync()).Value));

        Assert.Equal("1 written, 0 unchanged, 0 in conflict, 1 expired\n", await RunAsync("kv import", _directory["keys"]));
        Assert.Equal(["registration"], (await codes.GetAllAsync()).Value.Keys);
        var (_, exported, note) = await TryAsync("kv export --dictionary codes --backup", _directory["backup"]);
        Assert.Contains("registration", Assert.Single(Lines(exported)), Ordinal);
        Assert.EndsWith("left out: 1", note.Trim(), Ordinal);
        Assert.Contains("keys that had expired: 1", await RunAsync("backup restore --yes", _directory["backup"]), Ordinal);
        Assert.Null(await codes.GetAsync("code"));
    }

    [Fact]
    public async Task Conditional_write_must_say_what_becomes_of_the_time()
    {
        await StartAsync();
        var codes = Runtime.GetDictionary<string, string>("codes");
        var version = await codes.SetAsync("a", "1", TimeSpan.FromHours(1));

        var refused = await Assert.ThrowsAsync<RaftRequestException>(() => codes.TryUpdateAsync("a", "2", version));
        Assert.Equal((RaftOutcome.NotDone, true), (refused.Outcome, refused.Message.Contains("keepTimeToLive", Ordinal)));
        await Assert.ThrowsAsync<RaftRequestException>(() => codes.TryCommitAsync(change => change.Set("a", "2", version)));
        await RefuseAsync("kv put a 2 --expect 1 --dictionary codes", "'keep' or 'permanent'");

        Assert.True(await codes.TryUpdateAsync("a", "2", version, keepTimeToLive: true));
        await RunAsync("kv put a 3 --expect 2 --ttl keep --dictionary codes");
        var kept = (await codes.GetAsync("a"))!;
        Assert.NotNull(kept.TimeToLive);

        Assert.True(await codes.TryCommitAsync(change => change.Set("a", "4", kept.Version, keepTimeToLive: false)));
        await RunAsync("kv put b 1 --ttl 3600 --dictionary codes");
        await RunAsync("kv put b 2 --expect 1 --ttl permanent --dictionary codes");
        Assert.Equal("a = 4\nb = 2\n", await RunAsync("kv list --dictionary codes"));
    }

    [Fact]
    public async Task List_and_get_show_the_same_pages_from_a_server_and_a_backup()
    {
        await StartAsync();
        string[] keys = [string.Empty, "a", "b" + new string('x', 9000), "c", "d"];
        await Task.WhenAll(keys.Select(key => Runtime.GetDictionary<string, string>("codes").SetAsync(key, "1")));
        await RunAsync("kv put Flag on --dictionary settings");
        var backup = _directory["backup"];
        await RunAsync("backup create", backup);

        foreach (var source in (string[][])[[], ["--backup", backup]])
        {
            var listed = new List<string>();
            for (string[]? start = []; start is not null;)
            {
                var (_, page, note) = await TryAsync("kv list --dictionary codes --limit 1", [.. source, .. start]);
                listed.Add(Assert.Single(Lines(page)));
                start = note.Length > 0 ? ["--cursor", note.Trim().Split(' ')[^1]] : null;
            }

            Assert.Equal(["\"\" = 1", .. keys.Skip(1).Select(static key => $"{key} = 1")], listed);
            Assert.Equal("on", await RunAsync("kv get Flag --dictionary settings", source));
            Assert.Equal("1", await RunAsync("kv get \"\" --dictionary codes", source));
            Assert.Equal("codes/c = 1\n", await RunAsync("kv list codes/c --group shop", source));
            await RefuseAsync("kv get flag --dictionary settings", "no such key", source);
            await RefuseAsync("kv list --dictionary code", "dictionary 'code'", source);
            await RefuseAsync("kv list", "--group", source);
        }

        await File.WriteAllBytesAsync(backup, (await File.ReadAllBytesAsync(backup))[..^9]);
        await RefuseAsync("kv export --backup", backup, backup);
    }

    [Fact]
    public async Task Import_names_conflicts_and_stops_at_an_invalid_line()
    {
        await StartAsync();
        await RunAsync("kv put 2 20 --dictionary prices");

        await ImportAsync("line 2: the key 2 exists", Price(1, "1"), Price(2, "2"), Price(3, "3"), Price(3, "3"));
        await ImportAsync("line 2: the value is not a Decimal", Price(4, "4"), Price(5, "five"), Price(6, "6"));
        await ImportAsync("line 2 is not a key", Price(7, "7"), "{\"key\":\"8\",\"valeu\":\"8\"}");
        await ImportAsync("no time zone", """{"dictionary":"prices","key":"8","value":"8","expiresAt":"2030-01-01T00:00:00"}""");
        await ImportAsync("3,650 days", """{"dictionary":"prices","key":"8","value":"8","expiresAt":"2999-01-01T00:00:00Z"}""");
        await ImportAsync("line 1: ", $$"""{"dictionary":"codes","key":"a","value":"{{new string('x', 200_000)}}"}""");
        await File.WriteAllLinesAsync(_directory["keys"], [Price(2, "2"), Price(1, "1")]);
        Assert.StartsWith("1 written, 1 unchanged", await RunAsync("kv import --overwrite", _directory["keys"]), Ordinal);
        await RunAsync("kv import --dictionary codes", _directory["keys"]);
        await File.WriteAllTextAsync(_directory["keys"], await RunAsync("kv export --group shop"));
        await RefuseAsync("kv import --dictionary codes", "omit --dictionary", _directory["keys"]);

        Assert.Equal("1 = 1\n2 = 2\n3 = 3\n4 = 4\n7 = 7\n", await RunAsync("kv list --dictionary prices"));
        Assert.Equal("1 = 1\n2 = 2\n", await RunAsync("kv list --dictionary codes"));

        static string Price(int key, string value) => $$"""{"dictionary":"prices","key":"{{key}}","value":"{{value}}"}""";

        async Task ImportAsync(string reason, params string[] lines)
        {
            await File.WriteAllLinesAsync(_directory["keys"], lines);
            await RefuseAsync("kv import", reason, _directory["keys"]);
        }
    }

    [Fact]
    public async Task Process_without_a_server_serves_all_but_watches()
    {
        await StartAsync();
        await StartAsync("ClientOnly=true", $"Address=127.0.0.1:{_ports[1]}");

        await RunAsync("kv put a 1 --dictionary codes");

        Assert.Equal("codes/a = 1\n", await RunAsync("kv list --group shop"));
        await RefuseAsync("kv watch --dictionary codes", "only a client");
    }

    private static string[] Lines(string text) => text.Split('\n', StringSplitOptions.RemoveEmptyEntries);

    private async Task<WebApplication> StartAsync(params string[] settings)
    {
        string[] server = settings.Contains("ClientOnly=true") ? [] : ["ServerId=n1", $"Storage:Directory={_directory["data"]}"];
        var builder = TestApplication.CreateBuilder("Production", [$"Servers=n1@127.0.0.1:{_ports[0]}", .. server, .. settings]);
        builder.Services.AddRaft(raft => raft.AddLocks().AddSharedSettings(builder.Configuration)
            .AddDictionary<int, decimal>("prices", "shop").AddDictionary<string, string>("codes", "shop")
            .AddDictionary<string, byte>("levels", "shop"));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        var app = builder.Build();
        _apps.Add(app);
        app.MapRaft(operate: "all");
        app.MapRaft("/writers", write: "all");
        await app.StartAsync();
        _environment["RAFT_URL"] = $"{app.Urls.Single()}/raft";
        return app;
    }

    private Task<(int Code, string Output, string Error)> TryAsync(string command, params string[] rest) =>
        HostCommands.RunAsync(_environment, [.. command.Split(' '), .. rest]);

    private Task<string> RunAsync(string command, params string[] rest) =>
        HostCommands.AssertSuccessAsync(_environment, [.. command.Split(' '), .. rest]);

    private async Task RefuseAsync(string command, string reason, params string[] rest)
    {
        var (code, _, error) = await TryAsync(command, rest);
        Assert.True(code == ExitCode.Failure && error.Contains(reason, Ordinal), $"{command} exited with {code}: {error}");
    }
}
