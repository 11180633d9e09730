using System.Diagnostics;
using Raft.Benchmarks.Lifecycle;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Availability;

/// <summary>Turns in which a server of <see cref="ApplicationNode"/> is slow or blocked.</summary>
internal static class SlowServers
{
    private const int SlowCommands = 3500;
    private const int PoolBlockSeconds = 10;

    /// <summary>Writes 35 s of commands, which each server replays when it restarts.</summary>
    public static Task FillAsync(HttpHosts hosts) => Parallel.ForAsync(
        0, SlowCommands, new ParallelOptions { MaxDegreeOfParallelism = 32 },
        async (_, _) => await hosts.RequireAsync(0, "kv/a?milliseconds=10"));

    /// <summary>Restarts the leader as the guide says. The server that the turn before has restarted may succeed it.</summary>
    public static async Task<(string, double)[]> RestartLeaderAsync(HttpHosts hosts)
    {
        var leader = await hosts.FindLeaderAsync();
        var follower = hosts.Next(leader);
        var stopping = Task.Run(() =>
        {
            ProcessGroup.RunHostCommand("member", "prepare-stop", "--url", hosts.UrlOf(leader, ""));
            hosts.Group[leader].Terminate();
        });
        var pause = await hosts.MeasurePauseAsync(follower, stopping);
        var restart = Stopwatch.StartNew();
        hosts.Group.Kill(leader);
        hosts.Group.Start(leader).DiscardOutput();
        await hosts.UntilHealthyAsync(follower);
        return [("write pause, ms", pause), ("until healthy, ms", restart.Elapsed.TotalMilliseconds)];
    }

    public static async Task<(string, double)[]> BlockLeaderAsync(HttpHosts hosts)
    {
        var leader = await hosts.FindLeaderAsync();
        var follower = hosts.Next(leader);
        var pause = await hosts.MeasurePauseAsync(follower, hosts.RequireAsync(leader, "block"));
        await hosts.RequireAsync(leader, "unblock");
        await hosts.UntilHealthyAsync(follower);
        return [("write pause, ms", pause)];
    }

    public static async Task<(string, double)[]> BlockPoolsAsync(HttpHosts hosts)
    {
        var clock = Stopwatch.StartNew();
        var servers = Enumerable.Range(0, hosts.Group.Count).ToList();
        await Task.WhenAll(servers.Select(server => hosts.RequireAsync(server, $"block-pool?seconds={PoolBlockSeconds}")));

        // A request needs the pool, so it shows how long that was blocked.
        await Task.WhenAll(servers.Select(server => hosts.RequireAsync(server, "unblock")));
        return [("pool blocked, ms", clock.Elapsed.TotalMilliseconds)];
    }
}
