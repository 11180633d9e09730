using Raft.Actors.StateMachine.Replica;
using Raft.Simulation.Product;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Actors.Node.Consensus.Snapshots;

/// <summary>Tests a forced recovery from a follower that has fetched the leader's state, but not the entries up to it.</summary>
public sealed class StateAdoptionTests
{
    [Theory]
    [InlineData("durable", 0)]
    [InlineData("durable", 3)]
    [InlineData("durable", 12)]
    [InlineData("durable", 40)]
    [InlineData("entities", 0)]
    [InlineData("durable", 0, 2)]
    [InlineData("durable", 12, 3)]
    [InlineData("entities", 0, 2)]
    public void Recovery_continues_from_a_state_that_is_ahead_of_its_log(
        string feature, int crashAfterMilliseconds, int recoveries = 1) =>
        Run(feature, async (cluster, service) =>
        {
            var group = service.Group;
            var survivor = group.Voters.First(one => one != group.Leader);
            var lastBefore = survivor.Node!.Value.Log.LastIndex;
            await FallBehindAsync(survivor);
            await cluster.UntilAsync(() => group.Leader?.Node?.LastApplied > group.Leader?.Disk.Audit().Snapshots[0].Index + 2);
            cluster.Start(survivor.Id);
            while (!(survivor.Node?.Log.BaseIndex > lastBefore))
            {
                await cluster.DelayAsync(TimeSpan.FromMicroseconds(100));
            }

            var rewind = RecoveryActions.BeginRewind(service, key => service.Peek(survivor, key));
            RecoveryActions.Lose(group, survivor);
            RecoveryActions.RecoverOffline(survivor);
            var adopted = Bookmark.Read(survivor.Disk.State.Synced!.Bookmark, out _);
            var stateIndex = adopted.Index;
            Assert.True(stateIndex >= survivor.Disk.Audit().LastIndex, "the state is not ahead of the log");
            for (var repeated = 1; repeated < recoveries; repeated++)
            {
                RecoveryActions.RecoverOffline(survivor);
            }

            if (crashAfterMilliseconds > 0)
            {
                await cluster.DelayAsync(TimeSpan.FromMilliseconds(crashAfterMilliseconds));
                cluster.Kill(survivor.Id);
                cluster.Start(survivor.Id);
            }

            await cluster.UntilAsync(() => group.Leader?.Node?.LastApplied > stateIndex);

            // A new server's log ends with the checkpoint for a moment, and that of a returning one may end there too.
            var history = survivor.Disk.Audit().Configuration!.Configuration.Recoveries;
            Assert.False(history.Abandons(RecoveryHistory.None, adopted.Term, adopted.Index));
            Assert.True(history.Abandons(RecoveryHistory.None, adopted.Term, adopted.Index + 1));
            rewind.End = cluster.Now;
            service.IsRecovering = false;
        });
}
