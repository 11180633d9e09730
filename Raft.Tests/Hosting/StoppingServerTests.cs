using System.Diagnostics;
using Akka.Configuration;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Hosting;

/// <summary>Tests a three-server application under load while one server shuts down gracefully, as on SIGTERM.</summary>
public sealed class StoppingServerTests(ITestOutputHelper output) : IAsyncLifetime
{
    private const int Size = 3;
    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(20);

    // The time that an application may need for its own shutdown work.
    private static readonly TimeSpan Drain = TimeSpan.FromSeconds(4);

    private readonly List<ActorSystem> _systems = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_systems.Select(static system => system.Terminate()));

    /// <summary>
    /// While its actor system is running, a stopping server immediately tells clients that it is shutting down. Otherwise
    /// they would send requests to a stopped actor, and wait two seconds for each to time out.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Clients_fail_over_promptly_when_the_leader_shuts_down_gracefully()
    {
        var ports = HostGroup.FreePorts(Size);
        for (var number = 1; number <= Size; number++)
        {
            _systems.Add(Start(number, ports));
        }

        var clients = _systems.Select(system => RaftClient.Start(system, new RaftClientSettings
        {
            Group = "g",
            Contacts = [.. ports.Select(static port => $"akka.tcp://raft@127.0.0.1:{port}")],
        })).ToArray();
        foreach (var client in clients)
        {
            await client.ApplyAsync("first"u8.ToArray(), Timeout);
        }

        var leader = await LeaderAsync();
        using var end = new CancellationTokenSource();
        var loads = Enumerable.Range(0, Size).Where(number => number != leader)
            .Select(number => LongestGapAsync(clients[number], end.Token)).ToArray();
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        CoordinatedShutdown.Get(_systems[leader]).AddTask(CoordinatedShutdown.PhaseServiceStop, "drain", async () =>
        {
            await Task.Delay(Drain);
            return Akka.Done.Instance;
        });
        await CoordinatedShutdown.Get(_systems[leader]).Run(CoordinatedShutdown.ClrExitReason.Instance);
        await Task.Delay(TimeSpan.FromMilliseconds(500));
        await end.CancelAsync();
        foreach (var (longest, responses) in await Task.WhenAll(loads))
        {
            output.WriteLine($"{responses} responses, longest gap {longest.TotalMilliseconds:0} ms");
            Assert.True(longest < TimeSpan.FromMilliseconds(1500), $"a client waited for {longest}");
        }
    }

    private static async Task<(TimeSpan Longest, int Responses)> LongestGapAsync(RaftClient client, CancellationToken end)
    {
        var (longest, responses, last) = (TimeSpan.Zero, 0, Stopwatch.GetTimestamp());
        while (!end.IsCancellationRequested)
        {
            await client.ApplyAsync("c"u8.ToArray(), Timeout, CancellationToken.None);
            responses++;
            longest = Stopwatch.GetElapsedTime(last) is var gap && gap > longest ? gap : longest;
            last = Stopwatch.GetTimestamp();
        }

        return (longest, responses);
    }

    private async Task<int> LeaderAsync()
    {
        for (var deadline = DateTime.UtcNow + Timeout; DateTime.UtcNow < deadline; await Task.Delay(20))
        {
            for (var number = 0; number < Size; number++)
            {
                var raft = _systems[number].ActorSelection("/user/raft-g");
                if (await raft.Ask<object>(new VerifyLeader(), Timeout) is LeaderVerified)
                {
                    return number;
                }
            }
        }

        throw new InvalidOperationException("no leader was elected");
    }

    private static ActorSystem Start(int number, int[] ports)
    {
        var servers = string.Join(", ", Enumerable.Range(1, Size).Select(
            other => $$"""{ id = n{{other}}, address = "akka.tcp://raft@127.0.0.1:{{ports[other - 1]}}" }"""));
        var config = ConfigurationFactory.ParseString($$"""
            raft {
              group = g
              server-id = n{{number}}
              servers = [{{servers}}]
              journal.plugin = "akka.persistence.journal.inmem"
              snapshots.plugin = none
            }
            akka {
              loglevel = INFO
              stdout-loglevel = OFF
              actor.provider = remote
              coordinated-shutdown.phases.service-stop.timeout = 10s
              remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{ports[number - 1]}} }
            }
            """).WithFallback(RaftRemoting.Defaults);
        var system = ActorSystem.Create("raft", config);
        RaftExtension.Get(system).Start(RaftSettings.Create(config), static () => new RecordingStateMachine([]));
        return system;
    }
}
