using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams.Dsl;
using Raft.Persistence;
using Raft.Tests.Infrastructure;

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

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Source_offsets_are_rejected_even_after_a_second_copy()
    {
        var groups = await StartAsync(3);
        await WriteOrdersAsync(groups[0], 5);

        foreach (var (source, target) in groups.Zip(groups[1..]))
        {
            await JournalImport.RunAsync(target.Application.System, [ImportSource.Raft(source[0])]);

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
    [InlineData(false)]
    [InlineData(true)]
    [Trait("Category", LongTest.Category)]
    public async Task Carried_over_projection_receives_exactly_the_events_written_after_the_import(bool usesSnapshot)
    {
        var groups = await StartAsync(2);
        var (source, target) = (groups[0].Application, groups[1].Application);
        await WriteOrdersAsync(groups[0], 3);
        var read = await source.ToListAsync(source.Queries.CurrentEventsByTag(Tag, Offset.NoOffset()));
        var actor = await source.StartAsync("projection");
        var plain = ImportSource.Raft(groups[0][0]);
        var projected = plain.WithProjection<Checkpoint>(
            "projection", Tag, static stored => stored.Offset, static (stored, offset) => stored with { Offset = offset });

        await StoreAsync(1);
        var refusal = await Assert.ThrowsAsync<RaftPersistenceException>(
            () => JournalImport.RunAsync(target.System, [projected]));
        Assert.Contains("has not read event 3 of 'orders'", refusal.Message, StringComparison.Ordinal);

        // The operator forgets the projection, and repeats the import after the application has started.
        await StoreAsync(2);
        await JournalImport.RunAsync(target.System, [plain]);
        await WriteOrdersAsync(groups[1], 100);
        var offset = (await JournalImport.RunAsync(target.System, [projected])).LastOffset;
        var recovered = await target.RecoverAsync("projection");

        Assert.Equal(new Checkpoint(3, offset), recovered.OfType<Checkpoint>().Last());
        Assert.Equal(
            Enumerable.Range(4, 100),
            await target.ToListAsync(
                target.Queries.CurrentEventsByTag(Tag, offset).Select(static envelope => (int)envelope.SequenceNr)));
        Assert.Equal(offset, (await JournalImport.RunAsync(target.System, [projected])).LastOffset);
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

    private async Task<EntityGroup[]> StartAsync(int count)
    {
        EntityGroup[] groups = [.. Enumerable.Range(0, count).Select(static _ => new EntityGroup(1, string.Empty))];
        _groups.AddRange(groups);
        await Task.WhenAll(groups.Select(static group => group.InitializeAsync()));
        return groups;
    }

    private sealed record Checkpoint(int Orders, Offset Offset);
}
