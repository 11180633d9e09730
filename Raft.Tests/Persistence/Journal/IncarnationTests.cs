using Akka.Persistence;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Journal;

/// <summary>
/// Tests cases that Akka's specs do not cover: sequence number gaps, concurrent incarnations, and lost, delayed or duplicated
/// commands.
/// </summary>
[Collection(SharedEntityGroup.Name)]
public sealed class IncarnationTests(EntityGroup group)
{
    private readonly string _id = Application.NewId();
    private readonly Application _application = group.Application;

    [Fact]
    public async Task Entity_keeps_writing_after_rejected_events()
    {
        var entity = await _application.StartAsync(_id);

        await entity.ExpectRejectedWriteAsync(Named.Unwritable);
        Assert.Equal(2, await entity.WriteAsync("a"));
        await entity.ExpectRejectedWriteAsync("goes with the next", Named.Unwritable);
        Assert.Contains("max-command-bytes", (await entity.ExpectRejectedWriteAsync(new byte[1 << 20])).Cause.Message);
        Assert.Equal(6, await entity.WriteAsync("b"));
        Assert.Equal(7, await entity.WriteAsync("c"));

        Assert.Equal(["a", "b", "c"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task Sequence_gap_does_not_hide_a_conflict_with_another_incarnation()
    {
        var old = await _application.StartAsync(_id);
        await old.ExpectRejectedWriteAsync(Named.Unwritable);
        await (await _application.StartAsync(_id)).WriteAsync("in the hole");

        Assert.True((await old.ExpectFailedWriteAsync("number 2")).IsConflict);
    }

    [Fact]
    public async Task Snapshot_after_a_rejected_event_fails_if_another_incarnation_wrote_that_number()
    {
        var old = await _application.StartAsync(_id);
        await old.ExpectRejectedWriteAsync(Named.Unwritable);
        await old.WriteAsync("a");
        await old.SaveAsync("up to a");
        await old.ExpectRejectedWriteAsync(Named.Unwritable);
        await (await _application.StartAsync(_id)).WriteAsync("in the hole");

        var response = await old.RunAsync<object>(static actor => actor.SaveSnapshot("up to a"));

        Assert.Equal(["up to a", "in the hole"], await _application.RecoverAsync(_id));
        Assert.Contains("number 3", Assert.IsType<SaveSnapshotFailure>(response).Cause.Message);
    }

    [Theory]
    [InlineData("none", 0, 4)]
    [InlineData("up to 2", 2, 4)]
    [InlineData("at most 1", 1, 4)]
    [InlineData("all deleted", 0, 4)]
    [InlineData("snapshot ahead", 1, 5)]
    public async Task Entity_can_write_after_any_kind_of_recovery(string kind, int recovered, long next)
    {
        var first = await _application.StartAsync(_id);
        await first.WriteAsync("a", "b", "c");
        await first.DeleteAsync(kind == "all deleted" ? long.MaxValue : 0);
        if (kind == "snapshot ahead")
        {
            // A snapshot can be ahead of the entity's last event after an import from another journal.
            var save = new SaveSnapshot(new SnapshotMetadata(_id, 4, DateTime.UnixEpoch), "abc");
            await _application.Plugins.SnapshotStoreFor(null).Ask<SaveSnapshotSuccess>(save, EntityGroup.WaitTimeout);
        }

        var second = await _application.StartAsync(_id, kind switch
        {
            "none" => Recovery.None,
            "up to 2" => new Recovery(SnapshotSelectionCriteria.Latest, 2),
            "at most 1" => new Recovery(SnapshotSelectionCriteria.Latest, long.MaxValue, 1),
            _ => null,
        });

        Assert.Equal(recovered, (await second.StateAsync()).Length);
        Assert.Equal(next, await second.WriteAsync("d"));
        Assert.Equal("d", (await _application.RecoverAsync(_id))[^1]);
    }

    [Fact]
    public async Task Stale_incarnation_gets_a_conflict_and_stops()
    {
        await using var elsewhere = new Application(group[2]);
        var (stale, other) = (await _application.StartAsync(_id), await elsewhere.StartAsync(_id));
        await other.WriteAsync("first");

        var refusal = await stale.ExpectFailedWriteAsync("second");

        Assert.Equal((true, RaftOutcome.NotDone), (refusal.IsConflict, refusal.Outcome));
        await stale.Actor.WatchAsync().WaitAsync(EntityGroup.WaitTimeout);
        await other.WriteAsync("third");
        Assert.Equal(["first", "third"], await _application.RecoverAsync(_id));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Conflicts_on_a_duplicate_id_do_not_affect_other_entities()
    {
        var duplicates = await Task.WhenAll(Enumerable.Range(0, 31).Select(_ => _application.StartAsync(_id)));
        var unrelated = await Task.WhenAll(Enumerable.Range(0, 50).Select(number => _application.StartAsync($"{_id}-{number}")));
        await duplicates[0].WriteAsync("wins");

        // First cause consecutive conflicts, which would open Akka's circuit breaker if they counted as journal failures.
        // Then cause conflicts that are batched into the same commands as the unrelated entities' writes.
        await Task.WhenAll(duplicates[1..16].Select(static duplicate => duplicate.ExpectFailedWriteAsync("loses")));
        await Task.WhenAll(unrelated.Select((entity, number) => Task.WhenAll(
            entity.WriteAsync("mine"),
            number < 15 ? duplicates[16 + number].ExpectFailedWriteAsync("loses") : Task.CompletedTask)));

        await Assert.AllAsync(
            Enumerable.Range(0, 50), async number => Assert.Equal(["mine"], await _application.RecoverAsync($"{_id}-{number}")));
    }

    [Fact]
    public async Task Write_is_stored_once_when_its_responses_are_lost()
    {
        await using var proxy = new FaultInjectingProxy(group) { LosesResponses = true };
        var write = (await proxy.Application.StartAsync(_id)).WriteAsync("a", "b");
        await Poll.UntilAsync(() => proxy.LostResponses.Count >= 2);
        await (await _application.StartAsync(_id)).WriteAsync("c");

        proxy.Heal();

        Assert.Equal(2, await write);
        Assert.Equal(["a", "b", "c"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task Delayed_write_from_a_dead_incarnation_does_not_overwrite_newer_events()
    {
        await using var proxy = new FaultInjectingProxy(group, "write-timeout = 300ms");
        proxy.DropCommands();
        while (proxy.Commands.IsEmpty)
        {
            // On a stalled machine, the timeout may expire before anything is sent.
            var failure = await (await proxy.Application.StartAsync(_id)).ExpectFailedWriteAsync("late 1", "late 2", "late 3");
            Assert.True(failure.Outcome == RaftOutcome.Unknown || proxy.Commands.IsEmpty);
        }

        var next = await _application.StartAsync(_id);
        await next.WriteAsync("a");

        await proxy.DeliverLateAsync();

        await next.WriteAsync("b");
        Assert.Equal(["a", "b"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task Delayed_deletions_and_snapshot_saves_do_not_destroy_newer_data()
    {
        await using var proxy = new FaultInjectingProxy(group);
        var (old, inbox) = (await proxy.Application.StartAsync(_id), new MessageInbox(proxy.Application));
        await old.WriteAsync("a");
        await old.SaveAsync("old");
        await old.RunAsync<DeleteSnapshotsSuccess>(static actor => actor.DeleteSnapshots(SnapshotSelectionCriteria.Latest));
        proxy.Application.Plugins.JournalFor(null).Tell(new DeleteMessagesTo(_id, long.MaxValue, inbox.Actor));
        await inbox.NextAsync<DeleteMessagesSuccess>();
        var next = await _application.StartAsync(_id);
        await next.SaveAsync("new");
        await next.WriteAsync("b");

        await proxy.DeliverLateAsync();

        Assert.Equal(["new", "b"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task Recovery_waits_for_the_entitys_in_flight_write()
    {
        await using var proxy = new FaultInjectingProxy(group);
        proxy.DropCommands();
        var write = (await proxy.Application.StartAsync(_id)).WriteAsync("slow");
        await Poll.UntilAsync(() => !proxy.Commands.IsEmpty);
        var next = new MessageInbox(proxy.Application);

        proxy.Application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, _id, next.Actor));
        await proxy.Application.StartAsync(Application.NewId());
        proxy.Heal();

        Assert.Equal("slow", (await next.NextAsync<ReplayedMessage>()).Persistent.Payload);
        await write;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task Paged_recovery_ignores_a_concurrent_write_and_fails_on_a_concurrent_deletion(bool deletes)
    {
        var other = await _application.StartAsync(_id);
        await other.WriteAsync(new byte[3000], new byte[3000]);
        await using var proxy = new FaultInjectingProxy(group) { Drops = static request => request is ReadHistory { From: > 1 } };
        var actor = new MessageInbox(proxy.Application);
        proxy.Application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, _id, actor.Actor));
        await actor.NextAsync<ReplayedMessage>();

        await (deletes ? other.DeleteAsync(2) : other.WriteAsync("more"));
        proxy.Heal();

        if (deletes)
        {
            await actor.NextAsync<ReplayMessagesFailure>();
            return;
        }

        await actor.NextAsync<ReplayedMessage>();
        Assert.Equal(2, (await actor.NextAsync<RecoverySuccess>()).HighestSequenceNr);
    }

    [Theory]
    [InlineData(true, typeof(ReplayMessagesFailure))]
    [InlineData(false, typeof(RecoverySuccess))]
    public async Task Recovery_fails_if_a_newer_snapshot_replaces_its_events_after_the_snapshot_load(bool saves, Type expected)
    {
        var other = await _application.StartAsync(_id);
        await other.WriteAsync("a", "b");
        var (actor, snapshots) = (new MessageInbox(_application), _application.Plugins.SnapshotStoreFor(null));
        snapshots.Tell(new LoadSnapshot(_id, SnapshotSelectionCriteria.Latest, 9), actor.Actor);
        Assert.Null((await actor.NextAsync<LoadSnapshotResult>()).Snapshot);
        if (saves)
        {
            var save = new SaveSnapshot(new SnapshotMetadata(_id, 2, DateTime.UnixEpoch), "ab");
            await snapshots.Ask<SaveSnapshotSuccess>(save, EntityGroup.WaitTimeout);
        }

        await other.DeleteAsync(2);
        _application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, _id, actor.Actor));

        Assert.IsType(expected, await actor.NextAsync<object>());
    }

    [Fact]
    public async Task Queued_writes_are_batched_into_one_command_and_limited_by_bytes()
    {
        await using var proxy = new FaultInjectingProxy(group, "max-waiting-bytes = 1MiB", maxBatchesInFlight: 1);
        var entities = await Task.WhenAll(
            Enumerable.Range(0, 11).Select(number => proxy.Application.StartAsync($"{_id}{number}")));
        proxy.DropCommands();

        var writes = entities
            .Select(static entity => entity.RunAsync<object>(actor => actor.Write([new byte[100_000]])))
            .ToList();

        Assert.Contains("max-waiting-bytes", Assert.IsType<Failed>(await await Task.WhenAny(writes)).Cause.Message);
        proxy.Heal();
        Assert.Equal(10, (await Task.WhenAll(writes)).OfType<long>().Count());
        Assert.InRange(proxy.Commands.Cast<AppendEvents>().DistinctBy(static append => append.Writes[0].Entity).Count(), 1, 2);
    }
}
