using System.Diagnostics;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The longest gap between one client's writes through a follower, while the leader is killed or stopped.</summary>
internal sealed class HostFailover(HttpHosts hosts, bool isGraceful) : IExperiment
{
    private static readonly TimeSpan RetryAfter = TimeSpan.FromMilliseconds(100);

    public async Task<(string, double)[]> RunAsync()
    {
        if (!hosts.Group.Running.Any())
        {
            await hosts.StartAsync();
        }

        var leader = await hosts.FindLeaderAsync();
        var follower = (leader + 1) % hosts.Group.Count;
        await WriteAsync(follower, Task.Delay(TimeSpan.FromSeconds(1)));
        var pause = await WriteAsync(follower, Task.Run(isGraceful ? hosts.Group[leader].Terminate : hosts.Group[leader].Kill));
        await hosts.RestartAsync(leader);
        return [("write pause, ms", pause)];
    }

    public void Dispose() => hosts.Dispose();

    /// <summary>Writes until a write that was sent after an event has succeeded, and returns the longest gap.</summary>
    private async Task<double> WriteAsync(int host, Task until)
    {
        var gap = Stopwatch.StartNew();
        var longest = 0.0;
        for (var isDone = false; !isDone; await Task.Delay(5))
        {
            var isAfter = until.IsCompleted;
            if (await hosts.TrySendAsync(host, "kv/a", [1], RetryAfter))
            {
                longest = Math.Max(longest, gap.Elapsed.TotalMilliseconds);
                gap.Restart();
                isDone = isAfter;
            }
        }

        await until;
        return longest;
    }
}
