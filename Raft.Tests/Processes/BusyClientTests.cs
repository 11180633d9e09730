using System.Diagnostics;
using Akka.Configuration;
using Raft.Locks;

namespace Raft.Tests.Processes;

/// <summary>Tests one client process that sends more concurrent requests than the group admits at a time.</summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class BusyClientTests(ITestOutputHelper output)
{
    private const int Commands = 10_000;
    private const int Locks = 1_000;

    [Fact]
    public async Task Ten_thousand_concurrent_commands_succeed_without_losing_a_lock()
    {
        using var group = new HostGroup(output, static options => options with
        {
            Configuration = options.Configuration + "raft.groups {\nkv {}\nlocks {}\n}\nhost.lock-groups = [locks]\n",
        });
        await group.StartAsync();
        using var system = ActorSystem.Create("busy", ConfigurationFactory.ParseString(
            """akka { loglevel = WARNING, remote.dot-netty.tcp { hostname = "127.0.0.1", port = 0 } }""")
            .WithFallback("akka.actor.provider = remote")
            .WithFallback(RaftRemoting.Defaults));
        var raft = RaftClient.Start(system, new RaftClientSettings { Group = "locks", Contacts = group.Addresses });

        // The TTL is short enough that the held locks must be renewed several times during the load.
        var timeToLive = TimeSpan.FromSeconds(4);
        await using var client = new CoordinationClient(
            raft, new CoordinationSettings { TimeToLive = timeToLive, RequestTimeout = TimeSpan.FromMinutes(1) });
        var held = await Task.WhenAll(Enumerable.Range(0, Locks).Select(number => client.AcquireAsync($"lock {number}")));

        var (clock, added) = (Stopwatch.StartNew(), 0);
        while (added == 0 || clock.Elapsed < timeToLive * 1.5)
        {
            var round = Stopwatch.StartNew();
            await Task.WhenAll(Enumerable.Range(0, Commands).Select(_ => client.AddAsync("done", 1)));
            added += Commands;
            group.Log($"{Commands} commands took {round.Elapsed}");
            Assert.All(held, static heldLock => Assert.True(heldLock!.IsHeld));
        }

        Assert.Equal(added, await client.AddAsync("done", 0));
    }
}
