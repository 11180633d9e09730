using Raft.TestKit;
using Raft.Tests.TestKit;

namespace Raft.Tests.Actors.Common.Telemetry;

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
            after.Where(static measured => measured.Name == "raft.leader.changes")
                .Select(static measured => measured.Tags["server"])
                .Order());
        var won = Assert.Single(after, static measured => measured.Name == "raft.elections" && measured.Tags["result"] == "won");
        Assert.Equal(group.Leader, won.Tags["server"]);
    }

    [Fact]
    public void Command_metrics_use_the_groups_virtual_clock_and_are_reproducible()
    {
        var first = Run();
        var second = Run();

        Assert.Equal(first.Select(static measured => measured.ToString()), second.Select(static measured => measured.ToString()));
        Assert.Equal(
            ["n1", "n2", "n3"],
            Of("raft.apply.batch").Select(static measured => measured.Tags["server"]).Distinct().Order());
        Assert.All(
            Of("raft.commit.duration", "raft.journal.write.duration", "raft.replication.rtt"),
            static measured => Assert.InRange(measured.Value, 0.000_001, 1));
        Assert.True(Of("raft.proposals.committed").Sum(static measured => measured.Value) >= 3);

        IEnumerable<Measured> Of(params string[] names) => first.Where(measured => names.Contains(measured.Name));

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
            Assert.Single(
                recorder.All,
                static measured => measured.Name == "raft.snapshot.duration" && measured.Tags["activity"] == "take");
            return [.. recorder.All];
        }
    }

    private static RaftTestGroup NewGroup() => new(3, () => new Ledger(), typeof(Deposit));

    private MetricsRecorder Listen() => new(_ => Environment.CurrentManagedThreadId == _thread);
}
