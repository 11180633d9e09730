using System.Diagnostics;
using System.Security.Cryptography;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The memory of new hosts while a state of 2.5 MB, or of 1 GiB, is overwritten. Requires Linux.</summary>
internal sealed class HostMemory(string directory, string executable, bool isLarge) : IExperiment
{
    public async Task<(string, double)[]> RunAsync()
    {
        using var hosts = new HttpHosts(directory, executable);
        var clock = Stopwatch.StartNew();
        await hosts.StartAsync();
        var start = clock.Elapsed.TotalMilliseconds;
        var leader = await hosts.FindLeaderAsync();
        await HttpHosts.UntilAsync(() => hosts.TrySendAsync(leader, "quota?size=2GiB", []));

        var (writers, keys, bytes, writes) = isLarge ? (8, 32_768, 32_768, 49_152) : (64, 10_000, 256, 180_000);
        var value = RandomNumberGenerator.GetBytes(bytes);
        clock.Restart();
        await Parallel.ForAsync(0, writes, new ParallelOptions { MaxDegreeOfParallelism = writers }, async (number, _) =>
            await HttpHosts.UntilAsync(() => hosts.TrySendAsync(leader, $"kv/k{number % keys}", value)));
        return
        [
            ("start to the first write, ms", start),
            ("all writes, ms", clock.Elapsed.TotalMilliseconds),
            ("anonymous memory, MiB", hosts.Group.Running.Max(static host => host.AnonymousBytes) >> 20),
            ("resident memory, MiB", hosts.Group.Running.Max(static host => host.WorkingSet) >> 20),
            ("a follower's restart, ms", (await hosts.RestartAsync((await hosts.FindLeaderAsync() + 1) % 3)).TotalMilliseconds),
        ];
    }

    public void Dispose()
    {
    }
}
