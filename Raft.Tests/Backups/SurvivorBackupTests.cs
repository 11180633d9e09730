using Raft.Backups;
using Raft.Simulation.Product;
using Raft.Tests.Infrastructure;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Backups;

/// <summary>Tests that the backup of a group without a leader has the writes in its survivors' logs, or fails.</summary>
[Trait("Category", LongTest.Category)]
public sealed class SurvivorBackupTests
{
    [Theory]
    [InlineData("dictionary")]
    [InlineData("ledger")]
    [InlineData("durable")]
    [InlineData("entities")]
    [InlineData("typed")]
    public void Backup_of_a_restarted_survivor_fails_at_once_and_names_the_recovery(string feature) =>
        Run(feature, async (cluster, service) =>
        {
            var survivor = service.Group.Voters.First(voter => voter != service.Group.Leader);
            await AwaitUncommittedWriteAsync(survivor);
            cluster.Members.ForEach(cluster.Kill);

            // The leader's last messages, with its commit index, must be lost.
            await cluster.DelayAsync(TimeSpan.FromSeconds(1));
            cluster.Start(survivor.Id);
            await cluster.DelayAsync(TimeSpan.FromSeconds(3));
            Assert.True(HasWriteAfter(survivor, survivor.Node!.Value.CommitIndex, isDurable: true), $"{survivor}");

            await AssertRefusedAsync(cluster, service);
        });

    [Fact]
    public void Backup_of_a_follower_fails_if_it_has_not_learned_that_its_last_write_is_committed() =>
        Run("ledger", async (cluster, service) =>
        {
            var survivor = service.Group.Voters.First(voter => voter != service.Group.Leader);
            await AwaitUncommittedWriteAsync(survivor);

            // The commit index may already be on its way.
            var leader = service.Group.Leader!.Id;
            service.Hosts.Network.Cut(leader, survivor.Id);
            cluster.Members.FindAll(member => member != survivor.Id).ForEach(cluster.Kill);
            await cluster.DelayAsync(TimeSpan.FromSeconds(1));
            service.Hosts.Network.Heal(leader, survivor.Id);
            Assert.True(HasWriteAfter(survivor, survivor.Node!.Value.CommitIndex, isDurable: true), $"{survivor}");

            await AssertRefusedAsync(cluster, service);
        });

    [Fact]
    public void Backup_of_a_deposed_leader_needs_none_of_the_writes_that_it_never_committed() =>
        Run("ledger", async (cluster, service) =>
        {
            var survivor = service.Group.Leader!;
            cluster.Members.FindAll(member => member != survivor.Id).ForEach(cluster.Kill);
            await cluster.TryAsync(LedgerService.AppendAsync(service.Admin, service.Keys[0]));
            var committed = survivor.Node!.Value.CommitIndex;
            Assert.True(HasWriteAfter(survivor, committed, isDurable: false));

            Assert.Equal(committed, (await BackupFile.WriteAsync(cluster, [service], allowsStale: true)).Index);
        });

    private static async Task AwaitUncommittedWriteAsync(Replica follower)
    {
        while (!HasWriteAfter(follower, follower.Node!.Value.CommitIndex, isDurable: true))
        {
            await follower.Cluster.DelayAsync(TimeSpan.FromMilliseconds(1));
        }
    }

    private static bool HasWriteAfter(Replica replica, long index, bool isDurable)
    {
        var node = replica.Node!.Value;
        for (var later = index + 1; later <= (isDurable ? node.DurableIndex : node.Log.LastIndex); later++)
        {
            if (node.Log.SlotAt(later).Kind is EntryKind.Command or EntryKind.Transaction)
            {
                return true;
            }
        }

        return false;
    }

    private static async Task AssertRefusedAsync(SimulatedCluster cluster, Service service)
    {
        var failure = await Assert.ThrowsAsync<BackupException>(
            () => BackupFile.WriteAsync(cluster, [service], allowsStale: true));
        Assert.Contains("raftctl offline recover", failure.Message);
        Assert.True(Assert.IsType<RaftRequestException>(failure.InnerException).IsPermanent);
    }
}
