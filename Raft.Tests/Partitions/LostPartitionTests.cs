using Raft.Partitions.Planning;
using static Raft.Tests.Infrastructure.ScriptedCluster;

namespace Raft.Tests.Partitions;

/// <summary>Tests when a partition counts as lost.</summary>
public sealed class LostPartitionTests
{
    [Fact]
    public void Replica_that_lost_its_disk_and_caught_up_does_not_count_toward_a_majority() =>
        Run("sharded", 1, seconds: 20, script: async (_, service) =>
        {
            var map = service.State.Map;
            using var partition = service.Partitions!.Connect(map, 1);
            var status = await partition.Client.RequestAsync<RaftStatus>(new GetStatus());

            Assert.Null(FindWithSecondReplica(JournalOf(N2)));
            Assert.NotNull(FindWithSecondReplica(new JournalIdentity(7)));

            JournalIdentity JournalOf(ServerId server) => status.Configuration.Find(server)!.Journal;

            LostPartition? FindWithSecondReplica(JournalIdentity journal)
            {
                var survey = new Survey(TimeSpan.Zero);
                survey.Record(1, status with { Role = RaftRole.Follower, ServerId = N1, Journal = JournalOf(N1) });
                survey.Record(1, status with { Role = RaftRole.Follower, ServerId = N2, Journal = journal });
                survey.EndRound(map, TimeSpan.Zero);
                return LostPartition.Find(map, survey, 1, out var _);
            }
        });
}
