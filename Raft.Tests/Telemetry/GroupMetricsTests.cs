using Raft.TestKit;
using Raft.Tests.TestKit;

namespace Raft.Tests.Telemetry;

/// <summary>Tests the metrics that a group records in virtual time.</summary>
public sealed class GroupMetricsTests
{
    /// <summary>
    /// The group runs on the test's thread, so the thread ID separates its measurements from those of other tests.
    /// </summary>
    private readonly int _thread = Environment.CurrentManagedThreadId;

    [Fact]
    public void Failover_records_a_leader_change_on_each_survivor_and_one_won_election()
    {
        using var recorder = Listen();
        var group = NewGroup();
        var first = group.Leader;
        group.Apply(new Deposit("bob", 1));
        group.WaitForAgreement();
        var before = recorder.All.Count;

        group.Kill(first);
        group.Apply(new Deposit("bob", 1));
        group.WaitForAgreement();

        var after = recorder.All.Skip(before).ToArray();
        var survivors = group.Servers.Where(server => server != first).Order().ToArray();
        Assert.Equal(
            survivors,
            after.Where(static one => one.Name == "raft.leader.changes").Select(static one => one.Tags["server"]).Order());
        var won = Assert.Single(after, static one => one.Name == "raft.elections" && one.Tags["result"] == "won");
        Assert.Equal(group.Leader, won.Tags["server"]);
    }

    [Fact]
    public void Command_metrics_use_the_groups_virtual_clock_and_are_reproducible()
    {
        var first = Run();
        var second = Run();

        Assert.Equal(first.Select(static one => one.ToString()), second.Select(static one => one.ToString()));
        Assert.Equal(
            ["n1", "n2", "n3"],
            Of("raft.apply.batch").Select(static one => one.Tags["server"]).Distinct().Order());
        Assert.All(
            Of("raft.commit.duration", "raft.journal.write.duration", "raft.replication.rtt"),
            static one => Assert.InRange(one.Value, 0.000_001, 1));
        Assert.True(Of("raft.proposals.committed").Sum(static one => one.Value) >= 3);

        IEnumerable<Measured> Of(params string[] names) => first.Where(one => names.Contains(one.Name));

        Measured[] Run()
        {
            using var recorder = Listen();
            var group = NewGroup();
            for (var i = 0; i < 3; i++)
            {
                group.Apply(new Deposit("bob", 1));
            }

            group.WaitForAgreement();
            group.TakeSnapshot(group.Leader);
            Assert.Single(recorder.All, static one => one.Name == "raft.snapshot.duration" && one.Tags["activity"] == "take");
            return [.. recorder.All];
        }
    }

    private static RaftTestGroup NewGroup() => new(3, () => new Ledger(), typeof(Deposit));

    private MetricsRecorder Listen() => new(_ => Environment.CurrentManagedThreadId == _thread);
}
