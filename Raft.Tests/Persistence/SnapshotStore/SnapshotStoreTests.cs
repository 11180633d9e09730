using Akka.Persistence;
using Akka.Persistence.Fsm;

namespace Raft.Tests.Persistence.SnapshotStore;

/// <summary>Tests the snapshot store protocol. Snapshots 1 to 5 have timestamps at minutes 1 to 5.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class SnapshotStoreTests(EntityGroup group)
{
    private readonly string _id = Application.NewId();
    private readonly IActorRef _store = group.Application.Plugins.SnapshotStoreFor(null);

    [Fact]
    public async Task Unknown_entity_has_no_snapshot() => Assert.Null(await LoadAsync());

    [Theory]
    [InlineData(0, 9, 0, 9, 9, 5)]
    [InlineData(0, 3, 0, 9, 9, 3)]
    [InlineData(0, 9, 0, 9, 3, 3)]
    [InlineData(0, 3, 0, 3, 9, 3)]
    [InlineData(0, 9, 0, 2, 3, 2)]
    [InlineData(0, 9, 0, 0, 9, null)]
    [InlineData(0, 0, 0, 9, 9, null)]
    [InlineData(0, 9, 0, 9, 0, null)]
    [InlineData(6, 9, 0, 9, 9, null)]
    [InlineData(0, 3, 4, 9, 9, null)]
    public async Task Newest_snapshot_matching_the_criteria_is_loaded(
        int lowest, int highest, int earliest, int latest, int to, int? expected)
    {
        await SaveFiveAsync();

        var found = await LoadAsync(new SnapshotSelectionCriteria(highest, Minute(latest), lowest, Minute(earliest)), to);

        Assert.Equal(expected is { } number ? new SelectedSnapshot(Metadata(number), $"s{number}") : null, found);
    }

    [Theory]
    [InlineData(3, "5421")]
    [InlineData(null, "5421")]
    [InlineData(2, "54321")]
    public async Task DeleteSnapshot_deletes_the_snapshot_unless_it_is_newer_than_the_timestamp(int? minute, string remaining)
    {
        var delete = new DeleteSnapshot(new SnapshotMetadata(_id, 3, minute is null ? default : Minute(minute.Value)));

        Assert.Equal(remaining, await RemainingAfterAsync(delete, new DeleteSnapshotSuccess(delete.Metadata)));
    }

    [Theory]
    [InlineData(0, 3, 3, "54")]
    [InlineData(0, 4, 2, "543")]
    [InlineData(2, 3, 9, "541")]
    public async Task DeleteSnapshots_deletes_all_snapshots_matching_the_criteria(
        int lowest, int highest, int latest, string remaining)
    {
        var delete = new DeleteSnapshots(_id, new SnapshotSelectionCriteria(highest, Minute(latest), lowest));

        Assert.Equal(remaining, await RemainingAfterAsync(delete, new DeleteSnapshotsSuccess(delete.Criteria)));
    }

    [Theory]
    [InlineData(0, 0)]
    [InlineData(4, 0)]
    [InlineData(1, 1)]
    public async Task Last_of_many_concurrent_saves_wins(int first, int step)
    {
        await Task.WhenAll(Enumerable.Range(0, 10).Select(round => SaveAsync(first + (round * step), $"round {round}")));

        Assert.Equal(new SelectedSnapshot(Metadata(first + (9 * step)), "round 9"), await LoadAsync());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(8192)]
    [InlineData(100_001)]
    public async Task Large_snapshot_round_trips_in_chunks(int size)
    {
        var bytes = new byte[size];
        new Random(size).NextBytes(bytes);

        await SaveAsync(1, bytes);

        Assert.Equal(bytes, (await LoadAsync())!.Snapshot);
    }

    [Fact]
    public async Task Snapshots_round_trip_through_their_serializers()
    {
        Assert.Equal(new Typed("a"), await RoundTripAsync(new Typed("a")));
        Assert.Equal(new Named("b"), await RoundTripAsync(new Named("b")));
        foreach (var snapshot in new object[]
        {
            new WithActor(_store),
            new AtLeastOnceDeliverySnapshot(3, [new UnconfirmedDelivery(2, _store.Path, "letter")]),
            new AtLeastOnceDeliverySnapshot(3, []),
            new PersistentFSM.PersistentFSMSnapshot<string>("open", "data", TimeSpan.FromSeconds(7)),
        })
        {
            Assert.Equal(snapshot, await RoundTripAsync(snapshot));
        }

        async Task<object> RoundTripAsync(object snapshot)
        {
            await SaveAsync(1, snapshot);
            return (await LoadAsync())!.Snapshot;
        }
    }

    [Fact]
    public async Task Failed_saves_keep_the_previous_snapshot_and_do_not_open_the_circuit_breaker()
    {
        await SaveAsync(1, "good");

        for (var round = 0; round < 20; round++)
        {
            await AskAsync<SaveSnapshotFailure>(new SaveSnapshot(Metadata(1), Named.Unwritable));
        }

        Assert.Equal("good", (await LoadAsync())!.Snapshot);
    }

    private static DateTime Minute(int minute) => new(2020, 1, 1, 0, minute, 0, DateTimeKind.Utc);

    private SnapshotMetadata Metadata(int number) => new(_id, number, Minute(number));

    private async Task<T> AskAsync<T>(object request) =>
        Assert.IsAssignableFrom<T>(await _store.Ask(request, EntityGroup.WaitTimeout));

    private async Task SaveAsync(int number, object state) =>
        Assert.Equal(Metadata(number), (await AskAsync<SaveSnapshotSuccess>(new SaveSnapshot(Metadata(number), state))).Metadata);

    private Task SaveFiveAsync() => Task.WhenAll(Enumerable.Range(1, 5).Select(number => SaveAsync(number, $"s{number}")));

    private async Task<SelectedSnapshot?> LoadAsync(SnapshotSelectionCriteria? criteria = null, long to = long.MaxValue)
    {
        var result = await AskAsync<LoadSnapshotResult>(new LoadSnapshot(_id, criteria ?? SnapshotSelectionCriteria.Latest, to));
        Assert.Equal(to, result.ToSequenceNr);
        return result.Snapshot;
    }

    private async Task<string> RemainingAfterAsync(object delete, object response)
    {
        await SaveFiveAsync();
        var subscriber = new MessageInbox(group.Application);
        group.Application.System.EventStream.Subscribe(subscriber.Actor, delete.GetType());
        Assert.Equal(response, await AskAsync<object>(delete));
        Assert.Same(delete, await subscriber.NextAsync<object>());

        var remaining = string.Empty;
        for (var found = await LoadAsync(); found is not null; found = await LoadAsync(to: found.Metadata.SequenceNr - 1))
        {
            remaining += found.Metadata.SequenceNr;
        }

        return remaining;
    }
}
