using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Raft.Persistence.Client;
using Raft.Persistence.Migration;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Plugin;

namespace Raft.Tests.Persistence.Migration;

/// <summary>
/// Tests offsets across an import: the source's offsets are rejected, and a projection's stored offset can be carried over.
/// </summary>
public sealed class ImportedOffsetTests : IAsyncLifetime, IDisposable
{
    private const string Tag = "order";

    private readonly List<EntityGroup> _groups = [];

    public Task InitializeAsync() => Task.CompletedTask;

    public Task DisposeAsync() => Task.WhenAll(_groups.Select(static group => group.DisposeAsync()));

    public void Dispose() => _groups.ForEach(static group => group.Dispose());

    [Theory]
    [InlineData(0)]
    [InlineData(2)]
    [Trait("Category", LongTest.Category)]
    public async Task Source_offsets_are_rejected_even_after_a_second_copy(int partitions)
    {
        var groups = await StartAsync(partitions, partitions, partitions);
        await WriteOrdersAsync(groups[0], 5);

        foreach (var (source, target) in groups.Zip(groups[1..]))
        {
            await JournalImport.CopyAsync(source[0], target[0]);

            var (application, queries) = (target.Application, target.Application.Queries);
            var foreign =
                (await source.Application.ToListAsync(source.Application.Queries.CurrentAllEvents(Offset.NoOffset())))[2];
            await Assert.AllAsync(
                [
                    queries.CurrentAllEvents(foreign.Offset), queries.AllEvents(foreign.Offset).Take(1),
                    queries.CurrentEventsByTag(Tag, foreign.Offset), queries.EventsByTag(Tag, foreign.Offset).Take(1),
                ],
                query => Assert.ThrowsAsync<RaftPersistenceException>(() => application.ToListAsync(query)));
            var localEvents = await application.ToListAsync(queries.CurrentEventsByTag(Tag, Offset.Sequence(0)));
            Assert.Equal(2, (await application.ToListAsync(queries.CurrentEventsByTag(Tag, localEvents[2].Offset))).Count);
        }
    }

    [Theory]
    [InlineData(0, false)]
    [InlineData(2, true)]
    [Trait("Category", LongTest.Category)]
    public async Task Carried_over_projection_receives_exactly_the_events_written_after_the_import(
        int partitions, bool usesSnapshot)
    {
        var groups = await StartAsync(0, partitions);
        var (source, target) = (groups[0].Application, groups[1].Application);
        await WriteOrdersAsync(groups[0], 3);
        var read = await source.ToListAsync(source.Queries.CurrentEventsByTag(Tag, Offset.NoOffset()));
        var actor = await source.StartAsync("projection");
        var projection = new StoredProjection(
            "projection",
            offset => source.Queries.CurrentEventsByTag(Tag, offset),
            static stored => (stored as Checkpoint)?.Offset,
            static (stored, offset) => (Checkpoint)stored with { Offset = offset });

        await StoreAsync(1);
        var early = await JournalImport.CopyAsync(groups[0][0], groups[1][0]);
        var refusal = await Assert.ThrowsAsync<RaftPersistenceException>(
            () => JournalImport.CarryOverAsync(target.System, early, projection));
        Assert.Contains("has not read event 3 of 'orders'", refusal.Message, StringComparison.Ordinal);

        // The application starts too early, and the operator reruns the import to get its report.
        await StoreAsync(2);
        await JournalImport.CopyAsync(groups[0][0], groups[1][0]);
        await WriteOrdersAsync(groups[1], 100);
        var report = await JournalImport.CopyAsync(groups[0][0], groups[1][0]);
        var offset = await JournalImport.CarryOverAsync(target.System, report, projection);
        var recovered = await target.RecoverAsync("projection");

        Assert.Equal(new Checkpoint(3, offset), recovered.OfType<Checkpoint>().Last());
        Assert.Equal(
            Enumerable.Range(4, 100),
            await target.ToListAsync(
                target.Queries.CurrentEventsByTag(Tag, offset).Select(static envelope => (int)envelope.SequenceNr)));
        Assert.Equal(offset, await JournalImport.CarryOverAsync(target.System, report, projection));
        Assert.Equal(recovered, await target.RecoverAsync("projection"));

        async Task StoreAsync(int last)
        {
            var checkpoint = new Checkpoint(last + 1, read[last].Offset);
            await actor.WriteAsync(usesSnapshot ? "no offset" : checkpoint);
            await (usesSnapshot ? actor.SaveAsync(checkpoint) : Task.CompletedTask);
        }
    }

    private static async Task WriteOrdersAsync(EntityGroup group, int count) =>
        await (await group.Application.StartAsync("orders")).WriteAsync([.. Enumerable.Repeat(new Tagged("sold", [Tag]), count)]);

    private async Task<EntityGroup[]> StartAsync(params int[] partitions)
    {
        EntityGroup[] groups = [.. partitions.Select(static count => new EntityGroup(1, string.Empty, count))];
        _groups.AddRange(groups);
        await Task.WhenAll(groups.Select(static group => group.InitializeAsync()));
        return groups;
    }

    private sealed record Checkpoint(int Orders, Offset Offset);
}
