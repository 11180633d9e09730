using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.DependencyInjection;
using Raft.Backups;
using Raft.Collections;
using Raft.Hosting;
using Raft.Tests.AspNetCore;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Commands;

/// <summary>Follows the remedies that the errors name after a release has renamed a property or moved a dictionary.</summary>
[Trait("Category", LongTest.Category)]
public sealed class ChangedReleaseTests : IAsyncLifetime, IDisposable
{
    private const string Accept = "--accept-changed-types";

    private readonly TemporaryDirectory _directory = new();
    private readonly Dictionary<string, string> _environment = [];
    private readonly int _port = Processes.HostGroup.FreePorts(1)[0];
    private WebApplication? _app;

    private RaftRuntime Runtime => _app!.Services.GetRequiredService<RaftRuntime>();

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => StopAsync();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task Renamed_property_is_migrated_by_an_export_and_an_import()
    {
        await StartAsync(static raft => raft.AddDictionary<string, Account>("accounts"));
        await Runtime.GetDictionary<string, Account>("accounts").SetAsync("ann", new(100));
        await StartAsync(static raft => raft.AddDictionary<string, Renamed>("accounts"));

        await RefuseAsync("Renamed.Balance", """kv put bob {"Balance":5} --dictionary accounts""");
        var export = await RunAsync("kv export --dictionary accounts");
        await File.WriteAllTextAsync(_directory["keys"], export.Replace("Balance", "Amount", StringComparison.Ordinal));
        await RunAsync("kv import --overwrite", _directory["keys"]);

        Assert.Equal(100, (await Runtime.GetDictionary<string, Renamed>("accounts").GetAsync("ann"))!.Value.Amount);
    }

    [Fact]
    public async Task Moved_dictionary_refuses_every_request_until_its_keys_have_followed()
    {
        await StartAsync(static raft => raft.AddDictionary<string, long>("stock").AddDictionary<string, long>("other"));
        await Runtime.GetDictionary<string, long>("stock").SetAsync("tea", 100);
        await StartAsync(static raft => raft.AddDictionary<string, long>("stock", "own").AddDictionary<string, long>("other"));
        var stock = Runtime.GetDictionary<string, long>("stock");
        Func<Task>[] requests =
        [
            () => stock.GetAsync("tea"), () => stock.GetAllAsync(), () => stock.WatchAsync().FirstAsync().AsTask(),
            () => stock.SetAsync("tea", 1), () => stock.TryAddAsync("tea", 1), () => stock.IncrementAsync("tea", 1),
            () => stock.AddOrUpdateAsync("tea", 1, static count => count + 1), () => stock.RemoveAsync("tea"),
            () => stock.TryRenewAsync("tea", TimeSpan.FromDays(1)), () => stock.TryCommitAsync(static all => all.Set("tea", 1)),
        ];

        foreach (var request in requests)
        {
            var refused = await Assert.ThrowsAsync<RaftRequestException>(request);
            Assert.Contains("kv export --dictionary stock --group collections", refused.Message, StringComparison.Ordinal);
            Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        }

        await using var limiter = new ReplicatedRateLimiter(
            stock, "ann", new() { PermitLimit = 1, Window = TimeSpan.FromHours(1), RefusesDuringOutage = true });
        Assert.False((await limiter.AcquireAsync()).IsAcquired);
        await Runtime.GetDictionary<string, long>("other").SetAsync("tea", 1);
        await RefuseAsync("has keys in group 'collections'", "kv get tea --dictionary stock");
        await RefuseAsync("has keys in group 'collections'", "kv put tea 1 --dictionary stock");
        Assert.Contains("tea", await RunAsync("kv export --dictionary stock"), StringComparison.Ordinal);
        await MoveAsync("stock");

        Assert.Equal(100, (await stock.GetAsync("tea"))!.Value);
        Assert.Equal("1", await RunAsync("kv get tea --dictionary other"));
    }

    [Fact]
    public async Task Moved_shared_settings_hold_the_start_until_their_keys_have_followed()
    {
        await StartAsync(static raft => raft.AddDictionary<string, string>("settings").AddDictionary<string, long>("other"));
        await Runtime.GetDictionary<string, string>("settings").SetAsync("Discount", "20");
        await StopAsync();
        var builder = CreateBuilder();
        builder.Services.AddRaft(raft =>
            raft.AddSharedSettings(builder.Configuration, group: "own").AddDictionary<string, long>("other"));

        var starting = Build(builder).StartAsync();
        await Poll.UntilAsync(() => _app!.Urls.Count > 0);
        _environment["RAFT_URL"] = $"{_app!.Urls.Single()}/raft";
        Assert.False(starting.IsCompleted);
        await MoveAsync("settings");
        await starting.WaitAsync(TimeSpan.FromMinutes(1));

        Assert.Equal("20", _app.Configuration["Discount"]);
    }

