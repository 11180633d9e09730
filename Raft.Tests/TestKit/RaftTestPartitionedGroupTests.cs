using Raft.TestKit;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.TestKit;

public sealed class RaftTestPartitionedGroupTests
{
    private static readonly string[] Keys = [.. Enumerable.Range(0, 12).Select(static number => $"key-{number}")];

    [Fact]
    public void State_survives_a_split_a_merge_and_the_loss_of_a_server()
    {
        var group = new RaftTestPartitionedGroup(3, 1, static () => new Counts(losesStateOnRestore: false));
        Assert.All(Keys, key => Assert.Equal(1L, group.Apply(key, key)));

        group.Split(1);
        Assert.Equal([1, 2], group.Map.Owners.Distinct());
        group.Kill("n1");
        Assert.All(Keys, key => Assert.Equal(2L, group.Apply(key, key)));
        group.Start("n1");
        group.Merge(from: 1, into: 2);

        Assert.Equal(2, Assert.Single(group.Map.Partitions).Id);
        Assert.All(Keys, key => Assert.Equal(2L, group.Read(key, key)));
    }

    [Fact]
    public void Split_exposes_a_snapshot_that_loses_state()
    {
        var group = new RaftTestPartitionedGroup(1, 1, static () => new Counts(losesStateOnRestore: true));
        Array.ForEach(Keys, key => group.Apply(key, key));

        group.Split(1);

        Assert.Contains(Keys, key => group.Read(key, key) is 0L);
    }

    [Fact]
    public async Task Client_fails_without_a_majority_and_works_after_the_network_heals()
    {
        var group = new RaftTestPartitionedGroup(3, 2, static () => new Market.Tally());
        var client = group.Client("a");
        var increment = new Market.Increment("a");
        group.Isolate("n1");
        group.Isolate("n2");
        group.Advance(TimeSpan.FromSeconds(5));

        var failure = await Assert.ThrowsAsync<RaftRequestException>(() => client.ApplyAsync(increment));
        Assert.Equal(RaftOutcome.NotDone, failure.Outcome);

        group.Reconnect("n1");
        group.Reconnect("n2");
        Assert.Equal(1, await client.ApplyAsync(increment));
        Assert.Throws<RaftRequestException>(() => group.Merge(1, 99));
    }

    private sealed class Counts(bool losesStateOnRestore) : IStateMachine
    {
        private Dictionary<string, long> _counts = [];

        public object? Apply(in Command command) =>
            command.Value is string key ? _counts[key] = _counts.GetValueOrDefault(key) + 1 : null;

        public object? Query(object query) => _counts.GetValueOrDefault((string)query);

        public IStateMachineSnapshot TakeSnapshot() => JsonSnapshot.Of(_counts);

        public IStateMachineRestore BeginRestore() =>
            JsonSnapshot.Restore<Dictionary<string, long>>(counts => _counts = losesStateOnRestore ? [] : counts);
    }
}
