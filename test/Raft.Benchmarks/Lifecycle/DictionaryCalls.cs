using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Benchmarks.Processes;
using Raft.Collections;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The time per call to a dictionary of 1,000 keys of 100 bytes, with callers in the leader's process.</summary>
internal sealed class DictionaryCalls(string directory, string executable, params (string Call, int Callers)[] workloads)
    : ProcessGroup(directory, servers: 3), IExperiment
{
    private const int Keys = 1000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(1);
    private static readonly string Value = new('x', 100);

    public static async Task<int> RunNodeAsync(string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        builder.Services.AddRaft(static raft => raft
            .AddDictionary<string, string>("prices").ConfigureClients(static client => client with { Timeout = Timeout }));
        using var host = builder.Build();
        await host.StartAsync();
        var prices = host.Services.GetRequiredService<IReplicatedDictionary<string, string>>();
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(key => prices.SetAsync($"item-{key}", Value)));
        var client = host.Services.GetRequiredKeyedService<RaftClient>("collections");
        while (await Console.In.ReadLineAsync() is { } line && line != "quit")
        {
            Console.WriteLine(line.Split(' ') is [var call, var callers]
                ? await MeasureAsync(FindCall(prices, call), int.Parse(callers, CultureInfo.InvariantCulture))
                : (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId.Value);
        }

        await host.StopAsync();
        return 0;
    }

    public async Task<(string, double)[]> RunAsync()
    {
        if (!Running.Any())
        {
            StartAll();
            await Task.WhenAll(Running.Select(static node => node.AskAsync("leader")));
            for (var warmUp = 0; warmUp < 4; warmUp++)
            {
                await RunAsync();
            }
        }

        var figures = new List<(string, double)>();
        foreach (var (call, callers) in workloads)
        {
            figures.Add(($"{call} by {callers}, ns per call", await AskLeaderAsync($"{call} {callers}")));
        }

        return [.. figures];
    }

    protected override string[] CommandOf(int index) =>
    [
        executable,
        "dictionary-node",
        $"Raft:ServerId=n{index + 1}",
        $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
        $"Raft:Storage:Directory={DirectoryOf(index)}",
        "Raft:AutoInit=true",
        "Raft:Hocon=akka.stdout-loglevel = OFF",
    ];

    private static Func<string, Task> FindCall(IReplicatedDictionary<string, string> prices, string call) => call switch
    {
        "get" => async key => ArgumentNullException.ThrowIfNull(await prices.GetAsync(key)),
        "set" => key => prices.SetAsync(key, Value),
        "set-expiring" => key => prices.SetAsync(key, Value, TimeSpan.FromHours(1)),
        _ => async _ => ArgumentOutOfRangeException.ThrowIfNotEqual((await prices.GetAllAsync()).Value.Count, Keys),
    };

    private static async Task<string> MeasureAsync(Func<string, Task> call, int callers)
    {
        var clock = Stopwatch.StartNew();
        var calls = 0;
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(async () =>
        {
            while (clock.Elapsed < Turn)
            {
                await call($"item-{Interlocked.Increment(ref calls) % Keys}");
            }
        })));
        return (clock.Elapsed.TotalNanoseconds / calls).ToString("R", CultureInfo.InvariantCulture);
    }

    private async Task<double> AskLeaderAsync(string workload)
    {
        var leader = this[(await this[0].AskAsync("leader"))[1] - '1'];
        return double.Parse(await leader.AskAsync(workload), CultureInfo.InvariantCulture);
    }
}
