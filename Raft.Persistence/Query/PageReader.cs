using System.Runtime.CompilerServices;
using Akka.Event;
using Akka.Persistence.Query;
using Raft.Actors.Client;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Query;

/// <summary>
/// Reads the pages of queries, each when it is asked for. A query holds only its place, so any server can answer the next page.
/// A current query ends where the group stood at its first page. A live one sleeps there until its topic changes.
/// </summary>
internal sealed class PageReader(EntityClient client, ILoggingAdapter logger, bool isLive)
{
    private readonly int _pageBytes = client.Settings.PageBytes;

    public async IAsyncEnumerable<ImmutableArray<StoredEvent>> HistoryAsync(
        string entity, long from, long to, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        while (from <= to)
        {
            var read = new ReadHistory(entity, from, to, long.MaxValue, _pageBytes);
            var (page, index) = await ReadAsync<HistoryPage>(read, cancellation).ConfigureAwait(false);
            yield return page.Events;

            to = isLive ? to : Math.Min(to, page.Highest);
            from = Math.Max(from, (page.HasMore ? page.Events[^1].Data.Number : page.Highest) + 1);
            if (!page.HasMore && from <= to)
            {
                await client.Changes.WaitAsync(Topics.Of(entity), index, cancellation).ConfigureAwait(false);
            }
        }
    }

    /// <summary>The events with a tag; null: all.</summary>
    public async IAsyncEnumerable<ImmutableArray<StoredEvent>> EventsAsync(
        string? tag, Offset? offset, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        var (after, to) = (Math.Max(0, (offset as Sequence)?.Value ?? 0), long.MaxValue);
        if (offset is FromEnd last)
        {
            var end = (await ReadAsync<EntityStatistics>(new ReadStatistics(), cancellation).ConfigureAwait(false)).Answer;
            var start = new StartFound(end.LastPosition, last.Count);
            while (start is { Missing: > 0, After: > 0 })
            {
                var find = new FindStart(tag, start.Missing, start.After);
                (start, _) = await ReadAsync<StartFound>(find, cancellation).ConfigureAwait(false);
            }

            (after, to) = (start.After, isLive ? to : end.LastPosition);
        }

        do
        {
            var read = new ReadEvents(tag, after, to, _pageBytes);
            var (page, index) = await ReadAsync<EventPage>(read, cancellation).ConfigureAwait(false);
            if (after > page.LastPosition)
            {
                // The projection would miss all events up to there, and never know.
                throw new RaftPersistenceException(
                    $"Offset {after} is beyond the last one of group {client.Name}, {page.LastPosition}. It comes "
                    + "from another journal, or the group was restored from a backup. Build the projection again.");
            }

            yield return page.Events;

            (after, to) = (page.Reached, isLive ? to : Math.Min(to, page.LastPosition));
            if (isLive && after >= page.LastPosition)
            {
                var topic = tag is null ? Topics.Any : Topics.Of(tag);
                await client.Changes.WaitAsync(topic, index, cancellation).ConfigureAwait(false);
            }
        }
        while (after < to);
    }

    public async IAsyncEnumerable<ImmutableArray<string>> EntitiesAsync(
        [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        for (long after = 0, to = long.MaxValue; after < to;)
        {
            var read = new ReadEntities(after, _pageBytes);
            var (page, index) = await ReadAsync<EntityPage>(read, cancellation).ConfigureAwait(false);
            to = isLive ? to : Math.Min(to, page.Total);
            yield return page.Entities[..(int)Math.Min(page.Entities.Length, to - after)];

            after += page.Entities.Length;
            if (isLive && after >= page.Total)
            {
                await client.Changes.WaitAsync(Topics.Any, index, cancellation).ConfigureAwait(false);
            }
        }
    }

    private async Task<(T Answer, long Index)> ReadAsync<T>(EntityQuery query, CancellationToken cancellation)
        where T : EntityAnswer
    {
        while (true)
        {
            try
            {
                var read = await client.ReadAsync(query, null, cancellation).ConfigureAwait(false);
                return (EntityClient.AnswerOf<T>(read.Result), read.Index);
            }
            catch (RaftPersistenceException failure) when (
                isLive && failure.InnerException is RaftRequestException { IsPermanent: false })
            {
                logger.Warning("A live query waits. {0}", failure.Message);
                await Task.Delay(client.Settings.ResendAfter, cancellation).ConfigureAwait(false);
            }
        }
    }
}
