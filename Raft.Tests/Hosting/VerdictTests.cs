using Raft.Actors.Servers.Health;
using Raft.Tests.Client;

namespace Raft.Tests.Hosting;

public sealed class VerdictTests
{
    [Theory]
    [InlineData(5, "recover from n2 ")]
    [InlineData(6, "no survivor is the newest in all: a from n1, b from n2 ")]
    public void Lost_quorum_names_a_survivor_that_is_the_newest_in_every_group(long lastIndex, string advice)
    {
        var cluster = new ClusterHealth([Survivors("a", lastIndex, 5), Survivors("b", 5, 9)]);

        Assert.Contains(advice, cluster.Verdict, StringComparison.Ordinal);
    }

    private static GroupHealth Survivors(string group, params long[] lastIndexes)
    {
        Server[] members = [.. Enumerable.Range(1, 5).Select(static n => new Server(new($"n{n}"), $"akka.tcp://raft@n{n}:1"))];
        var statuses = lastIndexes.Select(
            (last, position) => Statuses.Of($"n{position + 1}", RaftRole.PreCandidate, 2, members) with { LastLogIndex = last });
        return GroupHealth.Of(group, [.. statuses]);
    }
}
