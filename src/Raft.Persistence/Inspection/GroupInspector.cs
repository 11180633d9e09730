using Raft.Hosting.Entities;
using Raft.Messages;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Inspection;

/// <summary>Shows the entities of a running group. Each call reads one page of the group.</summary>
internal sealed class GroupInspector(EntityClient group) : IEntityInspector
{
    private const int PageBytes = 256 * 1024;
    private const int SnapshotsPerPage = 8;

    public async Task<InspectedPage<EntityInfo>> ListAsync(
        EntityFilter filter, long? cursor, int limit, CancellationToken cancellationToken)
    {
        var position = cursor ?? 0;
        var page = await ReadAsync<EntityPage>(new ReadEntities(position, PageBytes), cancellationToken).ConfigureAwait(false);
        var found = page.Entities.Index()
            .Where(entity => entity.Item != ImportMarker.Entity && filter.Includes(entity.Item)).Take(limit).ToList();
        var entities = await Task.WhenAll(found.Select(entity => DescribeAsync(entity.Item))).ConfigureAwait(false);
        var next = position + (found.Count == limit ? found[^1].Index + 1 : page.Entities.Length);
        return new(entities, next < page.Total ? next : null);

        async Task<EntityInfo> DescribeAsync(string entity)
        {
            var state = await ReadAsync<EntityState>(new ReadEntity(entity), cancellationToken).ConfigureAwait(false);
            return new EntityInfo(entity, state.Highest, state.DeletedTo);
        }
    }

    public async Task<InspectedPage<EventInfo>> ReadEventsAsync(
        EntityFilter filter, long? cursor, int limit, CancellationToken cancellationToken)
    {
        var after = cursor ?? 0;
        if (filter.Entity is not { } entity)
        {
            var all = await ReadAsync<EventPage>(new ReadEvents(null, after, long.MaxValue, PageBytes), cancellationToken)
                .ConfigureAwait(false);
            return Select(all.Events, static last => last.Offset, all.Reached < all.LastPosition ? all.Reached : null);
        }

        var read = new ReadHistory(entity, Math.Min(after, long.MaxValue - 1) + 1, long.MaxValue, long.MaxValue, PageBytes);
        var history = await ReadAsync<HistoryPage>(read, cancellationToken).ConfigureAwait(false);
        return Select(history.Events, static last => last.Number, history.HasMore ? history.Events[^1].Data.Number : null);

        InspectedPage<EventInfo> Select(ImmutableArray<StoredEvent> events, Func<EventInfo, long> cursorOf, long? next)
        {
            var found = events.Select(EntityViews.Of).Where(filter.Includes).Take(limit + 1).ToList();
            return found.Count > limit ? new(found[..limit], cursorOf(found[limit - 1])) : new(found, next);
        }
    }

    public async Task<InspectedPage<EntitySnapshotInfo>> ReadSnapshotsAsync(
        string entity, long? cursor, int limit, CancellationToken cancellationToken)
    {
        var snapshots = new List<EntitySnapshotInfo>();
        var range = SnapshotRange.All with { MaxNumber = cursor ?? long.MaxValue };
        while (await ReadAsync<EntityResult>(new FindSnapshot(entity, range), cancellationToken).ConfigureAwait(false)
            is SnapshotPart first)
        {
            if (snapshots.Count == Math.Min(limit, SnapshotsPerPage))
            {
                return new(snapshots, first.Header.Number);
            }

            snapshots.Add(EntityViews.Of(entity, first.Header, first.Bytes.Span));
            range = range with { MaxNumber = first.Header.Number - 1 };
        }

        return new(snapshots, null);
    }

    public async Task<bool> ExistsAsync(string entity, CancellationToken cancellationToken) =>
        await ReadAsync<EntityState>(new ReadEntity(entity), cancellationToken).ConfigureAwait(false)
            is not { Highest: 0, Revision: 0 };

    private async Task<T> ReadAsync<T>(EntityQuery query, CancellationToken cancellationToken)
        where T : EntityResult
    {
        try
        {
            return await group.ReadAsync<T>(query, null, cancellationToken).ConfigureAwait(false);
        }
        catch (RaftPersistenceException failure)
        {
            var cause = failure.InnerException as RaftRequestException;
            throw new RaftRequestException(cause?.Failure ?? new InvalidRequest(failure.Message));
        }
    }
}
