using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Snapshots;

/// <summary>
/// Tests how a running group takes snapshots, retains them and sends them to followers.
/// docs/internals/hashicorp-raft.md lists the corresponding hashicorp/raft tests.
/// </summary>
public sealed class SnapshotTests(ITestOutputHelper output) : SnapshotTest(output)
{
    [Fact]
    public async Task Requested_snapshot_reports_its_index_term_and_size_and_compacts_the_log()
    {
        StartGroup(1);
        await ApplyMany(await Leader(), 10);

        var taken = await TakeSnapshot(this[1]);

        var status = await StatusOf(this[1]);
        Assert.Equal(
            (status.LastApplied, status.Term, new SnapshotStatus(taken.Index, taken.Term, taken.Size)),
            (taken.Index, taken.Term, status.Snapshot));
        Assert.InRange(taken.Size, 50, 2000);
        Assert.Equal(taken.Index - 3 + 1, (await StatusOf(this[1])).FirstLogIndex);
    }

    [Fact]
    public async Task Snapshot_is_not_taken_without_new_entries()
    {
        StartGroup(1);
        await ApplyMany(await Leader(), 3);
        await TakeSnapshot(this[1]);

        var refused = await Ask<object>(this[1], new TakeSnapshot());

        Assert.Equal(
            "no snapshot was taken: nothing is new since the last one", Assert.IsType<SnapshotNotTaken>(refused).Message);
    }

    /// <summary>A client gets its result before the node learns that the command is applied, and may ask at once.</summary>
    [Fact]
    public async Task Requested_snapshot_includes_a_command_whose_application_is_not_reported_yet()
    {
        StartGroup(1);
        await ApplyMany(await Leader(), 3);
        var previous = await TakeSnapshot(this[1]);
        MachineOf(this[1]).Suspend();
        Send(this[1], "new");
        await Eventually(async () => Assert.True((await StatusOf(this[1])).CommitIndex > previous.Index));

        var request = Send(this[1], "snapshot", new TakeSnapshot());
        await StatusOf(this[1]);
        MachineOf(this[1]).Resume();

        Assert.Equal(previous.Index + 1, Assert.IsType<SnapshotTaken>(await ResponseTo(request)).Index);
    }

    [Fact]
    public async Task Snapshot_is_taken_automatically_at_the_entry_or_byte_threshold()
    {
        SnapshotOptions = SnapshotOptions with { ThresholdEntries = 20, Interval = TimeSpan.FromMilliseconds(50) };
        StartGroup(1);
        await ApplyMany(await Leader(), 50);
        await Eventually(async () => Assert.InRange((await StatusOf(this[1])).Snapshot.Index, 20, 60));

        await StopAsync(this[1]);
        SnapshotOptions = SnapshotOptions with
        {
            ThresholdEntries = 1000,
            ThresholdBytes = 500,
            Interval = TimeSpan.FromHours(1),
        };
        StartServer(SettingsOf(1, 1));
        var before = (await StatusOf(await Leader())).LastApplied;
        await ApplyMany(this[1], 20);
        await Eventually(async () => Assert.InRange((await StatusOf(this[1])).Snapshot.Index, before, long.MaxValue));
    }

    [Fact]
    public async Task Only_the_configured_number_of_snapshots_is_retained()
    {
        StartGroup(1);
        var leader = await Leader();
        for (var i = 0; i < 5; i++)
        {
            await Apply(leader, $"{i}");
            await TakeSnapshot(leader);
        }

        await Eventually(() =>
        {
            Assert.Equal([4, 5], this[1].Snapshots.Numbers.AsEnumerable());
            return Task.CompletedTask;
        });
    }

    [Theory]
    [InlineData(1)]
    [InlineData(3)]
    public async Task Obsolete_snapshot_is_deleted_although_its_last_chunks_are_unreadable(int unreadable)
    {
        StartGroup(1);
        var leader = await Leader();
        await ApplyMany(leader, 40);
        await TakeSnapshot(leader);
        var chunks = leader.Snapshots.Saves;
        Enumerable.Range(0, unreadable).ToList().ForEach(back => leader.Snapshots.Corrupt(1, chunks - back));

        for (var i = 0; i < 2; i++)
        {
            await Apply(leader, $"{i}");
            await TakeSnapshot(leader);
        }

        await ElapseTime(TimeSpan.FromSeconds(1));
        Assert.Equal([2, 3], leader.Snapshots.Numbers.AsEnumerable());
    }

    [Fact]
    public async Task Follower_behind_the_compacted_log_gets_the_snapshot_and_the_later_entries()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        await ApplyMany(leader, 40);
        var taken = await TakeSnapshot(leader);
        await Apply(leader, "after");
        Network.Records = static message => message is InstallSnapshot;
        Network.Heal();

        await Eventually(async () => Assert.Equal((await StatusOf(leader)).CommitIndex, (await StatusOf(behind)).LastApplied));

