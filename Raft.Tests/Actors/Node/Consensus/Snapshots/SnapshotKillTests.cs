using System.Diagnostics;
using Raft.Tests.Processes;

namespace Raft.Tests.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Kills a server (kill -9) in each phase of taking or installing a snapshot. It must restart with the old state or the new
/// one, never a mix.
/// </summary>
[Collection(ProcessGroup.Name)]
[Trait("Category", ProcessGroup.Category)]
public sealed class SnapshotKillTests(ITestOutputHelper output)
{
    // The kill times, in tenths of the time that taking a snapshot takes. The last one falls after that, while the snapshot is
    // recorded in the journal and the log is compacted. An even number kills the leader, and an odd one a follower.
    private static readonly int[] TakingKillTimes = [4, 9, 12];

    // The time that installing takes includes the follower's start, so earlier kills would precede the transfer.
    private static readonly int[] InstallingKillTimes = [7, 8];

    private static readonly string LargeValue = new('x', 64 * 1024);

    [Fact]
    public async Task Server_killed_while_taking_a_snapshot_restarts_with_its_complete_state()
    {
        using var group = new HostGroup(output, WithManualSnapshots);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await FillAsync(group, load);
        var duration = await TakeSnapshotAsync(await group.LeaderAsync());
        group.Log($"taking a snapshot took {duration}");
        foreach (var tenths in TakingKillTimes)
        {
            await load.ProgressAsync(group);
            var leader = await group.LeaderAsync();
            var victim = tenths % 2 == 0 ? leader : group.Hosts.First(host => host != leader);
            var taking = victim.Client.AdministerAsync(HttpMethod.Post, "/snapshots");
            await Task.Delay(duration * tenths / 10);
            victim.Kill();
            await taking;
            victim.Start();
            await group.LeaderAsync();
            await AssertNoWriteLostAsync(group, load);
            group.Log($"killed {victim.Id} after {tenths}/10; {load}");
        }

        Assert.All(await Task.WhenAll(group.Hosts.Select(TakeSnapshotAsync)), static taken => Assert.True(taken > TimeSpan.Zero));
    }

    [Fact]
    public async Task Snapshot_installation_completes_after_the_follower_or_leader_is_killed_during_it()
    {
        using var group = new HostGroup(output, WithManualSnapshots);
        await group.StartAsync();
        await using var load = new WriteLoad(group.Hosts);
        await FillAsync(group, load);
        var first = await group.LeaderAsync();
        var follower = group.Hosts.First(host => host != first);
        var duration = await InstallAsync(group, load, follower, static () => Task.CompletedTask);
        group.Log($"installing a snapshot and converging took {duration}");
        foreach (var tenths in InstallingKillTimes)
        {
            var leader = await group.LeaderAsync();
            follower = group.Hosts.First(host => host != leader);
            var victim = tenths % 2 == 0 ? leader : follower;
            await InstallAsync(group, load, follower, async () =>
            {
                await Task.Delay(duration * tenths / 10);
                victim.Kill();
                victim.Start();
            });
            group.Log($"killed {victim.Id}, the {(victim == leader ? "leader" : "follower")}, after {tenths}/10; {load}");
        }
    }

    /// <summary>
    /// Stops a follower until the others have compacted the entries that it needs, restarts it, and returns the time it took
    /// to catch up.
    /// </summary>
    private static async Task<TimeSpan> InstallAsync(
        HostGroup group, WriteLoad load, HostProcess follower, Func<Task> meanwhile)
    {
        follower.Kill();
        var others = group.Hosts.Where(host => host != follower).ToArray();
        await group.LeaderAsync(others);
        await load.ProgressAsync(group, 100);
        foreach (var other in others)
        {
            await TakeSnapshotAsync(other);
        }

        await load.ProgressAsync(group, 50);
        var sent = CountSnapshotTransfers(group);
        var clock = Stopwatch.StartNew();
        follower.Start();
        await meanwhile();
        await AssertNoWriteLostAsync(group, load);
        Assert.True(CountSnapshotTransfers(group) > sent, "no snapshot was sent");
        return clock.Elapsed;
    }

    private static int CountSnapshotTransfers(HostGroup group) =>
        group.Hosts.Sum(static host => host.Output.Split("started receiving a snapshot").Length - 1);

    private static HostOptions WithManualSnapshots(HostOptions options) => options with
    {
        Configuration = options.Configuration
            + "raft.snapshots { interval = 1h, threshold-entries = 1000000, threshold-bytes = 10GiB, trailing-entries = 10 }\n",
    };

    private static async Task FillAsync(HostGroup group, WriteLoad load)
    {
        await load.ProgressAsync(group);
        var leader = await group.LeaderAsync();
        await Parallel.ForAsync(0, 300, new ParallelOptions { MaxDegreeOfParallelism = 8 }, async (number, _) =>
        {
            var response = await leader.Client.PutAsync($"x{number:D4}", LargeValue);
            Assert.Equal(KnownOutcome.Done, response.Outcome);
        });
    }

    private static async Task<TimeSpan> TakeSnapshotAsync(HostProcess host)
    {
        var clock = Stopwatch.StartNew();
        var response = await host.Client.AdministerAsync(HttpMethod.Post, "/snapshots");
        Assert.True(response.Status == 200, $"{host.Id}: {response}");
        return clock.Elapsed;
    }

    private static async Task AssertNoWriteLostAsync(HostGroup group, WriteLoad load)
    {
        await load.ProgressAsync(group);
        await load.PauseAsync();
        load.Check(await group.ConvergedAsync(load.LastIndex, prefix: "w"));
        Assert.Equal(300, (await group.ConvergedAsync(load.LastIndex, prefix: "x")).Keys.Count);
        load.Resume();
    }
}
