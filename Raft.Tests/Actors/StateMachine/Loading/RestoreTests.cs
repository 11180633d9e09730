using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Loading;

/// <summary>
/// Tests manually restoring a snapshot into a running group (hashicorp/raft's UserRestore; docs/internals/hashicorp-raft.md).
/// </summary>
public sealed class RestoreTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly byte[] Content = ContentOf("old 1", "old 2", "old 3");

    private SnapshotSettings _snapshots = new() { TrailingEntries = 3, ChunkBytes = 64 };

    private protected override RaftSettings SettingsOf(int number, int size) => base.SettingsOf(number, size) with
    {
        Snapshots = _snapshots with { Plugin = $"test-snapshots.n{number}" },
    };

    [Fact]
    public async Task Restore_replaces_the_state_on_every_server_and_later_commands_build_on_it()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        var configuration = (await StatusOf(leader)).Configuration;

        var restored = await Restore(leader, Content);

        Assert.Equal((await StatusOf(leader)).LastApplied, restored.Index);
        Assert.Equal(Content.Length, restored.Size);
        await ApplyAndAwaitState(["old 1", "old 2", "old 3", "after"], leader, "after");
        Assert.Equal(configuration, (await StatusOf(leader)).Configuration);
    }

    [Fact]
    public async Task Commands_during_a_restore_are_applied_to_the_old_state()
    {
        StartGroup(1);
        var leader = await Leader();
        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(Content.Length, Crc32C.Of(Content)));
        await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, 0, Content));

        await Apply(leader, "meanwhile");

        Assert.Equal(["meanwhile"], await State(leader));
        await Eventually(async () => Assert.Equal(
            new RestoreStatus(begun.RestoreId, Content.Length, Content.Length), (await StatusOf(leader)).Restore));
        await Ask<SnapshotRestored>(leader, new CompleteRestore(begun.RestoreId));
        Assert.Equal(["old 1", "old 2", "old 3"], await State(leader));
        await Eventually(async () => Assert.Null((await StatusOf(leader)).Restore));
    }

    [Fact]
    public async Task Restarted_and_previously_isolated_servers_get_the_restored_state()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        var behind = Servers.First(server => server.Id != leader.Id);
        Network.Isolate(behind.Id);
        await Restore(leader, Content);
        await Apply(leader, "after");
        await Ask<SnapshotTaken>(leader, new TakeSnapshot());
        var other = Servers.First(server => server.Id != leader.Id && server.Id != behind.Id);
        await StopAsync(other);
        StartServer(other.Settings);
        Network.Heal();

        await ApplyAndAwaitState(["old 1", "old 2", "old 3", "after", "last"], await Leader(), "last");
    }

    [Fact]
    public async Task Restore_resumes_under_the_next_leader_even_from_a_snapshot_taken_halfway()
    {
        _snapshots = _snapshots with { TrailingEntries = 0 };
        StartGroup(3);
        var first = await Leader();
        await Apply(first, "before");
        var begun = await Ask<RestoreBegun>(first, new BeginRestore(Content.Length, Crc32C.Of(Content)));
        var half = Content.Length / 2;
        Assert.Equal(
            half,
            (await Ask<RestoreBlockAccepted>(first, new RestoreBlock(begun.RestoreId, 0, Content.AsMemory(0, half)))).Offset);
        foreach (var server in Servers)
        {
            await Eventually(async () => Assert.Equal((await StatusOf(first)).LastApplied, (await StatusOf(server)).LastApplied));
            await Ask<SnapshotTaken>(server, new TakeSnapshot());
        }

        foreach (var server in Servers)
        {
            await StopAsync(server);
        }

        for (var number = 1; number <= 3; number++)
        {
            StartServer(SettingsOf(number, 3));
        }

        var next = await Leader();
        Assert.Equal(["before"], await State(next));
        Assert.Equal(
            new RestoreBegun(begun.RestoreId, half),
            await Ask<object>(next, new BeginRestore(Content.Length, Crc32C.Of(Content))));
        await Ask<RestoreBlockAccepted>(next, new RestoreBlock(begun.RestoreId, half, Content.AsMemory(half)));
        await Ask<SnapshotRestored>(next, new CompleteRestore(begun.RestoreId));
        await ApplyAndAwaitState(["old 1", "old 2", "old 3", "last"], next, "last");
    }

    [Fact]
    public async Task Restore_is_atomic_when_the_leader_dies_while_completing_it()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(Content.Length, Crc32C.Of(Content)));
        await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, 0, Content));
        var complete = Send(leader, "complete", new CompleteRestore(begun.RestoreId));
        await StopAsync(leader);

        var next = await LeaderAmong([.. Servers]);
        var state = await State(next);
        Assert.Matches("^(before|old 1,old 2,old 3)$", string.Join(',', state));
        Assert.DoesNotContain(complete.Responses, response => response is SnapshotRestored && state[0] == "before");

        // Retrying CompleteRestore returns the original result, and the restore is applied only once.
        var restored = await Ask<SnapshotRestored>(next, new CompleteRestore(begun.RestoreId));
        Assert.Equal(restored, await Ask<object>(next, new CompleteRestore(begun.RestoreId)));
        StartServer(leader.Settings);
        await ApplyAndAwaitState(["old 1", "old 2", "old 3", "last"], await Leader(), "last");
    }

    [Fact]
    public async Task Restore_preserves_client_sessions()
    {
        StartGroup(1);
        var leader = await Leader();
        var session = await Ask<SessionRegistered>(leader, new RegisterSession());
        var command = new Apply(Bytes("once")) { Session = new CommandSession(session.SessionId, 1, 1) };
        var first = await Ask<Applied>(leader, command);

        await Restore(leader, Content);

        // A retry of the command gets the original result, and is not applied to the new state.
        Assert.Equal(first.Index, (await Ask<Applied>(leader, command)).Index);
        Assert.Equal(["old 1", "old 2", "old 3"], await State(leader));
    }

    [Fact]
    public async Task Invalid_restore_request_is_rejected_and_changes_nothing()
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        var follower = Servers.First(server => server.Id != leader.Id);
        Assert.IsType<NotLeader>(await Ask<object>(follower, new BeginRestore(1, 0)));
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new BeginRestore(0, 0)));
        Assert.IsType<TooLarge>(await Ask<object>(leader, new BeginRestore(long.MaxValue, 0)));
        Assert.Contains(
            "is not in progress",
            Assert.IsType<RestoreRefused>(await Ask<object>(leader, new RestoreBlock(99, 0, Content))).Reason,
            StringComparison.Ordinal);

        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(Content.Length, Crc32C.Of(Content) ^ 1));
        Assert.Contains(
            "is already in progress",
            Assert.IsType<RestoreRefused>(await Ask<object>(leader, new BeginRestore(5, 5))).Reason,
            StringComparison.Ordinal);
        Assert.IsType<InvalidRequest>(await Ask<object>(leader, new RestoreBlock(begun.RestoreId, 0, default)));
        Assert.Equal(0, (await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, 7, Content))).Offset);
        Assert.IsType<Unavailable>(await Ask<object>(leader, new CompleteRestore(begun.RestoreId)));
        await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, 0, Content));
        Assert.Contains(
            "checksum",
            Assert.IsType<RestoreRefused>(await Ask<object>(leader, new CompleteRestore(begun.RestoreId))).Reason,
            StringComparison.Ordinal);

        await ApplyAndAwaitState(["before", "last"], leader, "last");
    }

    [Theory]
    [InlineData("the data is not a valid snapshot")]
    [InlineData("the state machine cannot read the snapshot")]
    public async Task Restoring_invalid_content_is_rejected_and_stops_no_server(string expected)
    {
        StartGroup(3);
        var leader = await Leader();
        await Apply(leader, "before");
        var content = expected == "the data is not a valid snapshot" ? Bytes("not a snapshot") : ContentOf("throw");

        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(content.Length, Crc32C.Of(content)));
        await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, 0, content));
        var refused = Assert.IsType<RestoreRefused>(await Ask<object>(leader, new CompleteRestore(begun.RestoreId)));

        Assert.StartsWith(expected, refused.Reason, StringComparison.Ordinal);
        Assert.Equal(RaftOutcome.NotDone, refused.Outcome);
        await ApplyAndAwaitState(["before", "last"], leader, "last");
    }

    [Fact]
    public async Task Restore_that_throws_despite_its_check_can_be_skipped()
    {
        StartGroup(1);
        var leader = await Leader();
        await Apply(leader, "before");
        var content = ContentOf("throw late");
        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(content.Length, Crc32C.Of(content)));
        await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(begun.RestoreId, 0, content));
        var term = (await StatusOf(leader)).Term;
        var failed = await Ask<StateMachineFailed>(leader, new CompleteRestore(begun.RestoreId));

        await Eventually(async () => Assert.IsType<EntrySkipped>(await Ask<object>(leader, new SkipEntry(failed.Index, term))));

        await Eventually(
            async () => Assert.IsType<RestoreRefused>(await Ask<object>(leader, new CompleteRestore(begun.RestoreId))));
        await ApplyAndAwaitState(["before", "last"], leader, "last");
    }

    [Fact]
    public async Task State_of_any_size_may_be_restored()
    {
        const long Bytes = 5L << 30;
        StartGroup(1);
        var leader = await Leader();

        Assert.IsType<RestoreRoom>(await Ask<object>(leader, new CheckRestore(Bytes, StateMachine: null)));
        Assert.IsType<RestoreBegun>(await Ask<object>(leader, new BeginRestore(Bytes, 0)));
    }

    [Theory]
    [InlineData(100_000)]
    [InlineData(1000)]
    public async Task Chunks_beyond_the_limit_of_uploads_leave_room_in_the_log_for_commands(long limit)
    {
        _snapshots = _snapshots with { ThresholdBytes = 4000, TrailingBytes = 0, MaxLogBytes = 20_000 };
        _snapshots = _snapshots with { MaxRestoreBytes = limit };
        StartGroup(1);
        var leader = await Leader();
        TestSnapshotStore.Control.Of(Sys, "n1").OnSave = static _ => new TaskCompletionSource().Task;
        var id = (await Ask<RestoreBegun>(leader, new BeginRestore(100_000, 0))).RestoreId;

        var offset = 0L;
        while (await Ask<object>(leader, new RestoreBlock(id, offset, new byte[1000])) is RestoreBlockAccepted accepted)
        {
            offset = accepted.Offset;
        }

        Assert.Equal(100_000, offset);
        await Apply(leader, "meanwhile");
    }

    [Fact]
    public async Task Large_restore_is_followed_by_a_snapshot_so_that_a_restart_loads_only_one_state()
    {
        _snapshots = _snapshots with { ThresholdBytes = 4000 };
        StartGroup(1);
        var leader = await Leader();
        var content = ContentOf(new string('x', 5000));
        var id = (await Ask<RestoreBegun>(leader, new BeginRestore(content.Length, Crc32C.Of(content)))).RestoreId;
        await Ask<RestoreBlockAccepted>(leader, new RestoreBlock(id, 0, content));
        await Eventually(async () => Assert.True((await StatusOf(leader)).Snapshot.Index > id));

        var restored = await Ask<SnapshotRestored>(leader, new CompleteRestore(id));

        await Eventually(async () => Assert.True((await StatusOf(leader)).Snapshot.Index >= restored.Index));
    }

    private static byte[] ContentOf(params string[] commands) =>
        [.. SnapshotFrames.Write([], [], commands.Select(static command => (ReadOnlyMemory<byte>)Bytes(command))).SelectMany(
            static chunk => chunk.ToArray())];

    private async Task<SnapshotRestored> Restore(TestServer leader, byte[] content)
    {
        var begun = await Ask<RestoreBegun>(leader, new BeginRestore(content.Length, Crc32C.Of(content)));
        for (var offset = 0; offset < content.Length;)
        {
            var length = Math.Min(5, content.Length - offset);
            var block = new RestoreBlock(begun.RestoreId, offset, content.AsMemory(offset, length));
            offset = (int)(await Ask<RestoreBlockAccepted>(leader, block)).Offset;
        }

        return await Ask<SnapshotRestored>(leader, new CompleteRestore(begun.RestoreId));
    }

    private async Task<string[]> State(TestServer server) =>
        Text(Assert.IsType<ReadResult>(await Ask<object>(server, new Read(Bytes(""), ReadConsistency.Stale))).Result).Split(',');

    private async Task ApplyAndAwaitState(string[] expected, TestServer leader, string last)
    {
        await Apply(leader, last);
        await Eventually(async () =>
        {
            foreach (var server in Servers)
            {
                Assert.Equal(expected, await State(server));
            }
        });
    }
}
