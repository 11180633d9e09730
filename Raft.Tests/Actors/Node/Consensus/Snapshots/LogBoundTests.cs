using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Tests that the log stops growing at its size limit while no snapshot allows compaction, and resumes once one does.
/// </summary>
public sealed class LogBoundTests(ITestOutputHelper output) : GroupTest(output)
{
    private const int LogByteLimit = 4000;

    private protected override RaftSettings SettingsOf(int number, int size)
    {
        var settings = base.SettingsOf(number, size);
        return settings with
        {
            Snapshots = new SnapshotSettings
            {
                Plugin = $"test-snapshots.n{number}",
                ThresholdBytes = 1000,
                TrailingBytes = 200,
                Interval = TimeSpan.FromMilliseconds(100),
                MaxLogBytes = LogByteLimit,
            },
            Replication = settings.Replication with { MaxEntriesPerMessage = 5 },
        };
    }

    [Fact]
    public async Task Leader_with_a_full_log_admits_no_commands_until_a_snapshot_is_stored()
    {
        StartGroup(1);
        var leader = await Leader();
        leader.Snapshots.OnSave = static _ => throw new IOException("the test's disk is full");

        var accepted = 0;
        while (await Ask<object>(leader, new Apply(new byte[100])) is Applied)
        {
            Assert.InRange(++accepted, 0, LogByteLimit / 100);
        }

        Assert.InRange(accepted, 20, LogByteLimit / 100);
        Assert.IsType<Overloaded>(await Ask<object>(leader, new Apply(new byte[100])));
        var queued = Send(leader, "waits", new Apply(Bytes("waits")) { EnqueueTimeout = WaitTimeout });
        leader.Snapshots.OnSave = null;
        Assert.IsType<Applied>(await ResponseTo(queued));
        Assert.IsType<Applied>(await Ask<object>(leader, new Apply(new byte[100])));
    }

    [Fact]
    public async Task Follower_with_a_full_log_accepts_no_entries_until_a_snapshot_and_does_not_block_commits()
    {
        StartGroup(3);
        var leader = await Leader();
        var follower = Servers.First(server => server.Id != leader.Id);
        follower.Snapshots.OnSave = static _ => throw new IOException("the test's disk is full");

        // The leader's log can fill up too, so each command may have to wait until the leader has taken a snapshot.
        for (var i = 0; i < 200; i++)
        {
            Assert.IsType<Applied>(await Ask<object>(leader, new Apply(new byte[100]) { EnqueueTimeout = WaitTimeout }));
        }

        var (ahead, behind) = (await StatusOf(leader), await StatusOf(follower));
        Assert.InRange(behind.LastLogIndex, 20, ahead.LastLogIndex - 100);

        // The follower applies the entries that it knows are committed. That may exclude its last entries, because the leader
        // now sends only snapshots.
        await Eventually(async () => Assert.InRange((await StatusOf(follower)).LastApplied, 20, behind.LastLogIndex));
        Assert.Equal(ahead.Term, behind.Term);

        follower.Snapshots.OnSave = null;
        await Eventually(async () => Assert.Equal((await StatusOf(leader)).LastApplied, (await StatusOf(follower)).LastApplied));
        Assert.Equal(ahead.Term, (await StatusOf(leader)).Term);
    }
}
