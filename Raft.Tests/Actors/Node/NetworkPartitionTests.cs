using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node;

/// <summary>
/// Tests a group under network partitions, and that it recovers without intervention once the network heals.
/// </summary>
public sealed class NetworkPartitionTests(ITestOutputHelper output) : GroupTest(output, TestTime.Real)
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Isolating_each_server_in_turn_loses_no_acknowledged_command()
    {
        StartGroup(3);
        await Leader();
        var acknowledged = new List<string>();
        for (var number = 1; number <= 3; number++)
        {
            Network.Isolate(Id(number));
            var others = Servers.Where(server => server.Id != Id(number)).ToArray();
            var leader = await LeaderAmong(others);
            await Apply(leader, $"without-{number}");
            acknowledged.Add($"without-{number}");
            Network.Heal();
            await AwaitAllApplied([.. acknowledged]);
        }
    }

    [Fact]
    [Trait("Category", SlowTest.Category)]
    public async Task Flapping_links_neither_lose_nor_duplicate_commands()
    {
        StartGroup(3);
        var acknowledged = new List<string>();
        for (var round = 0; round < 30; round++)
        {
            Network.Heal();
            var leader = await Leader();
            Network.Isolate(Id((round % 3) + 1));
            for (var i = 0; i < 5; i++)
            {
                var command = $"{round}.{i}";
                if (await Ask<object>(leader, new Apply(Bytes(command))) is Applied)
                {
                    acknowledged.Add(command);
                }
            }
        }

        Network.Heal();
        await Apply(await Leader(), "last");
        acknowledged.Add("last");
        await Eventually(() =>
        {
            string[] first = [.. Servers.First().Applied];
            Assert.Equal("last", first[^1]);
            Assert.All(Servers, server => Assert.Equal(first, server.Applied.AsEnumerable()));
            Assert.Equal(first.Length, first.Distinct().Count());
            Assert.Equal(acknowledged, first.Where(acknowledged.Contains));
            return Task.CompletedTask;
        });
    }

    [Fact]
    public async Task Replication_completes_despite_dropped_messages()
    {
        StartGroup(3);
        var leader = await Leader();
        var count = 0;
        Network.Drop(message => message is AppendEntries or AppendEntriesResponse && Interlocked.Increment(ref count) % 3 == 0);
        var commands = Enumerable.Range(0, 200).Select(static number => $"c{number}").ToArray();
        await Task.WhenAll(commands.Select(command => Apply(leader, command)));
        Network.Heal();
        await AwaitAllApplied(commands);
    }
}
