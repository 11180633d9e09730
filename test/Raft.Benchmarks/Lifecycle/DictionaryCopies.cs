using System.Diagnostics;
using System.Globalization;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Raft.Benchmarks.Processes;
using Raft.Collections;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The time per <c>GetAllAsync</c> of 1,000 keys of 100 bytes, with 1 and 64 callers in the leader's process.</summary>
internal sealed class DictionaryCopies(string directory, string executable) : ProcessGroup(directory, servers: 3), IExperiment
{
    private const int Keys = 1000;

    private static readonly TimeSpan Timeout = TimeSpan.FromMinutes(1);
    private static readonly TimeSpan Turn = TimeSpan.FromSeconds(2);

    public static async Task<int> RunNodeAsync(string[] settings)
    {
        var builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(null);
        builder.Configuration.AddCommandLine(settings);
        builder.Services.AddRaft(static raft => raft
            .AddDictionary<string, string>("prices").ConfigureClients(static client => client with { Timeout = Timeout }));
        using var host = builder.Build();
        await host.StartAsync();
        var prices = host.Services.GetRequiredService<IReplicatedDictionary<string, string>>();
        await Task.WhenAll(Enumerable.Range(0, Keys).Select(key => prices.SetAsync($"item-{key}", new string('x', 100))));
        var client = host.Services.GetRequiredKeyedService<RaftClient>("collections");
        while (await Console.In.ReadLineAsync() is { } line && line != "quit")
        {
            Console.WriteLine(line == "leader"
                ? (await client.RequestAsync<LeaderInfo>(new GetLeader())).LeaderId.Value
                : await MeasureAsync(prices, int.Parse(line, CultureInfo.InvariantCulture)));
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
                await AskLeaderAsync("64");
            }
        }

        return [("1 caller, µs per call", await AskLeaderAsync("1")), ("64 callers, µs per call", await AskLeaderAsync("64"))];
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

    private static async Task<string> MeasureAsync(IReplicatedDictionary<string, string> prices, int callers)
    {
        var clock = Stopwatch.StartNew();
        var calls = 0;
        await Task.WhenAll(Enumerable.Range(0, callers).Select(_ => Task.Run(async () =>
        {
            while (clock.Elapsed < Turn)
            {
                ArgumentOutOfRangeException.ThrowIfNotEqual((await prices.GetAllAsync()).Value.Count, Keys);
                Interlocked.Increment(ref calls);
            }
        })));
        return (clock.Elapsed / calls).TotalMicroseconds.ToString("R", CultureInfo.InvariantCulture);
    }

    private async Task<double> AskLeaderAsync(string callers)
    {
        var leader = this[(await this[0].AskAsync("leader"))[1] - '1'];
        return double.Parse(await leader.AskAsync(callers), CultureInfo.InvariantCulture);
    }
}
