using Raft.Actors.StateMachine.Outbox;
using Raft.TestKit;
using Raft.TestKit.Groups;
using Raft.TestKit.World;
using Raft.Tests.StateMachine.Typed;

namespace Raft.Tests.StateMachine.Outbox;

public sealed class OutboxTests
{
    [Fact]
    public void Replay_repeats_no_confirmed_message()
    {
        var group = new RaftTestGroup(3, static () => new Planner());
        group.Apply(new Post("a"));
        group.Apply(new Post("b"));
        Assert.Equal(2, group.GetDelivered<Letter>().Count);

        group.Servers.ToList().ForEach(group.Kill);
        group.Servers.ToList().ForEach(group.Start);
        group.Apply(new Post("c"));

        Assert.Equal(["a", "b", "c"], group.GetDelivered<Letter>().Select(static message => message.Body.Text));
    }

    [Fact]
    public void Next_leader_repeats_an_unconfirmed_message_with_the_same_ID()
    {
        var ids = new List<string>();
        var world = new SimulatedWorld(1, new Trace(false), new Planner().MessageTypes) { Logged = static (_, _) => { } };
        var hanging = new OutboxTarget("test", (delivery, _) =>
        {
            ids.Add(delivery.Id);
            return new TaskCompletionSource().Task;
        });
        var group = new SimulatedGroup(world, new GroupPlan { Servers = 3, Outbox = hanging }, static _ => new Planner());
        world.RunUntil(TimeSpan.FromSeconds(10));
        group.Ask(group.Leader!, new Apply(new Post("a")), static _ => { });
        world.RunUntil(TimeSpan.FromSeconds(11));
        var first = Assert.Single(ids);

        group.Kill(group.Leader!);
        world.RunUntil(TimeSpan.FromSeconds(20));

        Assert.Equal([first, first], ids);
    }

    [Fact]
    public void Messages_of_different_slots_have_different_IDs()
    {
        var group = new RaftTestPartitionedGroup(3, 2, static () => new Planner());
        string[] keys = ["ann", "bob", "cleo", "dan", "eve", "finn"];
        Array.ForEach(keys, key => group.Apply(key, new Post(key)));
        group.Merge(from: 1, into: 2);
        Array.ForEach(keys, key => group.Apply(key, new Post(key.ToUpperInvariant())));

        var deliveries = group.GetDelivered<Letter>();

        Assert.Equal(12, deliveries.DistinctBy(static message => message.Body).Count());
        Assert.Equal(12, deliveries.DistinctBy(static message => message.Id).Count());
    }
}
