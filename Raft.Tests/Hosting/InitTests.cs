using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Client;
using Raft.Actors.Storage.Files;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Tests.AspNetCore;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests when a new group waits for an operator, and what <c>init</c> checks.</summary>
public sealed class InitTests : IDisposable
{
    private static readonly InitOptions Forced = new() { Force = true };

    private readonly TemporaryDirectory _directory = new();

    public void Dispose() => _directory.Dispose();

    [Fact]
    public async Task New_cluster_refuses_requests_and_names_its_directory_until_init()
    {
        await using var app = await StartAsync("Production", ["first"]);
        var runtime = RuntimeOf(app);
        Assert.True(await WaitsAsync(runtime, "first"));

        var refused = await Assert.ThrowsAsync<RaftRequestException>(
            () => runtime.GetClient("first").ApplyAsync(new byte[1], TimeSpan.FromSeconds(1)));
        Assert.Contains("raftctl init", refused.Message, StringComparison.Ordinal);
        var (status, health, _) = await app.GetAsync("/raft/health/ready");
        Assert.Equal(503, status);
        Assert.Contains(Path.Combine(_directory.Path, "first", "n1"), (string?)health["reason"], StringComparison.Ordinal);

        Assert.Equal(["first"], await runtime.InitializeAsync(Forced));
        await runtime.GetDictionary<string, string>("first").SetAsync("key", "value");
        Assert.Empty(await runtime.InitializeAsync());
    }

    [Fact]
    public async Task Backup_of_a_waiting_cluster_fails_at_once()
    {
        await using var app = await StartAsync("Production", ["first"]);
        Assert.True(await WaitsAsync(RuntimeOf(app), "first"));

        var failure = await Assert.ThrowsAsync<Raft.Backups.BackupException>(
            () => RuntimeOf(app).Backups.WriteAsync(Stream.Null));

        Assert.Contains("nothing to back up", failure.Message, StringComparison.Ordinal);
        Assert.True(Assert.IsType<RaftRequestException>(failure.InnerException).IsPermanent);
    }

    [Theory]
    [InlineData("Development", "AutoInit=false")]
    [InlineData("Production", "AutoInit=true")]
    public async Task Trial_and_disposable_cluster_serve_at_once(string environment, string setting)
    {
        await using var app = await StartAsync(environment, ["first"], setting);

        Assert.False(await WaitsAsync(RuntimeOf(app), "first"));
    }

