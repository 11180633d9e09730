using Akka.Persistence;
using Raft.Persistence.Messages;

namespace Raft.Tests.Persistence.Plugin;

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
    public async Task An_entity_goes_on_after_rejected_events()
    {
        var entity = await _application.StartAsync(_id);

        await entity.RejectedAsync(Named.Unwritable);
        Assert.Equal(2, await entity.WriteAsync("a"));
        await entity.RejectedAsync("goes with the next", Named.Unwritable);
        Assert.Contains("max-command-bytes", (await entity.RejectedAsync(new byte[1 << 20])).Cause.Message);
        Assert.Equal(6, await entity.WriteAsync("b"));
        Assert.Equal(7, await entity.WriteAsync("c"));

        Assert.Equal(["a", "b", "c"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task A_hole_does_not_hide_another_incarnation()
    {
        var old = await _application.StartAsync(_id);
        await old.RejectedAsync(Named.Unwritable);
        await (await _application.StartAsync(_id)).WriteAsync("in the hole");

        Assert.True((await old.FailedAsync("number 2")).IsConflict);
    }

    [Fact]
    public async Task A_snapshot_after_a_rejected_event_does_not_hide_another_incarnation()
    {
        var old = await _application.StartAsync(_id);
        await old.RejectedAsync(Named.Unwritable);
        await old.WriteAsync("a");
        await old.SaveAsync("up to a");
        await old.RejectedAsync(Named.Unwritable);
        await (await _application.StartAsync(_id)).WriteAsync("in the hole");

        var answer = await old.DoAsync<object>(static actor => actor.SaveSnapshot("up to a"));

        Assert.Equal(["up to a", "in the hole"], await _application.RecoverAsync(_id));
        Assert.Contains("number 3", Assert.IsType<SaveSnapshotFailure>(answer).Cause.Message);
    }

    [Theory]
    [InlineData("none", 0, 4)]
    [InlineData("up to 2", 2, 4)]
    [InlineData("at most 1", 1, 4)]
    [InlineData("all deleted", 0, 4)]
    [InlineData("snapshot ahead", 1, 5)]
    public async Task An_entity_writes_after_any_kind_of_recovery(string kind, int recovered, long next)
    {
        var first = await _application.StartAsync(_id);
        await first.WriteAsync("a", "b", "c");
        await first.DeleteAsync(kind == "all deleted" ? long.MaxValue : 0);
        if (kind == "snapshot ahead")
        {
            // This can happen after an import from another journal.
            var save = new SaveSnapshot(new SnapshotMetadata(_id, 4, DateTime.UnixEpoch), "abc");
            await _application.Plugins.SnapshotStoreFor(null).Ask<SaveSnapshotSuccess>(save, EntityGroup.Patience);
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
    public async Task The_incarnation_that_is_behind_is_refused_and_stops()
    {
        await using var elsewhere = new Application(group[2]);
        var (one, other) = (await _application.StartAsync(_id), await elsewhere.StartAsync(_id));
        await other.WriteAsync("first");

        var refusal = await one.FailedAsync("second");

        Assert.Equal((true, Outcome.NotDone), (refusal.IsConflict, refusal.Outcome));
        await one.Actor.WatchAsync().WaitAsync(EntityGroup.Patience);
        await other.WriteAsync("third");
        Assert.Equal(["first", "third"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task A_duplicate_id_harms_none_of_fifty_innocent_entities()
    {
        var twins = await Task.WhenAll(Enumerable.Range(0, 31).Select(_ => _application.StartAsync(_id)));
        var innocent = await Task.WhenAll(Enumerable.Range(0, 50).Select(number => _application.StartAsync($"{_id}-{number}")));
        await twins[0].WriteAsync("wins");

        // First, consecutive conflicts, which would open Akka's circuit breaker. Then conflicts batched into the same
        // commands as the unrelated entities' writes.
        await Task.WhenAll(twins[1..16].Select(static twin => twin.FailedAsync("loses")));
        await Task.WhenAll(innocent.Select((entity, number) =>
            Task.WhenAll(entity.WriteAsync("mine"), number < 15 ? twins[16 + number].FailedAsync("loses") : Task.CompletedTask)));

        await Assert.AllAsync(
            Enumerable.Range(0, 50), async number => Assert.Equal(["mine"], await _application.RecoverAsync($"{_id}-{number}")));
    }

    [Fact]
    public async Task A_write_whose_answers_are_lost_is_stored_once()
    {
        await using var way = new FaultyWay(group) { LosesAnswers = true };
        var write = (await way.Application.StartAsync(_id)).WriteAsync("a", "b");
        await EntityGroup.EventuallyAsync(() => way.LostAnswers.Count >= 2);
        await (await _application.StartAsync(_id)).WriteAsync("c");

        way.Heal();

        Assert.Equal(2, await write);
        Assert.Equal(["a", "b", "c"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task A_late_write_of_a_dead_incarnation_hides_nothing()
    {
        await using var way = new FaultyWay(group, "write-timeout = 300ms");
        way.DropCommands();
        while (way.Commands.IsEmpty)
        {
            // On a stalled machine, the timeout may expire before anything is sent.
            var failure = await (await way.Application.StartAsync(_id)).FailedAsync("late 1", "late 2", "late 3");
            Assert.True(failure.Outcome == Outcome.Unknown || way.Commands.IsEmpty);
        }

        var next = await _application.StartAsync(_id);
        await next.WriteAsync("a");

        await way.DeliverLateAsync();

        await next.WriteAsync("b");
        Assert.Equal(["a", "b"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task Late_deletions_and_saves_destroy_nothing_newer()
    {
        await using var way = new FaultyWay(group);
        var (old, asker) = (await way.Application.StartAsync(_id), new Letters(way.Application));
        await old.WriteAsync("a");
        await old.SaveAsync("old");
        await old.DoAsync<DeleteSnapshotsSuccess>(static actor => actor.DeleteSnapshots(SnapshotSelectionCriteria.Latest));
        way.Application.Plugins.JournalFor(null).Tell(new DeleteMessagesTo(_id, long.MaxValue, asker.Actor));
        await asker.NextAsync<DeleteMessagesSuccess>();
        var next = await _application.StartAsync(_id);
        await next.SaveAsync("new");
        await next.WriteAsync("b");

        await way.DeliverLateAsync();

        Assert.Equal(["new", "b"], await _application.RecoverAsync(_id));
    }

    [Fact]
    public async Task A_recovery_waits_for_the_open_write_of_its_entity()
    {
        await using var way = new FaultyWay(group);
        way.DropCommands();
        var write = (await way.Application.StartAsync(_id)).WriteAsync("slow");
        await EntityGroup.EventuallyAsync(() => !way.Commands.IsEmpty);
        var next = new Letters(way.Application);

        way.Application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, _id, next.Actor));
        await way.Application.StartAsync(Application.NewId());
        way.Heal();

        Assert.Equal("slow", (await next.NextAsync<ReplayedMessage>()).Persistent.Payload);
        await write;
    }

    [Theory]
    [InlineData(false)]
    [InlineData(true)]
    public async Task A_recovery_is_not_misled_by_a_change_between_its_pages(bool deletes)
    {
        var other = await _application.StartAsync(_id);
        await other.WriteAsync(new byte[3000], new byte[3000]);
        await using var way = new FaultyWay(group) { Drops = static request => request is ReadHistory { From: > 1 } };
        var actor = new Letters(way.Application);
        way.Application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, _id, actor.Actor));
        await actor.NextAsync<ReplayedMessage>();

        await (deletes ? other.DeleteAsync(2) : other.WriteAsync("more"));
        way.Heal();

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
    public async Task A_recovery_fails_if_its_events_go_into_a_snapshot_after_its_load(bool saves, Type expected)
    {
        var other = await _application.StartAsync(_id);
        await other.WriteAsync("a", "b");
        var (actor, snapshots) = (new Letters(_application), _application.Plugins.SnapshotStoreFor(null));
        snapshots.Tell(new LoadSnapshot(_id, SnapshotSelectionCriteria.Latest, 9), actor.Actor);
        Assert.Null((await actor.NextAsync<LoadSnapshotResult>()).Snapshot);
        if (saves)
        {
            var save = new SaveSnapshot(new SnapshotMetadata(_id, 2, DateTime.UnixEpoch), "ab");
            await snapshots.Ask<SaveSnapshotSuccess>(save, EntityGroup.Patience);
        }

        await other.DeleteAsync(2);
        _application.Plugins.JournalFor(null).Tell(new ReplayMessages(1, 9, 9, _id, actor.Actor));

        Assert.IsType(expected, await actor.NextAsync<object>());
    }

    [Fact]
    public async Task Writes_that_wait_share_a_command_and_are_bounded()
    {
        await using var way = new FaultyWay(group, "lanes = 1, max-waiting-bytes = 1MiB");
        var entities = await Task.WhenAll(Enumerable.Range(0, 11).Select(number => way.Application.StartAsync($"{_id}{number}")));
        way.DropCommands();

        var writes = entities.Select(static entity => entity.DoAsync<object>(actor => actor.Write([new byte[100_000]]))).ToList();

        Assert.Contains("max-waiting-bytes", Assert.IsType<Failed>(await await Task.WhenAny(writes)).Cause.Message);
        way.Heal();
        Assert.Equal(10, (await Task.WhenAll(writes)).OfType<long>().Count());
        Assert.InRange(way.Commands.Cast<AppendEvents>().DistinctBy(static append => append.Writes[0].Entity).Count(), 1, 2);
    }
}
