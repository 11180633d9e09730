using Raft.Partitions;
using Raft.Partitions.Planning;

namespace Raft.Tests.Partitions;

public sealed class SurveyReportTests
{
    [Fact]
    public void Report_lists_leaders_load_unresponsive_servers_plans_and_what_they_wait_for()
    {
        ImmutableArray<string> servers = ["n1", "n2", "n3"];
        var partition = new Partition(1) { Replicas = servers, Wanted = servers, IsBootstrapped = true };
        var map = new PartitionMap
        {
            Servers = [.. servers.Select(static id => new PartitionServer(id, id) { Zone = string.Empty })],
            Partitions = [partition, partition with { Id = 2 }, new Partition(3)],
            Owners = [1, 2, 2, 2],
            Reshaping = new Reshaping(2, 3, [2, 3]),
        };
        var members = new Configuration([.. servers.Select(static id => new Server(new ServerId(id), $"akka.tcp://r@{id}:1"))]);
        var (survey, leader) = (new Survey(TimeSpan.Zero), new ServerId("n1"));
        for (var second = 1; second <= 2; second++)
        {
            for (var id = Partition.MapId; id <= 2; id++)
            {
                var index = 100 * id * second;
                var status = new RaftStatus(
                    "any", leader, RaftRole.Leader, 5, leader, leader, null, index, index, 1, index, 5, index, members, 0, null,
                    []);
                survey.Record(id, status);
                survey.Record(id, status with { ServerId = new ServerId("n2"), Role = RaftRole.Follower });
            }

            survey.EndRound(map, TimeSpan.FromSeconds(second));
        }

        var report = SurveyReport.Of(map, survey);

        Assert.Equal("n3", Assert.Single(report.SilentServers));
        Assert.Equal(
            [
                "n1|100|n3|transfer leadership to n2: the leader counts are uneven",
                "n1|200|n3|move 2 slots to 3, once 3 is bootstrapped",
                "|||bootstrap, once enough servers are up and in use",
            ],
            report.Partitions.Select(static partitionStatus =>
                $"{partitionStatus.Leader}|{partitionStatus.EntriesPerSecond:0}|"
                + $"{string.Join(',', partitionStatus.Behind)}|{partitionStatus.Plans.Single()}"));

        var draining = map with { Servers = map.Servers.SetItem(1, map.Servers[1] with { Use = ServerUse.None }) };

        Assert.Contains(
            "waiting for another server to take a replica: n2 is being drained",
            SurveyReport.Of(draining, survey).Partitions[0].Plans);
    }

    [Theory]
    [InlineData(Suffrage.Voter, "loading")]
    [InlineData(Suffrage.Nonvoter, null)]
    public void Replica_that_is_not_serving_has_a_problem_unless_it_is_a_new_nonvoter(Suffrage suffrage, string? problem)
    {
        var id = new ServerId("n2");
        var members = new Configuration(
            [new Server(new ServerId("n1"), "akka.tcp://r@n1:1"), new Server(id, "akka.tcp://r@n2:1", suffrage)]);
        var status = new RaftStatus("any", id, RaftRole.Follower, 5, id, default, null, 1, 1, 1, 1, 5, 1, members, 0, null, []);

        Assert.Equal(problem, Survey.ProblemOf(status with { NotServing = "loading" }));
    }
}