    [Fact]
    public async Task Waiting_group_is_ready_only_for_a_first_rollout()
    {
        await using var app = await StartAsync("Production", ["first"], "ReadyBeforeBootstrap=true");

        Assert.True(await WaitsAsync(RuntimeOf(app), "first"));
        Assert.Equal(200, (await app.GetAsync("/raft/health/ready")).Status);
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Shared_settings_do_not_block_a_first_rollout_and_load_once_the_group_serves(int servers)
    {
        var addresses = HostGroup.FreePorts(servers).Select(static (port, number) => $"n{number}@127.0.0.1:{port}").ToArray();
        var apps = new List<WebApplication>();
        try
        {
            // Like a rolling deploy, this starts a process only once the previous one is ready.
            for (var number = 0; number < servers; number++)
            {
                var builder = TestApplication.CreateBuilder(
                    "Production", "AutoInit=false", "ReadyBeforeBootstrap=true", $"ServerId=n{number}",
                    $"Servers={string.Join(',', addresses)}", $"Storage:Directory={_directory.Path}");
                builder.Services.AddRaft(raft => raft.AddSharedSettings(builder.Configuration));
                apps.Add(builder.Build());
                apps[^1].MapRaft();
                using var timeout = new CancellationTokenSource(TimeSpan.FromSeconds(45));
                await apps[^1].StartAsync(timeout.Token);
                await Poll.UntilAsync(async () => (await apps[^1].GetAsync("/raft/health/ready")).Status == 200);
            }

            Assert.True(await WaitsAsync(RuntimeOf(apps[0]), "collections"));
            await RuntimeOf(apps[0]).InitializeAsync(Forced);
            await RuntimeOf(apps[0]).GetDictionary<string, string>("settings").SetAsync("Shop:Discount", "20");

            await Poll.UntilAsync(() => apps.TrueForAll(static app => app.Configuration["Shop:Discount"] == "20"));
        }
        finally
        {
            await Task.WhenAll(apps.Select(static app => app.DisposeAsync().AsTask()));
        }
    }

    [Fact]
    public async Task New_application_with_shared_settings_serves_only_Raft_until_init_and_then_starts()
    {
        var builder = CreateBuilder("Production");
        var service = new RecordingService(builder.Configuration);
        builder.Services.AddSingleton<IHostedService>(service).AddRaft(raft => raft.AddSharedSettings(builder.Configuration));
        await using var app = builder.Build();
        app.MapRaft(operate: "all");
        app.MapGet("/orders", static () => "{}");

        var starting = app.StartAsync();
        await Poll.UntilAsync(() => app.Urls.ToArray() is [var bound] && !bound.EndsWith(":0", StringComparison.Ordinal));

        var url = app.Urls.Single();
        Assert.Equal(200, (await app.GetAsync("/raft/health/live")).Status);
        foreach (var path in new[] { "/raft/health/ready", "/orders" })
        {
            var (status, body, _) = await app.GetAsync(path);
            Assert.Equal(503, status);
            Assert.Contains("shared settings waits for", body.ToJsonString(), StringComparison.Ordinal);
        }

        Assert.False(service.Started.IsCompleted);
        using var http = new HttpClient();
        (await http.PostAsync($"{url}/raft/init?force", null)).EnsureSuccessStatusCode();
        await starting.WaitAsync(TimeSpan.FromMinutes(1));
        Assert.True(service.Started.IsCompleted);
        Assert.Equal(200, (await app.GetAsync("/orders")).Status);
        await app.StopAsync();
        await Assert.ThrowsAsync<HttpRequestException>(() => http.GetAsync($"{url}/orders"));
    }

    [Theory]
    [InlineData("Shop:Discount", true)]
    [InlineData("shop", true)]
    [InlineData("Shop:Disc", false)]
    public async Task Restored_application_stays_unready_if_its_middleware_has_missed_a_shared_setting(string read, bool isHeld)
    {
        using var backup = new MemoryStream();
        await using (var lost = Build("AutoInit=true", $"Storage:Directory={_directory["lost"]}"))
        {
            await lost.StartAsync();
            await RuntimeOf(lost).GetDictionary<string, string>("settings").SetAsync("Shop:Discount", "20");
            await RuntimeOf(lost).Backups.WriteAsync(backup);
        }

        await using var app = Build($"Storage:Directory={_directory["new"]}");
        using var stopping = new CancellationTokenSource();
        var starting = app.StartAsync(stopping.Token);
        await Poll.UntilAsync(() => app.Urls.ToArray() is [var bound] && !bound.EndsWith(":0", StringComparison.Ordinal));

        backup.Position = 0;
        await RuntimeOf(app).Backups.RestoreAsync(backup);

        await Poll.UntilAsync(async () => starting.IsCompleted || (await app.GetAsync("/raft/health/ready")).Body.ToJsonString()
            .Contains("has missed a shared setting", StringComparison.Ordinal));
        Assert.Equal(isHeld ? 503 : 200, (await app.GetAsync("/orders")).Status);
        await stopping.CancelAsync();
        Assert.Equal(isHeld, await Record.ExceptionAsync(() => starting) is OperationCanceledException);

        WebApplication Build(params string[] settings)
        {
            var builder = CreateBuilder("Production", settings);
            builder.Services.AddRaft(raft => raft.AddSharedSettings(builder.Configuration));
            var built = builder.Build();
            built.Use(next =>
            {
                _ = built.Configuration.GetSection(read).Exists();
                return next;
            });
            built.MapRaft(operate: "all");
            built.MapGet("/orders", static () => "{}");
            return built;
        }
    }

    [Fact]
    public async Task Server_with_a_replaced_disk_waits_for_its_shared_settings_although_the_rollouts_setting_is_on()
    {
        var addresses = HostGroup.FreePorts(3).Select(static (port, number) => $"n{number}@127.0.0.1:{port}").ToArray();
        var servers = await Task.WhenAll(Enumerable.Range(0, 3).Select(StartServerAsync));
        try
        {
            await RuntimeOf(servers[0].App).GetDictionary<string, string>("settings").SetAsync("Shop:Discount", "20");
            await Poll.UntilAsync(() => Array.TrueForAll(servers, static one => one.App.Configuration["Shop:Discount"] == "20"));
            await servers[2].App.StopAsync();
            await servers[2].App.DisposeAsync();
            Directory.Delete(_directory["n2"], recursive: true);

            servers[2] = await StartServerAsync(2);

            Assert.Equal("20", await servers[2].Service.Started);
        }
        finally
        {
            await Task.WhenAll(servers.Select(static server => server.App.DisposeAsync().AsTask()));
        }

        async Task<(WebApplication App, RecordingService Service)> StartServerAsync(int number)
        {
            var builder = TestApplication.CreateBuilder(
                "Production", "ReadyBeforeBootstrap=true", $"ServerId=n{number}", $"Servers={string.Join(',', addresses)}",
                $"Storage:Directory={_directory[$"n{number}"]}");
            var service = new RecordingService(builder.Configuration);
            builder.Services.AddSingleton<IHostedService>(service).AddRaft(raft => raft.AddSharedSettings(builder.Configuration));
            var app = builder.Build();
            await app.StartAsync();
            return (app, service);
        }
    }

    [Fact]
    public async Task Group_that_has_only_waited_is_not_missing_after_a_restart()
    {
        await RunAsync(["first", "second"], static runtime => WaitsAsync(runtime, "second"));

        await using var app = await StartAsync("Production", ["first", "second"], "ReadyBeforeBootstrap=true");

        Assert.True(await WaitsAsync(RuntimeOf(app), "second"));
        await Poll.UntilAsync(async () => (await app.GetAsync("/raft/groups/second/health/ready")).Status == 200);
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Group_whose_folder_is_missing_is_not_ready_although_the_rollouts_setting_is_on(bool isRestarted)
    {
        await RunAsync(["first", "second"], static runtime => runtime.InitializeAsync(Forced));
        Directory.Delete(_directory["second"], recursive: true);
        if (isRestarted)
        {
            await RunAsync(["first", "second"], static runtime => WaitsAsync(runtime, "second"));
        }

        await using var app = await StartAsync("Production", ["first", "second"], "ReadyBeforeBootstrap=true");

        Assert.True(await WaitsAsync(RuntimeOf(app), "second"));
        Assert.False(await WaitsAsync(RuntimeOf(app), "first"));
        Assert.Equal(503, (await app.GetAsync("/raft/groups/second/health/ready")).Status);

        // An archive must not hide that the folder may only need mounting.
        var status = await RuntimeOf(app).GetClient("second").RequestAsync<RaftStatus>(new GetStatus());
        var archived = status with { Archive = new ArchiveStatus { HasPredecessor = true, Problem = "restore the archive" } };
        Assert.Matches("its data is missing.*restore the archive", HealthRules.ExplainWait(archived));
    }

    [Fact]
    public async Task Added_group_needs_no_init_only_beside_a_group_that_serves_from_the_same_directory()
    {
        await using (var app = await StartAsync("Production", ["first", "waiting"]))
        {
            Assert.True(await RuntimeOf(app).GetClient("first").InitializeAsync(Forced));
            Assert.True(await WaitsAsync(RuntimeOf(app), "waiting"));
            await app.StopAsync();
        }

        await using var next = await StartAsync(
            "Production", ["first", "waiting", "added", "apart"],
            $"Groups:apart:Storage:Directory={Path.Combine(_directory.Path, "elsewhere")}");

        Assert.False(await WaitsAsync(RuntimeOf(next), "first"));
        Assert.False(await WaitsAsync(RuntimeOf(next), "added"));
        Assert.True(await WaitsAsync(RuntimeOf(next), "waiting"));
        Assert.True(await WaitsAsync(RuntimeOf(next), "apart"));
    }

    [Fact]
    public async Task Renamed_group_is_refused_until_the_data_under_its_old_name_is_moved_away()
    {
        await using (var app = await StartAsync("Production", ["kept", "stock"]))
        {
            await RuntimeOf(app).InitializeAsync(Forced);
            await app.StopAsync();
        }

        var refused = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartAsync("Production", ["kept", "shelves"]));
        Assert.Contains("'shelves'", refused.Message, StringComparison.Ordinal);
        Assert.Contains(_directory["stock", "n1"], refused.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_directory["shelves"]));

        // A release that only removes a group starts.
        await using (var app = await StartAsync("Production", ["kept"]))
        {
            await app.StopAsync();
        }

        Directory.Move(_directory["stock", "n1"], _directory["stock", "retired"]);
        await using var next = await StartAsync("Production", ["kept", "shelves"]);
        Assert.False(await WaitsAsync(RuntimeOf(next), "shelves"));
    }

