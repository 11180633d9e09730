using System.Diagnostics;
using Akka.Hosting;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Collections;
using Raft.Hosting;
using Raft.Locks;
using Raft.Partitions;
using Raft.Settings;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Partitions;

/// <summary>Tests partitioned groups in real in-process hosts, with sockets and files.</summary>
public sealed class PartitionHostingTests : IAsyncLifetime, IDisposable
{
    private static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(120);
    private static readonly string[] Keys = [.. Enumerable.Range(0, 20).Select(static number => $"key-{number}")];

    private readonly TemporaryDirectory _directory = new();
    private readonly int[] _ports = HostGroup.FreePorts(4);
    private readonly List<IHost> _hosts = [];

    private PartitionClient Client => _hosts[0].Services.GetRequiredService<PartitionClient>();

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task State_survives_a_split_replica_moves_and_a_restart_of_all_servers()
    {
        using var authority = new Certificates("authority");
        await StartFourAsync(authority);
        await CountAsync(1);
        var first = (await Client.GetMapAsync()).Partitions[0];
        var (leaving, files) = (first.Replicas[0], _directory[$"data/counts.p{first.Id}/{first.Replicas[0]}"]);

        await Client.SetUseAsync(leaving, ServerUse.None);
        await AwaitAsync(_ => !Directory.Exists(files));
        await Client.SetUseAsync(leaving, ServerUse.Full);
        await Client.SetUseAsync(first.Replicas[1], ServerUse.None);
        await Client.SplitAsync(first.Id);
        await CountAsync(2);
        await AwaitAsync(
            map => map is { Reshaping: null, Move: null } && !map.Find(first.Id)!.Replicas.Contains(first.Replicas[1]));
        await DisposeAsync();
        await StartFourAsync(authority);

        await CountAsync(3);
        Assert.Equal(512, (await Client.GetMapAsync()).SlotsOf(first.Id).Length);
        Assert.Equal(3, (await Client.For(Keys[0]).ReadAsync(new Count(Keys[0]), timeout: WaitTimeout)).Result);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Partitioned_group_works_in_the_applications_own_actor_system()
    {
        var hocon = $$"""
            akka { loglevel = OFF, stdout-loglevel = OFF }
            raft {
              server-id = n0, servers = [{ id = n0, address = "akka.tcp://raft@127.0.0.1:{{_ports[0]}}" }]
              types = ["{{typeof(Count).AssemblyQualifiedName}}"]
              storage.directory = {{HoconText.Quote(_directory["data"])}}, partitions.interval = 200ms
            }
            """;
        await StartAllAsync(1, services => services
            .AddAkka("raft", akka => akka.AddHocon(hocon, HoconAddMode.Prepend))
            .AddRaft(static raft => raft
                .UseApplicationActorSystem("raft").AddPartitionedGroup("counts", 4, static () => new Counters())));

        await CountAsync(1);
        var refusal = await Assert.ThrowsAsync<RaftRequestException>(() => Client.MergeAsync(1, 99));
        Assert.Equal(RaftOutcome.NotDone, refusal.Outcome);
        Assert.Throws<InvalidOperationException>(() => _hosts[0].Services.GetKeyedService<RaftClient>("counts"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Actor_of_a_key_accepts_a_bare_command_and_returns_a_context()
    {
        await StartAllAsync(1, AddPartitions);
        await CountAsync(1);
        var actor = Client.For(Keys[0]).Actor;
        var command = new Apply(new Count(Keys[0]));

        Assert.Equal(2, (await actor.Ask<Applied>(command, WaitTimeout)).Result);
        var applied = await actor.Ask<ClientResponse>(new ClientRequest(command) { Context = this }, WaitTimeout);
        var refused = await actor.Ask<ClientResponse>(new ClientRequest(new GetStatus()) { Context = "status" }, WaitTimeout);

        Assert.Equal((3, this), (Assert.IsType<Applied>(applied.Response).Result, applied.Context));
        Assert.True(refused is { Response: InvalidRequest, Context: "status" }, $"{refused}");
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Partitioned_group_refuses_to_start_on_the_data_of_an_ordinary_group()
    {
        await StartAllAsync(1, AddGroup);
        await _hosts[0].Services.GetRequiredService<RaftClient>().ApplyAsync(new Count("a"), WaitTimeout);
        await DisposeAsync();

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartAllAsync(1, AddPartitions));

        Assert.Contains("an unpartitioned group", refusal.Message);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Ordinary_group_refuses_to_start_on_the_data_of_a_partition_map()
    {
        await StartAllAsync(1, AddPartitions);
        await CountAsync(1);
        await DisposeAsync();

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartAllAsync(1, AddGroup));

        Assert.Contains("'counts' is the map of a partitioned state", refusal.Message);
    }

    [Fact]
    public async Task Splittable_partitions_refuse_to_start_on_the_map_of_fixed_partitions()
    {
        Directory.CreateDirectory(_directory["data/counts/n0"]);
        await File.WriteAllBytesAsync(_directory["data/counts/n0/map-of-fixed-partitions"], []);

        var refusal = await Assert.ThrowsAsync<RaftConfigurationException>(() => StartAllAsync(1, AddPartitions));

        Assert.Contains("'counts' is the map of fixed partitions", refusal.Message);
    }

    /// <summary>
    /// If they formed one group, the servers that run the partition map would acknowledge the ordinary group's commands, but
    /// omit them from their snapshots.
    /// </summary>
    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(0)]
    [InlineData(1)]
    public async Task Ordinary_group_and_partition_map_with_the_same_name_never_bootstrap_together(int ordinary)
    {
        using var log = new AwaitedLog("Rename one of the groups", WaitTimeout);
        await StartAllAsync(2, services =>
            (_hosts.Count == ordinary ? AddGroup : (Action<IServiceCollection>)AddPartitions)(
                services.AddSingleton<ILoggerProvider>(log)));

        var client = _hosts[ordinary].Services.GetRequiredService<RaftClient>();
        using var cancellation = new CancellationTokenSource();
        var (applied, refused) = (client.ApplyAsync(new Count("a"), WaitTimeout, cancellation.Token), log.NextAsync());

        Assert.Same(refused, await Task.WhenAny(applied, refused));
        Assert.Contains("rejected RequestBootstrapVote", await refused);
        await cancellation.CancelAsync();
    }

    [Fact]
    public async Task Map_group_rejects_application_commands()
    {
        await StartAllAsync(1, AddPartitions);
        var runtime = _hosts[0].Services.GetRequiredService<RaftRuntime>();
        var client = RaftClient.Start(runtime.ActorSystem, runtime.ClientSettingsOf("counts"), "stray");

        foreach (var command in new object[] { new Count("a"), "a"u8.ToArray() })
        {
            var refusal = await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(command, WaitTimeout));
            Assert.Contains("PartitionClient", Assert.IsType<InvalidRequest>(refusal.Failure).Reason);
        }
    }

    [Fact]
    public async Task Resolving_a_single_group_client_for_a_partitioned_group_fails()
    {
        await StartAllAsync(1, AddPartitions);

        var refusal = Assert.Throws<InvalidOperationException>(_hosts[0].Services.GetService<IRaftGroup>);

        Assert.Contains("inject PartitionClient", refusal.Message);
        Assert.Throws<InvalidOperationException>(() => _hosts[0].Services.GetKeyedService<RaftClient>("counts"));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Server_with_replicas_of_a_lost_map_does_not_bootstrap_empty_partitions()
    {
        using var log = new AwaitedLog("restore the map that it belongs to", WaitTimeout);
        await StartAllAsync(1, AddPartitions);
        await CountAsync(1);
        await DisposeAsync();
        Directory.Move(_directory["data/counts"], _directory["lost"]);

        await StartAllAsync(1, services => AddPartitions(services.AddSingleton<ILoggerProvider>(log)));
        await log.NextAsync();
        await AwaitAsync(static map => !map.Partitions.IsEmpty);

        var waiting = await Client.GetMapAsync();
        Assert.Null(waiting.Servers[0].Zone);
        Assert.Empty(waiting.Partitions[0].Replicas);
        await DisposeAsync();
        Directory.Delete(_directory["data/counts"], recursive: true);
        Directory.Move(_directory["lost"], _directory["data/counts"]);
        await StartAllAsync(1, AddPartitions);
        await CountAsync(2);
    }

    [Fact]
    [Trait("Category", SlowTest.Category)]
    public async Task Partition_recovered_from_a_stale_replica_follows_the_map_and_regains_its_replicas()
    {
        await StartAllAsync(3, AddPartitions);
        await CountAsync(1);
        await Client.VerifyReplicasAsync(1);
        await DisposeAsync();
        Directory.Move(_directory["data/counts.p1/n2"], _directory["stale"]);
        await StartAllAsync(3, AddPartitions);
        await Repairs.RetryAsync(() => Client.SplitAsync(1));
        await AwaitAsync(static map => map is { Reshaping: null, Move: null });
        await CountAsync(2);
        Assert.Contains("is not lost", (await Assert.ThrowsAsync<RaftRequestException>(() => Client.RecoverAsync(1))).Message);
        await DisposeAsync();
        Directory.Delete(_directory["data/counts.p1"], recursive: true);
        Directory.CreateDirectory(_directory["data/counts.p1"]);
        Directory.Move(_directory["stale"], _directory["data/counts.p1/n2"]);
        await StartAllAsync(3, AddPartitions);

        var recovering = await Repairs.RetryAsync(() => Client.RecoverAsync(1));
        await Repairs.AwaitReplicasAsync(Client, 1, 3);

        // The health checks read these metrics, so they must be those of the replica that the recovery has restarted.
        var survivor = RaftExtension.Get(_hosts[2].Services.GetRequiredService<RaftRuntime>().ActorSystem);
        await Poll.UntilAsync(() => Assert.Single(survivor.MetricsOf("counts.p1")).LastApplied > 0);

        // Partition 1 has lost the second round. It must have given up the slots of the split, or the rebuild would see them.
        Assert.Equal(["n2"], recovering.Find(1)!.Wanted.ToArray());
        await DisposeAsync();
        Directory.Delete(_directory["data/counts"], recursive: true);
        await StartAllAsync(3, AddPartitions);
        var rebuilt = await Repairs.RetryAsync(() => Client.RebuildMapAsync());
        Assert.Equal(recovering.Owners.ToArray(), rebuilt.Owners.ToArray());
        Assert.Equal(recovering.Identity, rebuilt.Identity);

        await Client.MergeAsync(1, 2);
        await AwaitAsync(static map => map.Owners.All(static owner => owner == 2));
        foreach (var key in Keys)
        {
            var read = await Client.For(key).ReadAsync(new Count(key), timeout: WaitTimeout);
            Assert.Equal(recovering.Owners[Slots.Of(key)] == 1 ? 1 : 2, read.Result);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Fencing_tokens_keep_increasing_across_a_reset()
    {
        await StartAllAsync(1, AddLocks);
        await AwaitAsync(static map => map.Find(1) is { IsBootstrapped: true });
        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Client.For("lane-16").ApplyAsync(new byte[1], WaitTimeout)));
        var before = await AcquireTokenAsync();
        await DisposeAsync();
        Directory.Delete(_directory["data/locks.p1"], recursive: true);
        await StartAllAsync(1, AddLocks);

        await Repairs.RetryAsync(() => Client.ResetAsync(1));
        await AwaitAsync(static map => map.Find(2) is { IsBootstrapped: true });

        Assert.True(await AcquireTokenAsync() > before);

        static void AddLocks(IServiceCollection services) =>
            services.AddRaft(static raft => raft.AddLocks(partitions: 1));

        async Task<long> AcquireTokenAsync()
        {
            await using var held = await _hosts[0].Services.GetRequiredService<CoordinationClient>()
                .AcquireAsync("invoices", WaitTimeout);
            return held!.Token;
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Dictionary_keeps_versions_transactions_and_watchers_across_a_slot_move()
    {
        await StartAllAsync(1, static services =>
            services.AddRaft(static raft => raft.AddDictionary<string, int>("prices", partitions: 2)));
        await AwaitAsync(static map => !map.Owners.IsEmpty && map.Partitions.All(static partition => partition.IsBootstrapped));
        using var deadline = new CancellationTokenSource(WaitTimeout);
        var prices = _hosts[0].Services.GetRequiredService<IReplicatedDictionary<string, int>>();
        await using var watcher = prices.WatchAsync(deadline.Token).GetAsyncEnumerator();

        // Advance the log indexes of the dictionary's key slot far beyond those of the partition that the slot will move to.
        var before = (await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => prices.SetAsync("tea", 1)))).Max();
        Assert.Equal(("tea", 1), await NextAsync(watcher));
        await MoveAllAwayFromAsync("prices");
        Assert.Equal(before, (await prices.GetAllAsync()).Version);
        await using var caughtUp = prices.WatchAfterAsync(before, deadline.Token).GetAsyncEnumerator();
        await using var beyond = prices.WatchAfterAsync(before + 1000, deadline.Token).GetAsyncEnumerator();
        Assert.IsType<ChangesCompacted>((await Assert.ThrowsAsync<RaftRequestException>(() => NextAsync(beyond))).Failure);
        Assert.True(await prices.TryCommitAsync(change => change.Set("tea", 2, ifVersion: before).Set("cake", 3)));

        Assert.Equal([("cake", 3), ("tea", 2)], new[] { await NextAsync(watcher), await NextAsync(watcher) }.Order());
        Assert.Equal(("tea", 2), await NextAsync(caughtUp));
        var all = await prices.GetAllAsync();
        Assert.True(all.Version > before);
        await using var later = prices.WatchAfterAsync(all.Version, deadline.Token).GetAsyncEnumerator();
        var waiting = NextAsync(later);
        await prices.SetAsync("milk", 4);
        Assert.Equal(("milk", 4), await waiting);
        Assert.Equal(("milk", 4), await NextAsync(watcher));

        static async Task<(string, int)> NextAsync(IAsyncEnumerator<DictionaryChange<string, int>> changes)
        {
            Assert.True(await changes.MoveNextAsync());
            return (changes.Current.Key, changes.Current.Value);
        }
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Slot_watch_request_waits_for_a_change_instead_of_returning_immediately()
    {
        await StartAllAsync(1, static services =>
            services.AddRaft(static raft => raft.AddDictionary<string, int>("prices", partitions: 1)));
        var slot = Client.For("prices");
        var now = await slot.RequestAsync<ChangesRead>(new ReadChanges(0, default), WaitTimeout);
        var shortWait = new ReadChanges(now.Next, default) { Wait = TimeSpan.FromMilliseconds(500) };

        var clock = Stopwatch.StartNew();
        Assert.Empty((await slot.RequestAsync<ChangesRead>(shortWait, WaitTimeout)).Changes);

        Assert.True(clock.Elapsed > shortWait.Wait / 2, $"the response arrived after {clock.Elapsed}");
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Lock_keeps_its_holder_and_fencing_tokens_keep_increasing_across_a_slot_move()
    {
        var settings = new CoordinationSettings { TimeToLive = TimeSpan.FromMinutes(5) };
        await StartAllAsync(1, services => services.AddRaft(raft => raft.AddLocks(settings: settings, partitions: 2)));
        var holder = _hosts[0].Services.GetRequiredService<CoordinationClient>();
        await using var contender = new CoordinationClient(Client.For, settings);
        await Task.WhenAll(Enumerable.Range(0, 100).Select(_ => Client.For("lane-16").ApplyAsync(new byte[1], WaitTimeout)));
        var held = await holder.AcquireAsync("invoices", WaitTimeout);

        // All software versions must map the lock name "invoices" to the key slot of "lane-16".
        await using var slotClient = new CoordinationClient(Client.For("lane-16"), settings);
        Assert.Equal(held!.Token, Assert.Single((await slotClient.InspectAsync("invoices")).Holders).Token);
        await MoveAllAwayFromAsync("lane-16");

        Assert.Null(await contender.AcquireAsync("invoices"));
        Assert.NotNull(await contender.AcquireAsync("orders"));
        await held.DisposeAsync();
        Assert.True((await contender.AcquireAsync("invoices"))!.Token > held.Token);
    }

    public Task InitializeAsync() => Task.CompletedTask;

    public async Task DisposeAsync()
    {
        await Task.WhenAll(_hosts.Select(static host => host.StopAsync()));
        _hosts.ForEach(static host => host.Dispose());
        _hosts.Clear();
    }

    public void Dispose() => _directory.Dispose();

    private static void AddGroup(IServiceCollection services) =>
        services.AddRaft(static raft => raft.AddGroup("counts", static () => new Counters(), typeof(Count)));

    private static void AddPartitions(IServiceCollection services) =>
        services.AddRaft(static raft => raft.AddPartitionedGroup("counts", 1, static () => new Counters(), typeof(Count)));

    // The injected client waits only ten seconds for the map by default, and elections on a busy machine can take longer.
    private async Task StartFourAsync(Certificates authority)
    {
        authority.WriteAuthority(_directory["authority.pem"]);
        await StartAllAsync(
            4,
            static services => AddPartitions(
                services.AddRaft(static raft => raft.ConfigureClients(static client => client with { Timeout = WaitTimeout }))),
            authority);
    }

    private async Task StartAllAsync(int servers, Action<IServiceCollection> add, Certificates? authority = null)
    {
        for (var server = 0; server < servers; server++)
        {
            var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
            builder.Configuration.AddInMemoryCollection(new Dictionary<string, string?>
            {
                ["Raft:ServerId"] = $"n{server}",
                ["Raft:Servers"] = string.Join(',', _ports.Take(servers).Select(static (port, id) => $"n{id}@127.0.0.1:{port}")),
                ["Raft:Storage:Directory"] = _directory["data"],
                ["Raft:Partitions:Interval"] = "300ms",
                ["Raft:Partitions:SlotsPerMove"] = "128",
                ["Raft:Snapshots:ThresholdBytes"] = "4KiB",
                ["Raft:Snapshots:TrailingEntries"] = "2",
            });
            if (authority is not null)
            {
                builder.Configuration["Raft:Tls:Authority"] = _directory["authority.pem"];
                builder.Configuration["Raft:Tls:Password"] = Certificates.Password;
                builder.Configuration["Raft:Tls:Certificate"] =
                    authority.WriteServer(_directory[$"n{server}.pfx"], CertificateFault.None, $"raft://counts/server/n{server}");
            }

            add(builder.Services);
            _hosts.Add(builder.Build());
            await _hosts[^1].StartAsync();
        }
    }

    /// <summary>Merges the partition that owns a key into the other partition.</summary>
    private async Task MoveAllAwayFromAsync(string key)
    {
        await AwaitAsync(static map => map.Partitions.All(static partition => partition.IsBootstrapped));
        var map = await Client.GetMapAsync();
        var from = map.Owners[Slots.Of(key)];
        await Client.MergeAsync(from, map.Partitions.Single(partition => partition.Id != from).Id);
        await AwaitAsync(merged => merged is { Reshaping: null, Move: null } && merged.Owners[Slots.Of(key)] != from);
    }

    private Task CountAsync(int expected) => Task.WhenAll(Keys.Select(
        async key => Assert.Equal(expected, (await Client.For(key).ApplyAsync(new Count(key), WaitTimeout)).Result)));

    private Task<PartitionMap> AwaitAsync(Func<PartitionMap, bool> condition) =>
        Poll.ReadUntilAsync(() => Client.GetMapAsync(), condition);

    public sealed record Count(string Key);

    private sealed class Counters : IStateMachine
    {
        private Dictionary<string, int> _counts = [];

        public object? Apply(in Command command) =>
            command.Value is Count count ? _counts[count.Key] = _counts.GetValueOrDefault(count.Key) + 1 : null;

        public object? Query(object query) => _counts.GetValueOrDefault(((Count)query).Key);

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_counts);

        public IStateMachineRestore BeginRestore() => JsonSnapshot.Restore<Dictionary<string, int>>(counts => _counts = counts);
    }
}
