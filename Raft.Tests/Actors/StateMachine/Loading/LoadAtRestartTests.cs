using Raft.Tests.Actors.Node.Consensus.Snapshots;

namespace Raft.Tests.Actors.StateMachine.Loading;

/// <summary>Tests which snapshot a server loads when it starts.</summary>
public sealed class LoadAtRestartTests(ITestOutputHelper output) : SnapshotTest(output)
{
    [Fact]
    public async Task Restarted_server_restores_the_snapshot_and_replays_only_later_entries()
    {
        StartGroup(1);
        await ApplyMany(await Leader(), 10);
        await TakeSnapshot(this[1]);
        await Apply(this[1], "after");
        await StopAsync(this[1]);

        StartServer(SettingsOf(1, 1));
        await Apply(await Leader(), "later");

        // Since its restart, the server has applied only the entries after the snapshot, but its state includes all commands.
        Assert.Equal(["after", "later"], this[1].Applied.AsEnumerable());
        await AssertState(this[1], [.. Commands(10), "after", "later"]);
    }

    [Fact]
    public async Task Snapshot_is_not_restored_at_startup_when_RestoreOnStart_is_off()
    {
        SnapshotOptions = SnapshotOptions with { RestoreOnStart = false };
        StartGroup(1);
        await ApplyMany(await Leader(), 10);
        await TakeSnapshot(this[1]);
        await StopAsync(this[1]);

        StartServer(SettingsOf(1, 1));
        await Apply(await Leader(), "later");

        await AssertState(this[1], ["later"]);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_falls_back_to_an_older_snapshot_if_the_newest_is_damaged(bool isLost)
    {
        SnapshotOptions = SnapshotOptions with { TrailingEntries = 100 };
        StartGroup(1);
        var leader = await Leader();
        await ApplyMany(leader, 10);
        var older = await TakeSnapshot(leader);
        await Apply(leader, "between");
        await TakeSnapshot(leader);
        await Apply(leader, "after");
        await StopAsync(this[1]);
        Damage(leader, number: 2, isLost);

        StartServer(SettingsOf(1, 1));
        await Apply(await Leader(), "later");

        Assert.Equal(["between", "after", "later"], this[1].Applied.AsEnumerable());
        await AssertState(this[1], [.. Commands(10), "between", "after", "later"]);
        Assert.Equal(older.Index, (await StatusOf(this[1])).Snapshot.Index);
    }

    [Theory]
    [InlineData(true)]
    [InlineData(false)]
    public async Task Server_whose_only_snapshot_is_damaged_serves_no_reads_until_the_leader_sends_one(bool isLost)
    {
        StartGroup(3);
        var leader = await Leader();
        await ApplyMany(leader, 40);
        var damaged = Servers.First(server => server.Id != leader.Id);
        await Eventually(async () => Assert.Equal((await StatusOf(leader)).CommitIndex, (await StatusOf(damaged)).LastApplied));
        await TakeSnapshot(damaged);
        await StopAsync(damaged);
        Damage(damaged, number: 1, isLost);
        Network.Drop(static message => message is InstallSnapshot);
        var number = int.Parse(damaged.Id.Value[1..], System.Globalization.CultureInfo.InvariantCulture);
        StartServer(SettingsOf(number, 3));

        // The server acknowledges entries because its log is intact, but serves no queries because it has no state.
        await Apply(leader, "meanwhile");
        await Eventually(
            async () => Assert.Equal((await StatusOf(leader)).LastLogIndex, (await StatusOf(this[number])).DurableIndex));
        Assert.IsType<Unavailable>(await Ask<object>(this[number], new Read(Bytes(""), ReadConsistency.Stale)));
        Assert.Equal(0, (await StatusOf(this[number])).LastApplied);

        Network.Heal();
        await ApplyAndAwaitState([.. Commands(40), "meanwhile", "last"], leader, "last");
    }
}