    [Fact]
    public async Task Backup_folder_without_its_parent_is_neither_taken_for_empty_nor_created()
    {
        await using var app = await StartAsync("Production", ["first"], $"Backup:Url={_directory["unmounted", "backups"]}");
        var client = RuntimeOf(app).GetClient("first");
        Assert.True(await WaitsAsync(RuntimeOf(app), "first"));
        var reason = $"{_directory["unmounted"]} does not exist";
        await Poll.UntilAsync(async () => $"{(await app.GetAsync("/raft/health/ready")).Body["reason"]}".Contains(
            reason, StringComparison.Ordinal));

        var refused = await Assert.ThrowsAsync<RaftRequestException>(
            () => new RaftClient(client.Actor, TimeSpan.FromSeconds(2)).InitializeAsync(Forced));

        Assert.Contains(reason, refused.Message, StringComparison.Ordinal);
        Assert.False(Directory.Exists(_directory["unmounted"]));
    }

    [Theory]
    [InlineData("Development", "AutoInit=false")]
    [InlineData("Production", "AutoInit=true")]
    public async Task Trial_and_disposable_cluster_create_the_parents_of_their_backup_folder(string environment, string setting)
    {
        var folder = _directory["new", "backups"];
        await using var app = await StartAsync(environment, ["first"], setting, $"Backup:Url={folder}");

        await Poll.UntilAsync(() => Directory.Exists(folder));
    }

