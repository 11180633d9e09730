using System.Diagnostics;
using Microsoft.Extensions.Logging.Abstractions;
using Raft.Benchmarks.Processes;
using Raft.Collections;
using Raft.Collections.StateMachine;
using Raft.Hosting;
using Raft.Messages;
using Raft.TestKit;

namespace Raft.Benchmarks.Expiry;

/// <summary>Lets many keys expire, at one moment and in a steady stream, and measures how late a key can still be read.</summary>
internal static class ExpiryCommand
{
    private const int KeysPerTransaction = 1000;
    private const int KeysPerSteadyWrite = 100;
    private const int Writers = 16;

    private static readonly TimeSpan MaxLateness = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ShortLife = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan SteadyTime = TimeSpan.FromSeconds(15);

    public static async Task<int> RunAsync(string[] arguments)
    {
        var options = new CommandOptions("expiry", arguments, "keys", "servers", "seconds");
        var count = (int)options.Number("keys", 1_000_000);
        var expiresAt = TimeSpan.FromSeconds(options.Number("seconds", 120));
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
        var lateness = TimeSpan.Zero;
        var during = await MeasureAsync(codes, usage =>
        {
            lateness = usage.Keys > 1 ? clock.Elapsed - expiresAt : lateness;
            return clock.Elapsed > expiresAt + TimeSpan.FromSeconds(10);
        });
        Console.WriteLine($"The last of {count:N0} keys was seen {lateness.TotalMilliseconds:0} ms after its time.");
        Console.WriteLine($"Requests before: {Describe(before)}. In the next 10 s: {Describe(during)}.");

        await codes.SetQuotaAsync(KeyValueQuota.DefaultBytes);
        var isSteady = await WriteSteadilyAsync(codes, cluster[servers - 1].GetDictionary<int, string>("codes"));
        return lateness < MaxLateness && isSteady ? 0 : 1;
    }

    /// <summary>Writes short-lived keys at full speed, while another process reads some until they are gone.</summary>
    private static async Task<bool> WriteSteadilyAsync(
        IReplicatedDictionary<int, string> codes, IReplicatedDictionary<int, string> probes)
    {
        var clock = Stopwatch.StartNew();
        var written = 0;
        var refused = 0;
        var writing = Task.WhenAll(Enumerable.Range(0, Writers).Select(_ => Task.Run(WriteAsync)));
        var lateness = TimeSpan.Zero;
        while (!writing.IsCompleted)
        {
            await probes.SetAsync(-2, "probe", ShortLife);
            var due = clock.Elapsed + ShortLife;
            for (var sent = clock.Elapsed; await probes.GetAsync(-2) is not null; sent = clock.Elapsed)
            {
                lateness = sent - due > lateness ? sent - due : lateness;
            }
        }

        await writing;
        Console.WriteLine(
            $"{written:N0} keys with {ShortLife.TotalSeconds} s to live in {SteadyTime.TotalSeconds} s: {refused} writes "
            + $"exceeded the quota, and a read that began {lateness.TotalMilliseconds:0} ms after a key's time still found it.");
        return refused == 0 && lateness < MaxLateness;

        async Task WriteAsync()
        {
            while (clock.Elapsed < SteadyTime)
            {
                var keys = Enumerable.Range(Interlocked.Add(ref written, KeysPerSteadyWrite), KeysPerSteadyWrite).ToList();
                try
                {
                    await codes.TryCommitAsync(change => keys.ForEach(key => change.Set(key, "x", timeToLive: ShortLife)));
                }
                catch (RaftRequestException failed) when (failed.Failure is QuotaExceeded)
                {
                    Interlocked.Increment(ref refused);
                }
            }
        }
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