        await AssertState(behind, [.. Commands(40), "after"]);
        Assert.InRange(Network.Delivered.Count, 5, int.MaxValue);
        var status = await StatusOf(behind);
        Assert.Equal((taken.Index, taken.Index + 1), (status.Snapshot.Index, status.FirstLogIndex));
        await Eventually(
            async () => Assert.Equal(
                ProgressState.Replicate,
                (await StatusOf(leader)).Followers.Single(follower => follower.ServerId == behind.Id).State));
        await ApplyAndAwaitState([.. Commands(40), "after", "last"], leader, "last");
    }

    [Fact]
    public async Task Snapshot_transfer_appears_in_the_status_and_resumes_after_an_interruption()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        await ApplyMany(leader, 200);
        var taken = await TakeSnapshot(leader);
        Network.Records = static message => message is InstallSnapshot;
        Network.Drop(message => message is InstallSnapshot install && install.Offset > taken.Size / 2);
        foreach (var other in Servers.Where(server => server.Id != behind.Id))
        {
            Network.Reconnect(other.Id, behind.Id);
        }

        await Eventually(async () =>
        {
            var transfer = (await StatusOf(leader)).Followers.Single(follower => follower.ServerId == behind.Id).Transfer;
            Assert.NotNull(transfer);
            Assert.InRange(transfer.Percent, 45, 60);
        });
        var before = Network.Delivered.Cast<InstallSnapshot>().Max(static install => install.Offset);
        var delivered = Network.Delivered.Count;
        Network.Heal();

        await ApplyAndAwaitState([.. Commands(200), "last"], leader, "last");
        Assert.All(
            Network.Delivered.Skip(delivered).Cast<InstallSnapshot>(),
            install => Assert.InRange(install.Offset, before - 400, taken.Size));
        Assert.Null((await StatusOf(leader)).Followers.Single(follower => follower.ServerId == behind.Id).Transfer);
    }

    [Fact]
    public async Task Slow_snapshot_transfer_delays_neither_heartbeats_nor_other_followers()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        await ApplyMany(leader, 40);
        await TakeSnapshot(leader);
        var saveGate = new TaskCompletionSource();
        behind.Snapshots.OnSave = _ => saveGate.Task.EndInline();
        Network.Heal();
        await Eventually(async () => Assert.NotNull(
            (await StatusOf(leader)).Followers.Single(follower => follower.ServerId == behind.Id).Transfer));
        var term = (await StatusOf(leader)).Term;

        for (var i = 0; i < 10; i++)
        {
            await Apply(leader, $"during {i}");
        }

        var follower = (await StatusOf(leader)).Followers.Single(other => other.ServerId == behind.Id);
        Assert.InRange(follower.LastContact!.Value, TimeSpan.Zero, leader.Settings.HeartbeatTimeout);
        Assert.NotNull(follower.Transfer);
        saveGate.CompleteIn(Sys);
        await ApplyAndAwaitState(
            [.. Commands(40), .. Enumerable.Range(0, 10).Select(static i => $"during {i}"), "last"], leader, "last");
        Assert.Equal(term, (await StatusOf(leader)).Term);
    }

    [Fact]
    public async Task Follower_that_lost_its_disk_gets_the_full_state_from_the_leader()
    {
        StartGroup(3);
        var leader = await Leader();
        await ApplyMany(leader, 40);
        await TakeSnapshot(leader);
        var old = Servers.First(server => server.Id != leader.Id);
        await StopAsync(old);

        // A different journal and snapshot store simulate an empty disk.
        var number = int.Parse(old.Id.Value[1..], System.Globalization.CultureInfo.InvariantCulture);
        var settings = SettingsOf(number, 3);
        StartServer(settings with
        {
            Journal = settings.Journal with { Plugin = "test-journal.n7" },
            Snapshots = settings.Snapshots with { Plugin = "test-snapshots.n7" },
        });

        await ApplyAndAwaitState([.. Commands(40), "last"], leader, "last");
    }

    [Fact]
    public async Task Failure_to_store_a_snapshot_leaves_no_partial_snapshot_and_the_node_continues()
    {
        StartGroup(1);
        var leader = await Leader();
        await ApplyMany(leader, 10);
        leader.Snapshots.OnSave = static saves => saves < 2
            ? Task.CompletedTask
            : throw new IOException("the test's disk is full");

        var failed = await Ask<object>(leader, new TakeSnapshot());

        Assert.Contains("the test's disk is full", Assert.IsType<SnapshotNotTaken>(failed).Reason, StringComparison.Ordinal);
        await Eventually(() =>
        {
            Assert.Empty(leader.Snapshots.Numbers);
            return Task.CompletedTask;
        });
        leader.Snapshots.OnSave = null;
        await Apply(leader, "goes on");
        await TakeSnapshot(leader);
    }

    [Fact]
    public async Task InstallSnapshot_without_voters_is_rejected()
    {
        StartGroup(3);
        var leader = await Leader();
        await ApplyMany(leader, 3);
        var follower = Servers.First(server => server.Id != leader.Id);
        var status = await StatusOf(follower);
        var probe = CreateTestProbe();
        var header = await HeaderTo(follower, leader.Id, status.Term);
        var content = new SnapshotDescriptor(1000, status.Term, Raft.Messages.Configuration.Empty, 1, 1, 0);

        TellNode(follower, new InstallSnapshot(header, 1, content, 0, new byte[] { 1 }), probe);

        Assert.Equal(InstallStatus.Refused, (await probe.ExpectMsgAsync<InstallSnapshotResponse>()).Status);
        Assert.Equal(status.Configuration, (await StatusOf(follower)).Configuration);
        await ApplyAndAwaitState([.. Commands(3), "last"], leader, "last");
    }

    [Fact]
    public async Task Installed_snapshot_carries_the_configuration_at_its_index()
    {
        StartGroup(3);
        var leader = await Leader();
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        var other = Servers.First(server => server.Id != leader.Id && server.Id != behind.Id);
        Assert.IsType<ConfigurationChanged>(
            await Ask<object>(leader, new AddNonvoter(Id(5), "akka.test://raft@n5:1") { Force = true }));
        await ApplyMany(leader, 40);
        await TakeSnapshot(leader);
        Network.Heal();

        await Eventually(async () => Assert.True((await StatusOf(behind)).Configuration.Contains(Id(5))));
        var expected = (await StatusOf(leader)).Configuration;
        await ApplyAndAwaitState([.. Commands(40), "last"], leader, "last");
        Assert.Equal(expected, (await StatusOf(behind)).Configuration);
        Assert.Equal(expected, (await StatusOf(other)).Configuration);
    }
}