    [Fact]
    public async Task Empty_dictionary_serves_while_an_added_group_does_not()
    {
        await StartAsync(static raft => raft.AddDictionary<string, long>("stock"));
        await StartWithoutInitAsync(
            static raft => raft.AddDictionary<string, long>("stock").AddDictionary<string, long>("other", "added"),
            $"Groups:added:Storage:Directory={_directory["elsewhere"]}");

        Assert.Null(await Runtime.GetDictionary<string, long>("stock").GetAsync("tea"));
        Assert.Equal(["added"], await Runtime.InitializeAsync(new() { Force = true }));
    }

    [Fact]
    public async Task Release_that_moves_a_dictionary_and_drops_its_group_does_not_start()
    {
        await StartAsync(static raft => raft.AddDictionary<string, long>("stock", "own").AddDictionary<string, long>("other"));

        var refused = await Assert.ThrowsAsync<RaftConfigurationException>(
            () => StartAsync(static raft => raft.AddDictionary<string, long>("stock").AddDictionary<string, long>("other")));

        Assert.Contains(_directory["data", "own", "n1"], refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Restore_into_a_release_that_has_renamed_a_property_needs_the_operators_consent()
    {
        string[] settings = ["StateMachine:Name=ledger", $"Backup:Url={_directory["store"]}"];
        await StartAsync(static raft => raft.AddGroup<Ledger<Account>>("ledger"), settings);
        await Runtime.GetClient("ledger").ApplyAsync(new Open("ann"));
        await RunAsync("backup create", _directory["backup"]);
        await Poll.UntilPassedAsync(() => RunAsync("archive verify"));
        await StopAsync();
        Directory.Delete(_directory["data"], recursive: true);
        await StartWithoutInitAsync(static raft => raft.AddGroup<Ledger<Renamed>>("ledger"), settings);
        await Poll.UntilPassedAsync(async () =>
            Assert.Contains("archive restore", (await HostCommands.RunAsync(_environment, "status")).Output));

        await RefuseAsync(Accept, "backup restore", _directory["backup"]);
        await RefuseAsync("[PayloadName(\"Balance\")]", "backup restore --yes", _directory["backup"]);
        await RefuseAsync(Accept, "archive restore --latest --yes");
        using var backup = new MemoryStream(await File.ReadAllBytesAsync(_directory["backup"]));
        var refused = await Assert.ThrowsAsync<BackupException>(() => Runtime.Backups.RestoreAsync(backup));
        Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        await RefuseAsync("add --yes", $"backup restore {Accept}", _directory["backup"]);
        await RunAsync($"archive restore --latest --yes {Accept}");

        Assert.Equal(2, await Runtime.GetClient("ledger").ApplyAsync(new Open("bob")));
    }

    private async Task MoveAsync(string dictionary)
    {
        var export = await RunAsync($"kv export --dictionary {dictionary} --group collections");
        await File.WriteAllTextAsync(_directory["keys"], export);
        await RunAsync("kv import", _directory["keys"]);
        await RunAsync($"kv delete --all --dictionary {dictionary} --group collections --yes");
    }

    private async Task StartAsync(Action<RaftBuilder> declare, params string[] settings)
    {
        await StartWithoutInitAsync(declare, settings);
        await Runtime.InitializeAsync(new() { Force = true });
    }

    private async Task StartWithoutInitAsync(Action<RaftBuilder> declare, params string[] settings)
    {
        await StopAsync();
        var builder = CreateBuilder(settings);
        builder.Services.AddRaft(declare);
        await Build(builder).StartAsync();
        _environment["RAFT_URL"] = $"{_app!.Urls.Single()}/raft";
    }

    private WebApplicationBuilder CreateBuilder(params string[] settings)
    {
        var builder = TestApplication.CreateBuilderWithoutInit(
            "Production",
            ["ServerId=n1", $"Servers=n1@127.0.0.1:{_port}", $"Storage:Directory={_directory["data"]}", .. settings]);
        builder.Services.AddRaft(static raft =>
            raft.ConfigureClients(static client => client with { Timeout = TimeSpan.FromMinutes(1) }));
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        return builder;
    }

    private WebApplication Build(WebApplicationBuilder builder)
    {
        _app = builder.Build();
        _app.MapRaft(operate: "all");
        return _app;
    }

    private async Task StopAsync()
    {
        if (Interlocked.Exchange(ref _app, null) is { } app)
        {
            await app.StopAsync();
            await app.DisposeAsync();
        }
    }

    private Task<string> RunAsync(string command, params string[] rest) =>
        HostCommands.AssertSuccessAsync(_environment, [.. command.Split(' '), .. rest]);

    private Task RefuseAsync(string reason, string command, params string[] rest) =>
        HostCommands.AssertFailureAsync(_environment, reason, [.. command.Split(' '), .. rest]);

    public sealed record Open(string Name) : IRaftCommand<int>;

    [PayloadName("Account")]
    public sealed record Account(long Balance);

    [PayloadName("Account")]
    public sealed record Renamed(long Amount);

    public sealed class Ledger<TRow> : TypedStateMachine<Table<string, TRow>>
        where TRow : notnull
    {
        public Ledger() => Command<Open, int>(open =>
        {
            State[open.Name] = (TRow)Activator.CreateInstance(typeof(TRow), 100L)!;
            return State.Count;
        });
    }
}
