using Raft.Tests.Infrastructure;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests the lag that servers report while the store refuses writes. The simulation checks each report.</summary>
public sealed class ArchiveLagTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public void Follower_does_not_pass_off_the_unknown_lag_of_a_restarted_leader_as_known() => ScriptedCluster.Run(
        "ledger",
        static async (cluster, service) =>
        {
            await cluster.UntilAsync(() => service.Archiving!.FindUnhealthy() is null);
            var group = service.Group;
            var first = group.Leader!;
            var follower = group.Voters.First(voter => voter != first);
            cluster.Bucket.RefusesWrites = true;
            await cluster.DelayAsync(TimeSpan.FromSeconds(3));

            // A restarted process counts the lag from its start, and says that it does not know better.
            cluster.Kill(first.Id);
            cluster.Start(first.Id);
            foreach (var leader in new[] { first, follower })
            {
                while (group.Leader != leader)
                {
                    await cluster.TryAsync(service.Admin.RequestAsync<IRaftReply>(new TransferLeadership(leader.Id)));
                    await cluster.PauseAsync();
                }

                await cluster.DelayAsync(TimeSpan.FromSeconds(3));
            }

            cluster.Bucket.RefusesWrites = false;
        },
        isArchived: true);
}
