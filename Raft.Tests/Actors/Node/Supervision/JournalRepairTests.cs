using Raft.Actors.Node.Supervision;

namespace Raft.Tests.Actors.Node.Supervision;

public sealed class JournalRepairTests
{
    private static readonly RaftSettings Settings = new() { Group = "g", ServerId = new ServerId("n1") };
    private static readonly Heartbeat Beat = new(new PeerHeader(ProtocolVersion.Current, "g", new("n2"), new("n1"), 7), 1);

    [Fact]
    public void Lasting_leader_starts_one_repair_and_another_after_a_refusal()
    {
        var repair = new JournalRepair(Settings, isOutvoted: false);

        Assert.Equal(1, CountRepairs(repair, static _ => Beat));
        repair.OnRefused("the disk is full");

        Assert.EndsWith("the disk is full", repair.Status, StringComparison.Ordinal);
        Assert.Equal(1, CountRepairs(repair, static _ => Beat));
    }

    [Fact]
    public void Leader_that_is_brief_paused_damaged_or_foreign_starts_no_repair() => Assert.All<Func<int, Heartbeat?>>(
        [
            static step => Beat with { Header = Beat.Header with { Term = step / 4 } },
            static step => step % 8 == 0 ? Beat : null,
            static _ => Beat with { IsLeaderUntrusted = true },
            static _ => Beat with { Header = Beat.Header with { To = new("n3") } },
        ],
        static heartbeats => Assert.Equal(0, CountRepairs(new JournalRepair(Settings, isOutvoted: false), heartbeats)));

    [Fact]
    public void Server_that_must_not_start_empty_says_so_and_keeps_its_journal() => Assert.All<JournalRepair>(
        [
            new(Settings, isOutvoted: true),
            new(Settings with { InitialConfiguration = new([new Server(Settings.ServerId, "akka.tcp://raft@a:1")]) }, false),
            new(Settings with { Membership = new() { ReplaceLostJournals = false } }, false),
        ],
        static repair =>
        {
            Assert.Equal(0, CountRepairs(repair, static _ => Beat));
            Assert.Contains("cannot repair", repair.Status, StringComparison.Ordinal);
        });

    private static int CountRepairs(JournalRepair repair, Func<int, Heartbeat?> heartbeatAt) => Enumerable.Range(0, 20)
        .Count(step => heartbeatAt(step) is { } heartbeat && repair.OnHeartbeat(heartbeat, step * Settings.HeartbeatTimeout / 2));
}
