using Akka;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Raft.Hosting;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence.Migration;

/// <summary>
/// Tests the queries of a client process that keeps running while its group is restored or replaced.
/// </summary>
public sealed class RestoredGroupQueryTests
{
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Running_queries_fail_after_a_restore_and_new_ones_work()
    {
        using var backups = new TemporaryDirectory();
        using var directories = new EntityGroup(1, "persistence.resend-after = 200ms");
        await directories.InitializeAsync();
        await using var group = directories;
        await using var application = new Application(group.ClientConfig);
        var queries = application.Queries;
        var entity = await application.StartAsync("order");
        await entity.WriteAsync(Events(1));
        await group[0].Runtime.Backups.WriteAsync(backups["backup.raftbackup"]);
        await entity.WriteAsync(Events(9));
        ISinkQueue<object>[] waiting =
        [
            await OpenAsync(queries.AllEvents(Offset.NoOffset()), 10),
            await OpenAsync(queries.EventsByTag("tag", Offset.NoOffset()), 10),
            await OpenAsync(queries.EventsByPersistenceId("order", 0, long.MaxValue), 10),
            await OpenAsync(queries.PersistenceIds(), 1),
        ];

        // This stream has no demand until the new group has more events than the old one had.
        var backpressured = await OpenAsync(queries.EventsByPersistenceId("order", 0, long.MaxValue), 1);

        await group[0].RestoreAsync(backups["backup.raftbackup"]);

        await Assert.AllAsync(waiting, stream => ExpectFailureAsync(stream, 0));
        await using var restarted = new Application(group[0]);
        var restored = await restarted.StartAsync("order");
        var fresh = await OpenAsync(queries.AllEvents(Offset.NoOffset()), 1);
        await restored.WriteAsync(Events(20));
        Assert.Equal(2, ((EventEnvelope)(await fresh.PullAsync().WaitAsync(EntityGroup.WaitTimeout)).Value).SequenceNr);
        await ExpectFailureAsync(backpressured, 9);

        async Task<ISinkQueue<object>> OpenAsync<T>(Source<T, NotUsed> query, int count)
        {
            var stream = query.Select(static element => (object)element!)
                .RunWith(Sink.Queue<object>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), application.System);
            for (var taken = 0; taken < count; taken++)
            {
                await stream.PullAsync().WaitAsync(EntityGroup.WaitTimeout);
            }

            return stream;
        }
    }

    /// <summary>
    /// The new group has more events than the old one by the time the query reads again, so only the group identity reveals
    /// the change.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Backpressured_query_fails_after_its_group_restarts_without_data()
    {
        using var directories = new EntityGroup(1, "persistence.resend-after = 200ms");
        await directories.InitializeAsync();
        await using var group = directories;
        await using var client = EntityProcess.Start(group.ClientConfig);
        await using var application = new Application(client);
        await (await application.StartAsync("order")).WriteAsync(Events(10));
        var stream = application.Queries.EventsByPersistenceId("order", 0, long.MaxValue)
            .Select(static element => (object)element)
            .RunWith(Sink.Queue<object>().WithAttributes(Attributes.CreateInputBuffer(1, 1)), application.System);
        await stream.PullAsync().WaitAsync(EntityGroup.WaitTimeout);

        await group[0].DisposeAsync();
        group.Wipe(0);
        group.Start(0);
        await using var restarted = new Application(group[0]);
        await (await restarted.StartAsync("order")).WriteAsync(Events(20));

        // A client stays with its cluster, so the query reaches the new group only once the client has let go.
        client.Group.Client.Actor.Tell(new ForgetCluster());

        // Only the rest of the old group's page may still arrive.
        await ExpectFailureAsync(stream, 9);
    }

    private static object[] Events(int count) => [.. Enumerable.Repeat<object>(new Tagged("event", ["tag"]), count)];

    private static async Task ExpectFailureAsync(ISinkQueue<object> stream, int buffered)
    {
        var failure = await Assert.ThrowsAnyAsync<Exception>(async () =>
        {
            for (var taken = 0; taken <= buffered; taken++)
            {
                await stream.PullAsync().WaitAsync(EntityGroup.WaitTimeout);
            }
        });
        Assert.Contains("restore", Assert.IsType<RaftPersistenceException>(failure.GetBaseException()).Message);
    }
}
