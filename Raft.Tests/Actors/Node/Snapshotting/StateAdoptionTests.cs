using Raft.Actors.StateMachine.Replica;
using Raft.Simulation.Product;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Node.Snapshotting;

/// <summary>Tests a forced recovery from a follower that has fetched the leader's state, but not the entries up to it.</summary>
public sealed class StateAdoptionTests
{
    [Theory]
    [InlineData("durable", 0)]
    [InlineData("durable", 3)]
    [InlineData("durable", 12)]
    [InlineData("durable", 40)]
    [InlineData("entities", 0)]
    public void Recovery_continues_from_a_state_that_is_ahead_of_its_log(string feature, int crashAfterMilliseconds) =>
        Run(feature, 0, async (cluster, service) =>
        {
            var group = service.Root;
            var survivor = group.Voters.First(one => one != group.Leader);
            var lastBefore = survivor.Node!.Value.Log.LastIndex;
            await FallBehindAsync(survivor);
            await cluster.UntilAsync(() => group.Leader?.Node?.LastApplied > group.Leader?.Disk.Audit().Snapshots[0].Index + 2);
            cluster.Start(survivor.Id);
            while (!(survivor.Node?.Log.BaseIndex > lastBefore))
            {
                await cluster.DelayAsync(TimeSpan.FromMicroseconds(100));
            }

            var rewind = RecoveryActions.BeginRewind(service, service.Keys, key => service.Peek(survivor, key));
            RecoveryActions.Lose(group, survivor);
            RecoveryActions.RecoverOffline(survivor);
            var stateIndex = Bookmark.Read(survivor.Disk.State.Synced!.Bookmark, out _).Index;
            Assert.True(stateIndex >= survivor.Disk.Audit().LastIndex, "the state is not ahead of the log");
            if (crashAfterMilliseconds > 0)
            {
                await cluster.DelayAsync(TimeSpan.FromMilliseconds(crashAfterMilliseconds));
                cluster.Kill(survivor.Id);
                cluster.Start(survivor.Id);
            }

            await cluster.UntilAsync(() => group.Leader?.Node?.LastApplied > stateIndex);
            rewind.End = cluster.Now;
            service.IsRecovering = false;
        });
}
