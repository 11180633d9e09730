using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>Determines where the offsets of imported events start and end.</summary>
internal static class ImportedOffsets
{
    private const int EventsPerStep = 64;

    /// <summary>
    /// Sets the starting offset of an empty target group to the start of the next <see cref="ImportRange"/>, so that its
    /// offsets never overlap those of a source. Returns the group's statistics from before that.
    /// </summary>
    public static async Task<EntityStatistics> StartRangeAsync(
        EntityClient target, long[] sourceRanges, ImportOptions options, CancellationToken cancellationToken)
    {
        // The servers may be starting together with this process.
        var statistics = await target
            .ReadAsync<EntityStatistics>(new ReadStatistics(), target.Now + options.Timeout, cancellationToken)
            .ConfigureAwait(false);
        var lastPosition = statistics.LastPosition;
        if (statistics is { Entities: 0, LastPosition: 0, Changes: 0 })
        {
            var start = new StartImport(sourceRanges.Max() + 1);
            lastPosition = (await target.ApplyAsync<ImportStarted>(start, null, cancellationToken).ConfigureAwait(false))
                .LastPosition;
        }

        if (!options.AllowOverlappingOffsets && sourceRanges.Contains(ImportRange.Of(lastPosition)))
        {
            throw new RaftPersistenceException(
                $"Group {target.Name} already has {statistics.Entities} entities and offsets up to {lastPosition}, which a query "
                + "could not distinguish from the source's offsets. Import into new servers, before any persistent actor starts. "
                + $"Or set {nameof(ImportOptions.AllowOverlappingOffsets)} and reset the offset of every projection yourself.");
        }

        return statistics;
    }

    /// <summary>
    /// Finds the position of the last imported event. Once the application has started writing, this differs from the group's
    /// last position, and a projection that resumed from the latter would skip the application's events.
    /// </summary>
    public static async Task<long> FindEndAsync(EntityClient group, CancellationToken cancellationToken)
    {
        var last = (await ReadAsync<EntityStatistics>(new ReadStatistics()).ConfigureAwait(false)).LastPosition;
        for (var to = last; to > 0;)
        {
            var after = (await ReadAsync<StartFound>(new FindStart(null, EventsPerStep, to)).ConfigureAwait(false)).After;
            var events = new List<StoredEvent>();
            for (var reached = after; reached < to;)
            {
                var read = new ReadEvents(null, reached, to, group.Settings.PageBytes);
                var page = await ReadAsync<EventPage>(read).ConfigureAwait(false);
                events.AddRange(page.Events);
                reached = page.Reached;
            }

            var entities = await Task.WhenAll(events.GroupBy(static stored => stored.Entity).Select(LastImportedAsync))
                .ConfigureAwait(false);
            if (entities.DefaultIfEmpty().Max() is > 0 and var end)
            {
                return end;
            }

            to = after;
        }

        return ImportRange.StartOf(ImportRange.Of(last));

        Task<T> ReadAsync<T>(EntityQuery query)
            where T : EntityResult => group.ReadAsync<T>(query, null, cancellationToken);

        // Importing zero events changes nothing, but reports whether the entity has written events since its import.
        async Task<long> LastImportedAsync(IGrouping<string, StoredEvent> entity)
        {
            var state = await group.ApplyAsync<EntityResult>(new ImportEvents(entity.Key, 0, [], 0), null, cancellationToken)
                .ConfigureAwait(false);
            var importedTo = (state as WrittenSinceImport)?.ImportedTo ?? long.MaxValue;
            return entity.LastOrDefault(stored => stored.Data.Number <= importedTo)?.Position ?? 0;
        }
    }

    /// <summary>Returns whether more events may be imported: no event of the application may precede an imported one.</summary>
    public static async Task<bool> MayAppendAsync(EntityClient group, ImportOptions options, CancellationToken cancellationToken)
    {
        var before = await group.ReadAsync<EntityStatistics>(new ReadStatistics(), null, cancellationToken).ConfigureAwait(false);
        return options.AllowOverlappingOffsets
            || await FindEndAsync(group, cancellationToken).ConfigureAwait(false) >= before.LastPosition;
    }
}
