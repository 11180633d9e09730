using System.Runtime.CompilerServices;
using Akka.Event;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Query;

/// <summary>Reads the pages of one run of a persistence query on demand.</summary>
/// <remarks>
/// A query's only state is its position, so any server can serve the next page. A current query ends at the group's position
/// as of its first page. A live query that has caught up waits until its persistence ID or tag has new events. The query
/// fails if the group was restored or lost data after it served the previous page.
/// </remarks>
internal sealed class PageReader(EntityClient client, ILoggingAdapter logger, bool isLive)
{
    private readonly int _pageBytes = client.Settings.PageBytes;
    private ReadPoint _lastRead;
    private StateVersion _version;

    public async IAsyncEnumerable<ImmutableArray<StoredEvent>> HistoryAsync(
        string entity, long from, long to, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        while (from <= to)
        {
            var read = new ReadHistory(entity, from, to, long.MaxValue, _pageBytes);
            var page = await ReadAsync<HistoryPage>(read, cancellationToken).ConfigureAwait(false);
            yield return page.Events;

            to = isLive ? to : Math.Min(to, page.Highest);
            from = Math.Max(from, (page.HasMore ? page.Events[^1].Data.Number : page.Highest) + 1);
            if (!page.HasMore && from <= to)
            {
                await client.Changes.WaitAsync(Topics.Of(entity), _lastRead, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>Reads the events with a tag, or all events if the tag is null.</summary>
    public async IAsyncEnumerable<ImmutableArray<StoredEvent>> EventsAsync(
        string? tag, Offset? offset, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        var after = Math.Max(0, (offset as Sequence)?.Value ?? 0);
        var to = long.MaxValue;
        if (offset is FromEnd last)
        {
            var end = await ReadAsync<EntityStatistics>(new ReadStatistics(), cancellationToken).ConfigureAwait(false);
            var start = new StartFound(end.LastPosition, last.Count);
            while (start is { Missing: > 0, After: > 0 })
            {
                var find = new FindStart(tag, start.Missing, start.After);
                start = await ReadAsync<StartFound>(find, cancellationToken).ConfigureAwait(false);
            }

            after = start.After;
            to = isLive ? to : end.LastPosition;
        }

        do
        {
            var read = new ReadEvents(tag, after, to, _pageBytes);
            var page = await ReadAsync<EventPage>(read, cancellationToken).ConfigureAwait(false);
            RequireOwnOffset(after, page.LastPosition);
            yield return page.Events;

            after = page.Reached;
            to = isLive ? to : Math.Min(to, page.LastPosition);
            if (isLive && after >= page.LastPosition)
            {
                var topic = tag is null ? Topics.Any : Topics.Of(tag);
                await client.Changes.WaitAsync(topic, _lastRead, cancellationToken).ConfigureAwait(false);
            }
        }
        while (after < to);
    }

    public async IAsyncEnumerable<ImmutableArray<string>> EntitiesAsync(
        [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        for (long after = 0, to = long.MaxValue; after < to;)
        {
            var read = new ReadEntities(after, _pageBytes);
            var page = await ReadAsync<EntityPage>(read, cancellationToken).ConfigureAwait(false);
            to = isLive ? to : Math.Min(to, page.Total);
            yield return page.Entities[..(int)Math.Min(page.Entities.Length, to - after)].Remove(ImportMarker.Entity);

            after += page.Entities.Length;
            if (isLive && after >= page.Total)
            {
                await client.Changes.WaitAsync(Topics.Any, _lastRead, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Throws if the offset was not issued by this group. With such an offset, a projection would silently skip or repeat
    /// events.
    /// </summary>
    private void RequireOwnOffset(long offset, long lastPosition)
    {
        if (offset > lastPosition)
        {
            throw new RaftPersistenceException(
                $"Offset {offset} is beyond the last offset of group {client.Name}, {lastPosition}. It comes from another "
                + "journal, or the group was restored from a backup. Rebuild the projection.");
        }
    }

    private async Task<T> ReadAsync<T>(EntityQuery query, CancellationToken cancellationToken)
        where T : EntityResult
    {
        while (true)
        {
            try
            {
                (var result, _lastRead) = await client.ReadVersionedAsync<T>(query, cancellationToken).ConfigureAwait(false);
                RequireContinuation(_lastRead.Version);
                return result;
            }
            catch (RaftPersistenceException failure) when (isLive && EntityClient.IsTransient(failure))
            {
                logger.Warning("A live query failed to read a page and will retry. {Reason}", failure.Message);
                await Task.Delay(client.Settings.ResendAfter, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    private void RequireContinuation(StateVersion version) => _version = version.Continues(_version)
        ? version
        : throw new RaftPersistenceException(
            $"Group {client.Name} was restored from a backup or lost its data while this query ran. Its last offset was "
            + $"{_version.LastPosition}, and now it is {version.LastPosition}. A projection whose offset is within the "
            + "restore's LastOffset can resume from that offset. Rebuild any other projection.");
}
