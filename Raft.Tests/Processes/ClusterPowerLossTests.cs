using System.Collections.Concurrent;
using Microsoft.AspNetCore.Builder;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>
/// Cuts the power of three processes at once. Unlike <see cref="PowerLossTests"/>, it covers the followers' writes, and
/// several groups that share their process's storage threads.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class ClusterPowerLossTests(ITestOutputHelper output) : IDisposable
{
    internal const string Command = "notes";

    private const int Writers = 64;

    private static readonly TimeSpan WaitTimeout = TimeSpan.FromMinutes(3);
    private static readonly string[] Groups = [.. Enumerable.Range(0, 8).Select(static number => $"notes-{number}")];

    // Each key is written once. Maps each acknowledged key to its group, and to its position among that group's notes.
    private readonly ConcurrentDictionary<string, (int Group, int Position)> _acknowledged = new();
    private readonly ConcurrentDictionary<string, RaftOutcome> _failed = new();
    private readonly LoopDisk _disk = new();
    private readonly HostGroup _hosts = new(output, static options =>
        options with { ProgramDirectory = AppContext.BaseDirectory, Assembly = "Raft.Tests.dll", Command = Command });

    private volatile bool _isStopping;

    private string Servers => string.Join(',', _hosts.Hosts.Select(host => $"{host.Id}@{_hosts.AddressOf(host)}"));

    [LoopDiskFact]
    public async Task Power_failure_of_all_servers_under_load_loses_no_acknowledged_write()
    {
        StartServers();
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(["Raft:ClientOnly=true", "Raft:Address=127.0.0.1:0", $"Raft:Servers={Servers}"]);
        builder.Services.AddRaft(AddGroups);
        using var application = builder.Build();
        await application.StartAsync();
        try
        {
            var runtime = application.Services.GetRequiredService<RaftRuntime>();
            var clients = Array.ConvertAll(Groups, group => runtime.GetClient(group));
            await CutPowerUnderLoadAsync(clients);
            await AssertWritesStoredOnceAsync(clients);
        }
        finally
        {
            _isStopping = true;
            await application.StopAsync();
        }
    }

    public void Dispose()
    {
        _hosts.Dispose();
        _disk.Dispose();
    }

    /// <summary>The entry point of each server process.</summary>
    internal static int RunServer()
    {
        var builder = WebApplication.CreateSlimBuilder();
        builder.Logging.AddFilter("Microsoft", LogLevel.Warning);
        builder.Services.AddRaft(AddGroups);
        var application = builder.Build();
        application.MapRaft();
        application.Run();
        return 0;
    }

    private static void AddGroups(RaftBuilder raft)
    {
        foreach (var group in Groups)
        {
            raft.AddGroup(group, static () => new Notebook(), Notebook.Types);
        }
    }

    private void StartServers()
    {
        foreach (var host in _hosts.Hosts)
        {
            host.SetEnvironment(host.Options.Environment.SetItems(new Dictionary<string, string>
            {
                ["ASPNETCORE_URLS"] = host.Options.Http.ToString(),
                ["Raft__ServerId"] = host.Id,
                ["Raft__Servers"] = Servers,
                ["Raft__Storage__Directory"] = Path.Combine(_disk.Root, host.Id),

                // Frequent snapshots make servers also restart from snapshots and catch up through them.
                ["Raft__Snapshots__ThresholdBytes"] = "8KiB",
                ["Raft__Snapshots__TrailingEntries"] = "8",
            }));
            host.Start();
        }
    }

    private async Task CutPowerUnderLoadAsync(RaftClient[] clients)
    {
        var writers = Task.WhenAll(Enumerable.Range(0, Writers).Select(writer => Task.Run(() => WriteAsync(clients, writer))));
        await _hosts.EventuallyAsync(
            () =>
            {
                Assert.True(_acknowledged.Count >= 1500, $"only {_acknowledged.Count} writes were acknowledged");
                return Task.CompletedTask;
            },
            WaitTimeout);
        ICollection<string> beforeFailure = [];
        _disk.CutPower(() => beforeFailure = _acknowledged.Keys);
        _isStopping = true;
        foreach (var host in _hosts.Hosts)
        {
            host.Kill();
        }

        _disk.Restart();
        StartServers();
        await writers;

        // The processes outlive their disk for a moment, in which an fdatasync that was in progress may report success.
        foreach (var key in _acknowledged.Keys.Except(beforeFailure))
        {
            _acknowledged.TryRemove(key, out _);
            _failed[key] = RaftOutcome.Unknown;
        }
    }

    private async Task WriteAsync(RaftClient[] clients, int writer)
    {
        var group = writer % clients.Length;
        for (var number = 0; !_isStopping; number++)
        {
            var key = $"{writer}-{number}";
            try
            {
                _acknowledged[key] = (group, (int)(await clients[group].ApplyAsync(new Note(key), WaitTimeout)).Result!);
            }
            catch (RaftRequestException failure)
            {
                _failed[key] = failure.Outcome;
            }
        }
    }

    private async Task AssertWritesStoredOnceAsync(RaftClient[] clients)
    {
        var notes = await Task.WhenAll(clients.Select(
            static async client => ((Notes)(await client.ReadAsync(new ReadNotes(), timeout: WaitTimeout)).Result!).Keys));
        var found = notes.SelectMany(static keys => keys).ToList();
        _hosts.Log($"{_acknowledged.Count} acknowledged, {_failed.Count} failed, {found.Count} found");

        Assert.All(
            _acknowledged, write => Assert.Equal(write.Key, notes[write.Value.Group].ElementAtOrDefault(write.Value.Position)));
        Assert.Distinct(found);
        Assert.All(found.Except(_acknowledged.Keys), key => Assert.NotEqual(RaftOutcome.NotDone, _failed[key]));
        Assert.True(_acknowledged.Count > 10 * _failed.Count, "too many writes failed");
        Assert.All(_hosts.Hosts, static host => Assert.True(host.IsRunning));
    }
}
