using Raft.Benchmarks.ColdStart;
using Raft.Benchmarks.Lifecycle;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Availability;

/// <summary>Measures how three servers with TLS and default settings serve while one of them, or a link, is half alive.</summary>
internal static class AvailabilityCommand
{
    private static readonly string[] Names =
    [
        "restart", "restart-replay", "blocked", "reset", "reset-forwarded", "burst", "delay", "kill", "kill-proxied",
        .. ApplicationNode.Ways.Select(static way => $"pool-{way}"),
    ];

    public static Task<int> RunAsync(string[] arguments) => Experiments.RunAsync("availability", arguments, Names, 10, Create);

    private static IExperiment Create(string name, string build, string directory, CommandOptions _)
    {
        return name switch
        {
            "restart" => new HostTurns(Applications("AddRaft"), SlowServers.RestartLeaderAsync),
            "restart-replay" => new HostTurns(Applications("AddRaft"), SlowServers.RestartLeaderAsync, SlowServers.FillAsync),
            "blocked" => new HostTurns(Applications("AddRaft"), SlowServers.BlockLeaderAsync),
            "reset" => new HostTurns(Hosts(Links.Proxied), PoorLinks.ResetAsync),
            "reset-forwarded" => new HostTurns(Hosts(Links.Proxied), PoorLinks.ResetForwardedAsync),
            "burst" => new HostTurns(Hosts(Links.Proxied), PoorLinks.BurstAsync),
            "delay" => new HostTurns(Hosts(Links.Proxied), PoorLinks.DelayAsync),
            "kill" => new HostFailover(Hosts(Links.Tls), static leader => leader.Kill()),
            "kill-proxied" => new HostFailover(Hosts(Links.Proxied), static leader => leader.Kill()),
            _ => new HostTurns(Applications(name["pool-".Length..]), SlowServers.BlockPoolsAsync),
        };

        HttpHosts Hosts(Links links) => new(new HostGroup(directory, HostGroup.CommandOfHost(Experiments.HostOf(build)), links));

        HttpHosts Applications(string way) => build == AppContext.BaseDirectory
            ? new(new HostGroup(directory, ApplicationNode.CommandOf(way), Links.Tls))
            : throw new UsageException($"{name} runs this build's own application, so it cannot run --against another");
    }

    /// <summary>Runs turns on the same servers, and adds the number of terms that each turn has started.</summary>
    private sealed class HostTurns(
        HttpHosts hosts, Func<HttpHosts, Task<(string, double)[]>> turn, Func<HttpHosts, Task>? prepare = null) : IExperiment
    {
        public async Task<(string, double)[]> RunAsync()
        {
            if (!hosts.Group.Running.Any())
            {
                await hosts.StartAsync();
                await hosts.MeasurePauseAsync(0, Task.Delay(TimeSpan.FromSeconds(2)));
                await (prepare?.Invoke(hosts) ?? Task.CompletedTask);
            }

            var before = await hosts.FindTermAsync();
            var figures = await turn(hosts);
            return [.. figures, ("elections", await hosts.FindTermAsync() - before)];
        }

        public void Dispose() => hosts.Dispose();
    }
}