    [Theory]
    [InlineData(null, false, false, false, null)]
    [InlineData("memory", false, false, true, typeof(ConfigurationRefused))]
    [InlineData("memory", false, true, false, null)]
    [InlineData(null, true, true, false, typeof(ConfigurationRefused))]
    [InlineData(null, true, false, true, null)]
    [InlineData(null, null, true, false, typeof(Unavailable))]
    [InlineData(null, null, false, true, null)]
    public void Each_option_of_init_skips_only_its_own_check(
        string? ephemeralKind, bool? hasPredecessor, bool force, bool ignoreArchive, Type? expected)
    {
        var status = new RaftStatus
        {
            NewGroup = new(NeedsInit: true, "/data", ephemeralKind),
            Archive = new() { HasPredecessor = hasPredecessor },
        };

        var obstacle = GroupInit.FindObstacle(
            [(new ServerId("n1"), status)], new() { Force = force, IgnoreArchive = ignoreArchive });

        Assert.Equal(expected, obstacle?.GetType());
    }

    [Theory]
    [InlineData("n2", false, true)]
    [InlineData("n2", true, false)]
    [InlineData("former", false, false)]
    public void Init_refuses_voters_that_share_a_database(string sharer, bool force, bool isRefused)
    {
        var alone = new RaftStatus { NewGroup = new(NeedsInit: true, Directory: null, EphemeralKind: null) };
        var sharing = alone with { NewGroup = alone.NewGroup with { Sharers = [sharer] } };

        var obstacle = GroupInit.FindObstacle([(new("n1"), sharing), (new("n2"), alone)], new() { Force = force });

        Assert.Equal(isRefused, obstacle?.Message.Contains("n1 and n2 keep their", StringComparison.Ordinal) == true);
    }

    [Fact]
    public void Init_waits_for_a_voter_that_has_not_reported_its_directory() =>
        Assert.IsType<Unavailable>(GroupInit.FindObstacle([(new ServerId("n1"), null)], new()));

    [Theory]
    [InlineData("first")]
    [InlineData("added")]
    public async Task Group_whose_folder_is_missing_waits_although_another_group_has_data(string lost)
    {
        await RunAsync(["first"], static runtime => runtime.InitializeAsync(Forced));
        await RunAsync(["first", "added"], WriteToAddedAsync);
        Directory.Delete(_directory[lost], recursive: true);

        await using var app = await StartAsync("Production", ["first", "added"]);

        Assert.True(await WaitsAsync(RuntimeOf(app), lost));
        var reason = (string?)(await app.GetAsync("/raft/health/ready")).Item2["reason"];
        Assert.Contains("n1 has run it before, so its data is missing", reason, StringComparison.Ordinal);
        Assert.Equal([lost], await RuntimeOf(app).InitializeAsync(Forced));
    }

