using System.Diagnostics;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>Kills (kill -9) one or all servers at random moments. <c>RAFT_TEST_KILLS</c> sets how often.</summary>
[Collection(ProcessGroup.RestartCollection)]
[Trait("Category", ProcessGroup.Category)]
public sealed class KillTests(ITestOutputHelper output)
{
    // The final checks read each server's whole log, and a slow run lasts long enough for a periodic snapshot.
    private const string NoCompaction = "raft.snapshots { trailing-entries = 10000000, trailing-bytes = 1GiB }\n";

    [Fact]
    [Trait("Category", ProcessGroup.Smoke)]
    [Trait("Category", ProcessGroup.Gate)]
    public async Task Killing_servers_under_load_neither_loses_nor_duplicates_writes()
    {
        var rounds = int.TryParse(Environment.GetEnvironmentVariable("RAFT_TEST_KILLS"), out var wanted) ? wanted : 4;
        var random = new Random(TestSeed.Value);
        using var group = new HostGroup(
            output, static options => options with { Configuration = options.Configuration + NoCompaction });
        await group.StartAsync();
        await using (var load = new WriteLoad(group.Hosts, isHeavy: true))
        {
            for (var round = 0; round < rounds; round++)
            {
                await load.ProgressAsync(group);
                await Task.Delay(random.Next(300));
                var clock = Stopwatch.StartNew();
                HostProcess[] killed = round % 4 == 3
                    ? [.. group.Hosts]
                    : [round % 2 == 0 ? await group.LeaderAsync() : group.Hosts[random.Next(3)]];
                Array.ForEach(killed, static host => host.Kill());

                // Restart before the others detect the failure, during the election, or well after it.
                await Task.Delay(random.Next(4) * 500);
                Array.ForEach(killed, static host => host.Start());
                await group.LeaderAsync();
                await load.PauseAsync();
                load.Check(await group.ConvergedAsync(load.LastIndex));
                load.Resume();
                group.Log(
                    $"round {round}: killed {string.Join(' ', killed.Select(static host => host.Id))}, converged after "
                        + $"{clock.Elapsed}; {load}");
            }

            await load.PauseAsync();
            load.Check(await group.ConvergedAsync(load.LastIndex));
            await load.CheckListsAsync(group);
            Assert.True(load.Acknowledged > rounds * 20);
            Assert.All(
                group.Hosts,
                static host => Assert.DoesNotContain("Cannot find serializer", host.Output, StringComparison.Ordinal));
            var committed = (await group.Hosts[0].Client.StatusAsync())!.CommitIndex;
            var exits = await Task.WhenAll(group.Hosts.Select(static host => host.TerminateAsync()));
            Assert.All(exits, static code => Assert.Equal(0, code));

            var logs = group.Hosts.Select(static host => new JournalFile(host).Writes()).ToArray();
            Assert.All(logs, load.Check);
            Assert.All(
                logs,
                log => Assert.Equal(
                    logs[0].Where(write => write.Index <= committed), log.Where(write => write.Index <= committed)));
        }
    }
}
