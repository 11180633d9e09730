using System.Diagnostics;
using System.Security.Cryptography;
using Raft.Benchmarks.Lifecycle;

namespace Raft.Benchmarks.Availability;

/// <summary>Turns in which the links between three hosts are reset, narrow or long.</summary>
internal static class PoorLinks
{
    // The leader sends to two followers, at 100 Mbit/s in all.
    private const int BytesPerSecond = 100_000_000 / 8 / 2;
    private const int BurstWrites = 8;
    private const int Writers = 8;

    private static readonly TimeSpan OneWayDelay = TimeSpan.FromMilliseconds(75);

    // Longer than an election timeout, so that the turn sees the election that it has caused.
    private static readonly TimeSpan Aftermath = TimeSpan.FromSeconds(2.5);

    /// <summary>Resets all connections while a client writes to the leader.</summary>
    public static async Task<(string, double)[]> ResetAsync(HttpHosts hosts)
    {
        var pause = hosts.MeasurePauseAsync(await hosts.FindLeaderAsync(), Task.Delay(Aftermath));
        await Task.Delay(TimeSpan.FromMilliseconds(200));
        hosts.Group.Proxies.ForEach(static proxy => proxy.Reset());
        return [("write pause, ms", await pause)];
    }

    /// <summary>Resets all connections once they have lost three requests that a follower has forwarded.</summary>
    public static async Task<(string, double)[]> ResetForwardedAsync(HttpHosts hosts)
    {
        var follower = hosts.Next(await hosts.FindLeaderAsync());
        var session = await hosts.OpenSessionAsync(follower);
        hosts.Group.Proxies.ForEach(static proxy => proxy.Drop());
        var read = TimeAsync(hosts.TrySendAsync(follower, "kv/a", null));
        var sessionWrite = TimeAsync(hosts.TrySendAsync(follower, "kv/b", [1], session: session));
        var write = TimeAsync(hosts.TrySendAsync(follower, "kv/c", [1]));
        await Task.Delay(TimeSpan.FromMilliseconds(20));
        hosts.Group.Proxies.ForEach(static proxy => proxy.Reset());
        await Task.WhenAll(read, sessionWrite, write, Task.Delay(Aftermath));
        return
        [
            ("read, ms", (await read).Milliseconds),
            ("session write, ms", (await sessionWrite).Milliseconds),
            ("failures of those two", new[] { await read, await sessionWrite }.Count(static one => !one.HasSucceeded)),
            ("another write's outcome, ms", (await write).Milliseconds),
        ];
    }

    /// <summary>Writes 8 MiB at once. Then does so again and again, while an empty follower gets its snapshot.</summary>
    public static async Task<(string, double)[]> BurstAsync(HttpHosts hosts)
    {
        hosts.Group.Proxies.ForEach(static proxy => proxy.BytesPerSecond = BytesPerSecond);
        var leader = await hosts.FindLeaderAsync();
        var follower = hosts.Next(leader);
        var clock = Stopwatch.StartNew();
        var failures = await WriteBurstAsync(hosts, leader);
        var burst = clock.Elapsed.TotalMilliseconds;

        // Erasing compacts the log, so that only a snapshot can help the follower.
        await hosts.PostAsync(leader, "erase");
        hosts.Group.Kill(follower);
        Directory.Delete(hosts.Group.DataDirectoryOf(follower), recursive: true);
        clock.Restart();
        hosts.Group.Start(follower).DiscardOutput();
        while (!await hosts.TrySendAsync(follower, "kv/a?consistency=stale", null))
        {
            failures += await WriteBurstAsync(hosts, leader);
        }

        await hosts.UntilHealthyAsync(leader);
        return [("8 MiB, ms", burst), ("catch-up, ms", clock.Elapsed.TotalMilliseconds), ("failed writes", failures)];
    }

    /// <summary>Writes for a minute, with a round trip of 150 ms between the servers.</summary>
    public static async Task<(string, double)[]> DelayAsync(HttpHosts hosts)
    {
        hosts.Group.Proxies.ForEach(static proxy => proxy.Delay = OneWayDelay);
        var leader = await hosts.FindLeaderAsync();
        var end = Task.Delay(TimeSpan.FromMinutes(1));
        var writers = await Task.WhenAll(Enumerable.Range(0, Writers).Select(async writer =>
        {
            var own = new List<(bool HasSucceeded, double Milliseconds)>();
            while (!end.IsCompleted)
            {
                own.Add(await TimeAsync(hosts.TrySendAsync(leader, $"kv/k{writer}", new byte[256])));
            }

            return own;
        }));
        var writes = writers.SelectMany(static own => own).ToList();
        return
        [
            ("mean write, ms", writes.Average(static write => write.Milliseconds)),
            ("failed writes", writes.Count(static write => !write.HasSucceeded)),
        ];
    }

    /// <summary>Returns the number of writes that failed.</summary>
    private static async Task<int> WriteBurstAsync(HttpHosts hosts, int leader)
    {
        var value = RandomNumberGenerator.GetBytes(1 << 20);
        var writes = Enumerable.Range(0, BurstWrites).Select(key => hosts.TrySendAsync(leader, $"kv/k{key}", value));
        return (await Task.WhenAll(writes)).Count(static hasSucceeded => !hasSucceeded);
    }

    private static async Task<(bool HasSucceeded, double Milliseconds)> TimeAsync(Task<bool> request)
    {
        var clock = Stopwatch.StartNew();
        var hasSucceeded = await request;
        return (hasSucceeded, clock.Elapsed.TotalMilliseconds);
    }
}