    [Fact]
    public async Task Dropped_group_holds_up_no_other_and_is_remembered_by_groups_that_are_added_later()
    {
        await RunAsync(["first", "dropped"], static runtime => runtime.InitializeAsync(Forced));
        Directory.Delete(_directory["dropped"], recursive: true);
        await RunAsync(["first", "added"], WriteToAddedAsync);
        Directory.Delete(_directory["first"], recursive: true);

        await using var app = await StartAsync("Production", ["added", "dropped"]);

        Assert.False(await WaitsAsync(RuntimeOf(app), "added"));
        Assert.True(await WaitsAsync(RuntimeOf(app), "dropped"));
    }

    [LinuxTheory("It has the paths of Linux")]
    [InlineData("/data", true)]
    [InlineData("/data/kv/", true)]
    [InlineData("/my data/kv", true)]
    [InlineData("/data/claimed/kv", false)]
    [InlineData("/database", false)]
    public void Directory_in_an_emptyDir_is_recognized(string directory, bool expected)
    {
        const string Volumes = "/var/lib/kubelet/pods/7c1e/volumes";
        string[] mounts =
        [
            "900 800 0:60 / / rw - overlay overlay rw",
            $"901 900 8:1 {Volumes}/kubernetes.io~empty-dir/data /data rw - ext4 /dev/sda1 rw",
            $@"902 900 8:1 {Volumes}/kubernetes.io~empty-dir/more /my\040data rw - ext4 /dev/sda1 rw",
            "903 901 8:16 / /data/claimed rw - ext4 /dev/sdb rw",
        ];

        Assert.Equal(expected, Disks.FindEphemeralKind(directory, "ext4", mounts) == "an emptyDir, which ends with its pod");
    }

    [LinuxTheory("It has the paths of Linux")]
    [InlineData("ext4", null)]
    [InlineData("tmpfs", "memory")]
    public void Volume_at_a_path_with_a_space_is_not_taken_for_the_containers_layer(string type, string? expected)
    {
        string[] mounts = ["900 800 0:60 / / rw - overlay overlay rw", $@"901 900 8:1 / /my\040data rw shared:1 - {type} x rw"];

        Assert.Equal(expected, Disks.FindEphemeralKind("/my data/kv", "overlay", mounts));
    }

    [RootFact]
    public void Directory_in_memory_is_recognized() => Assert.Equal("memory", Disks.FindEphemeralKind("/dev/shm"));

    private static RaftRuntime RuntimeOf(WebApplication app) => app.Services.GetRequiredService<RaftRuntime>();

    // Without an identity, the request only waits for a leader.
    private static async Task<bool> WaitsAsync(RaftRuntime runtime, string group) =>
        (await runtime.GetClient(group).RequestAsync<ConfigurationInfo>(new ChangePhase(default), TimeSpan.FromMinutes(1)))
            .Configuration.IsWaiting;

    private static Task WriteToAddedAsync(RaftRuntime runtime) =>
        runtime.GetDictionary<string, string>("added").SetAsync("key", "value");

    private async Task RunAsync(string[] groups, Func<RaftRuntime, Task> use)
    {
        await using var app = await StartAsync("Production", groups);
        await use(RuntimeOf(app));
        await app.StopAsync();
    }

    private async Task<WebApplication> StartAsync(string environment, string[] groups, params string[] settings)
    {
        var builder = CreateBuilder(environment, settings);
        builder.Services.AddRaft(raft => Array.ForEach(groups, group => raft.AddDictionary<string, string>(group, group)));
        var app = builder.Build();
        app.MapRaft(operate: "all");
        await app.StartAsync();
        return app;
    }

    private WebApplicationBuilder CreateBuilder(string environment, params string[] settings)
    {
        var builder = TestApplication.CreateBuilderWithoutInit(
            environment,
            ["ServerId=n1", "Servers=n1@127.0.0.1:0", $"Storage:Directory={_directory.Path}", .. settings]);
        builder.Services.AddAuthorizationBuilder().AddPolicy("all", static policy => policy.RequireAssertion(static _ => true));
        return builder;
    }

    /// <summary>Records the shared setting with which it was started.</summary>
    private sealed class RecordingService(IConfiguration configuration) : IHostedService
    {
        private readonly TaskCompletionSource<string?> _started = new();

        public Task<string?> Started => _started.Task;

        public Task StartAsync(CancellationToken cancellationToken)
        {
            _started.SetResult(configuration["Shop:Discount"]);
            return Task.CompletedTask;
        }

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
