using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Lifecycle;

/// <summary>The longest gap between one client's writes through a follower, while the leader is taken out.</summary>
/// <param name="hosts">The hosts.</param>
/// <param name="takeOut">Kills, stops or freezes the leader's process.</param>
internal sealed class HostFailover(HttpHosts hosts, Action<NodeProcess> takeOut) : IExperiment
{
    public async Task<(string, double)[]> RunAsync()
    {
        if (!hosts.Group.Running.Any())
        {
            await hosts.StartAsync();
        }

        var leader = await hosts.FindLeaderAsync();
        var follower = hosts.Next(leader);
        await hosts.MeasurePauseAsync(follower, Task.Delay(TimeSpan.FromSeconds(1)));
        var stopping = Task.Run(() => takeOut(hosts.Group[leader]));
        var pause = await hosts.MeasurePauseAsync(follower, stopping);
        await hosts.RestartAsync(leader);
        return [("write pause, ms", pause)];
    }

    public void Dispose() => hosts.Dispose();
}
