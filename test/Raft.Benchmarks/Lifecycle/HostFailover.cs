namespace Raft.Benchmarks.Lifecycle;

/// <summary>The longest gap between one client's writes through a follower, while the leader is killed or stopped.</summary>
internal sealed class HostFailover(HttpHosts hosts, bool isGraceful) : IExperiment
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
        var stopping = Task.Run(isGraceful ? hosts.Group[leader].Terminate : hosts.Group[leader].Kill);
        var pause = await hosts.MeasurePauseAsync(follower, stopping);
        await hosts.RestartAsync(leader);
        return [("write pause, ms", pause)];
    }

    public void Dispose() => hosts.Dispose();
}
