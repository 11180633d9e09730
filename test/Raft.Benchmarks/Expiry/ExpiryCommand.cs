using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Benchmarks.Processes;
using Raft.Collections;
using Raft.TestKit;

namespace Raft.Benchmarks.Expiry;

/// <summary>Lets many keys expire at the same moment, and measures the requests of another client meanwhile.</summary>
internal static class ExpiryCommand
{
    private const int KeysPerTransaction = 1000;

    private static readonly TimeSpan MaxLatency = TimeSpan.FromMilliseconds(100);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("expiry", arguments, "keys", "servers", "seconds");
        var count = (int)options.Number("keys", 1_000_000);
        var expiresAt = TimeSpan.FromSeconds(options.Number("seconds", 60));
        var servers = (int)options.Number("servers", 3);
        await using var cluster = RaftTestCluster.Start(
            servers, static raft => raft.AddDictionary<int, string>("codes"), NullLoggerFactory.Instance);
        var codes = cluster[0].GetDictionary<int, string>("codes");
        await codes.SetQuotaAsync(count * 300L);

        var clock = Stopwatch.StartNew();
        var keys = Enumerable.Range(0, count).ToArray();
        new Random(1).Shuffle(keys);
        foreach (var chunk in keys.Chunk(KeysPerTransaction))
        {
            var timeToLive = expiresAt - clock.Elapsed;
            if (timeToLive < TimeSpan.FromSeconds(6))
            {
                throw new UsageException($"writing the keys takes longer than --seconds {expiresAt.TotalSeconds}; raise that");
            }

            await codes.TryCommitAsync(change => Array.ForEach(chunk, key => change.Set(key, "x", timeToLive: timeToLive)));
        }

        await Task.Delay(expiresAt - clock.Elapsed - TimeSpan.FromSeconds(5));
        var before = await MeasureAsync(codes, _ => clock.Elapsed > expiresAt);
        var during = await MeasureAsync(codes, static usage => usage.Keys == 1);
        Console.WriteLine($"{count:N0} keys were deleted within {(clock.Elapsed - expiresAt).TotalSeconds:0.0} s.");
        Console.WriteLine($"Requests before: {Describe(before)}. Meanwhile: {Describe(during)}.");
        return during[^1] <= MaxLatency ? 0 : 1;
    }

    /// <summary>Alternates writes and linearizable reads, and returns their latencies in ascending order.</summary>
    private static async Task<List<TimeSpan>> MeasureAsync(
        IReplicatedDictionary<int, string> codes, Func<QuotaUsage, bool> isOver)
    {
        var latencies = new List<TimeSpan>();
        QuotaUsage usage;
        do
        {
            var start = Stopwatch.GetTimestamp();
            await codes.SetAsync(-1, "permanent");
            latencies.Add(Stopwatch.GetElapsedTime(start));

            start = Stopwatch.GetTimestamp();
            usage = await codes.GetUsageAsync();
            latencies.Add(Stopwatch.GetElapsedTime(start));
        }
        while (!isOver(usage));

        latencies.Sort();
        return latencies;
    }

    private static string Describe(List<TimeSpan> sorted) =>
        $"{sorted.Count}, median {sorted[sorted.Count / 2].TotalMilliseconds:0.0} ms, "
        + $"longest {sorted[^1].TotalMilliseconds:0.0} ms";
}
