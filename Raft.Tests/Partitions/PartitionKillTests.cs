using System.Collections.Concurrent;
using System.Globalization;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Partitions;
using Raft.Tests.Processes;

namespace Raft.Tests.Partitions;

/// <summary>
/// Tests a group of eight partitions whose processes are killed during splits and merges, or lose power.
/// <c>RAFT_TEST_PARTITION_ROUNDS</c> sets how often the faults are repeated.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class PartitionKillTests(ITestOutputHelper output) : IDisposable
{
    private const string Name = "notes";
    private const int PartitionCount = 8;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(3);

    private static readonly int Rounds =
        int.Parse(Environment.GetEnvironmentVariable("RAFT_TEST_PARTITION_ROUNDS") ?? "1", CultureInfo.InvariantCulture);

    // Each key is written once. Maps each acknowledged key to its position among the notes stored in its key slot.
    private readonly ConcurrentDictionary<string, int> _acknowledged = new();
    private readonly ConcurrentDictionary<string, RaftOutcome> _failed = new();
    private HostGroup _group = null!;
    private PartitionClient _client = null!;
    private LoopDisk? _disk;

    // Half of the writers target the key slots that are moving to another partition or will move next.
    private volatile int[] _hotSlots = [];
    private volatile bool _isStopping;
    private long _lastKey;

    private string Servers => string.Join(',', _group.Hosts.Select(host => $"{host.Id}@{_group.AddressOf(host)}"));

    [Fact]
    public async Task Acknowledged_writes_are_stored_exactly_once_after_splits_merges_moves_and_kills()
    {
        _group = new HostGroup(output, AsNotesServer, size: 5);
        StartServers();
        await WithClientAsync(async () =>
        {
            // The delay leaves CPU time for five servers on a machine with few cores.
            var writers = StartWriters(8, TimeSpan.FromMilliseconds(40));
            for (var round = 0; round < Rounds; round++)
            {
                await ReshapeAndKillAsync();
            }

            _isStopping = true;
            await writers;
            await AssertWritesStoredOnceAsync();
        });
    }

    [LoopDiskFact]
    public async Task Power_failure_of_all_servers_under_load_loses_no_acknowledged_write()
    {
        _group = new HostGroup(output, AsNotesServer, size: 3);
        var disk = _disk = new LoopDisk();
        StartServers();
        await WithClientAsync(async () =>
        {
            for (var round = 0; round < Rounds; round++)
            {
                await CutPowerUnderLoadAsync(disk);
                await AssertWritesStoredOnceAsync();
            }
        });
    }

    public void Dispose()
    {
        _group.Dispose();
        _disk?.Dispose();
    }

    /// <summary>The entry point of each server process.</summary>
    internal static int RunServer()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        AddNotes(builder.Services);
        var application = builder.Build();
        application.MapRaft();
        application.Run();
        return 0;
    }

    private static HostOptions AsNotesServer(HostOptions options) =>
        options with { ProgramDirectory = AppContext.BaseDirectory, Assembly = "Raft.Tests.dll", Command = Name };

    private static void AddNotes(IServiceCollection services) => services.AddRaft(
        static raft => raft.AddPartitionedGroup(Name, PartitionCount, static () => new Notebook(), Notebook.Types));

    private void StartServers()
    {
        foreach (var host in _group.Hosts)
        {
            host.SetEnvironment(host.Options.Environment.SetItems(new Dictionary<string, string>
            {
                ["ASPNETCORE_URLS"] = host.Options.Http.ToString(),
                ["Raft__ServerId"] = host.Id,
                ["Raft__Servers"] = Servers,
                ["Raft__Storage__Directory"] = _disk is null ? host.Options.DataDirectory : Path.Combine(_disk.Root, host.Id),
                ["Raft__Partitions__Interval"] = "500ms",
                ["Raft__Partitions__SlotsPerMove"] = "8",

                // Frequent snapshots make replicas also restart from snapshots and catch up through them.
                ["Raft__Snapshots__ThresholdBytes"] = "8KiB",
                ["Raft__Snapshots__TrailingEntries"] = "8",
            }));
            host.Start();
        }
    }

    private async Task WithClientAsync(Func<Task> test)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(["Raft:ClientOnly=true", "Raft:Address=127.0.0.1:0", $"Raft:Servers={Servers}"]);
        AddNotes(builder.Services);
        using var application = builder.Build();
        await application.StartAsync();
        try
        {
            var runtime = application.Services.GetRequiredService<RaftRuntime>();
            _client = PartitionClient.Start(runtime.ActorSystem, runtime.ClientSettingsOf(Name) with { Timeout = WaitTimeout });
            await AwaitAsync("begun", static map => map.Partitions.Count(static one => one.IsBootstrapped) == PartitionCount);
            await test();
        }
        finally
        {
            _isStopping = true;
            await application.StopAsync();
        }
    }

    private async Task CutPowerUnderLoadAsync(LoopDisk disk)
    {
        var wanted = _acknowledged.Count + 1500;
        var writers = StartWriters(64, TimeSpan.Zero);
        await AwaitAsync("the power fails", _ => _acknowledged.Count >= wanted);
        ICollection<string> beforeFailure = [];
        disk.CutPower(() => beforeFailure = _acknowledged.Keys);
        _isStopping = true;
        foreach (var host in _group.Hosts)
        {
            host.Kill();
        }

        disk.Restart();
        StartServers();
        await writers;

        // The processes outlive their disk for a moment, in which an fdatasync that was in progress may report success.
        foreach (var key in _acknowledged.Keys.Except(beforeFailure))
        {
            _acknowledged.TryRemove(key, out _);
            _failed[key] = RaftOutcome.Unknown;
        }
    }

    private async Task ReshapeAndKillAsync()
    {
        var before = await _client.GetMapAsync();
        var bySize = before.Owners.Distinct().OrderByDescending(id => before.SlotsOf(id).Length).ToArray();
        var (source, target) = (bySize[0], bySize[^1]);
        var drained = before.Find(source)!.Wanted[0];
        var replicas = before.Partitions.Where(one => one.Replicas.Contains(drained) && before.Owners.Contains(one.Id)).ToList();
        await _client.SetUseAsync(drained, ServerUse.None);

        // Killing the leader of the partition map also kills the actors that plan and carry out slot moves. If no leader is
        // known at the moment, any server will do.
        var mapLeader = (await _client.MapGroup.RequestAsync<RaftStatus>(new GetStatus())).LeaderId;
        var split = await KillDuringAsync(await _client.SplitAsync(source), mapLeader.IsNone ? drained : mapLeader.Value);
        Assert.Equal(PartitionCount + 1, split.Owners.Distinct().Count());

        string? leader = null;
        await _group.EventuallyAsync(
            async () => Assert.NotNull(leader = (await _client.GetStatusAsync()).Partitions.Single(IsTarget).Leader),
            WaitTimeout);
        var merged = await KillDuringAsync(await _client.MergeAsync(source, target), leader!);
        Assert.Empty(merged.SlotsOf(source));

        await AwaitAsync(
            $"replicas have left {drained}",
            map => replicas.Count(one => map.Find(one.Id)?.Replicas.Contains(drained) != true) >= Math.Min(2, replicas.Count));
        await _client.SetUseAsync(drained, ServerUse.Full);
        using var http = new HttpClient();
        await _group.EventuallyAsync(
            () => Task.WhenAll(_group.Hosts.Select(host => http.GetStringAsync($"{host.Options.Http}raft/health/ready"))),
            WaitTimeout);

        bool IsTarget(PartitionStatus partition) => partition.Id == target;
    }

    /// <summary>
    /// Kills and restarts a server once the first key slots of a split or merge have moved, and waits until the remaining
    /// slots have moved too.
    /// </summary>
    private async Task<PartitionMap> KillDuringAsync(PartitionMap reshapingMap, string server)
    {
        var slots = reshapingMap.Reshaping!.Slots;
        await AwaitAsync($"{server} is killed", map => (map.Reshaping?.Slots.Length ?? 0) < slots.Length);
        _group[server].Kill();
        _group[server].Start();
        var done = await AwaitAsync("all slots have moved", static map => map is { Reshaping: null, Move: null });

        // Ensures that some writes reach the moved key slots in their new partition, however slow the machine is.
        await Task.WhenAll(slots.Select(slot => WriteNoteAsync(NextKeyIn([slot]))));
        return done;
    }

    private async Task<PartitionMap> AwaitAsync(string description, Func<PartitionMap, bool> condition)
    {
        var map = new PartitionMap();
        await _group.EventuallyAsync(
            async () =>
            {
                map = await _client.GetMapAsync();
                _hotSlots = [.. (map.Reshaping?.Slots ?? []).Take(12)];
                Assert.True(condition(map), $"still waiting for: {description}");
            },
            WaitTimeout);
        _group.Log(
            $"{description}; {map.Reshaping?.Slots.Length ?? 0} slots left to move, {_acknowledged.Count} writes acknowledged");
        return map;
    }

    /// <summary>Returns a new key that hashes to one of the given key slots, or to any slot if none is given.</summary>
    private string NextKeyIn(int[] slots) => Enumerable.Range(0, int.MaxValue)
        .Select(_ => $"{Interlocked.Increment(ref _lastKey)}").First(key => slots is [] || slots.Contains(Slots.Of(key)));

    private Task StartWriters(int count, TimeSpan delay)
    {
        _isStopping = false;
        return Task.WhenAll(Enumerable.Range(0, count).Select(writer => Task.Run(async () =>
        {
            while (!_isStopping)
            {
                await Task.WhenAll(WriteNoteAsync(NextKeyIn(writer % 2 == 0 ? _hotSlots : [])), Task.Delay(delay));
            }
        })));
    }

    private async Task WriteNoteAsync(string key)
    {
        try
        {
            _acknowledged[key] = (int)(await _client.For(key).ApplyAsync(new Note(key))).Result!;
        }
        catch (RaftRequestException failure)
        {
            _failed[key] = failure.Outcome;
        }
    }

    private async Task AssertWritesStoredOnceAsync()
    {
        var notes = await Task.WhenAll(Enumerable.Range(0, Slots.Count).Select(
            async slot => ((Notes)(await _client.ForSlot(slot).ReadAsync(new ReadNotes())).Result!).Keys));
        var found = notes.SelectMany(static keys => keys).ToList();
        _group.Log($"{_acknowledged.Count} acknowledged, {_failed.Count} failed, {found.Count} found");

        Assert.All(_acknowledged, write => Assert.Equal(write.Key, notes[Slots.Of(write.Key)].ElementAtOrDefault(write.Value)));
        Assert.Distinct(found);
        Assert.All(found.Except(_acknowledged.Keys), key => Assert.NotEqual(RaftOutcome.NotDone, _failed[key]));
        Assert.True(_acknowledged.Count > 10 * _failed.Count, "too many writes failed");
        Assert.All(_group.Hosts, static host => Assert.True(host.IsRunning));
    }
}
