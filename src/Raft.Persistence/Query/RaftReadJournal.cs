using Akka;
using Akka.Actor;
using Akka.Configuration;
using Akka.Event;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Query;

/// <summary>
/// Akka.Persistence.Query on the entities' group: <c>system.ReadJournalFor&lt;RaftReadJournal&gt;(Identifier)</c>. A query shows
/// each event that was acknowledged before it began, and none that is deleted.
/// </summary>
/// <remarks>
/// An offset is a <see cref="Sequence"/>: the event's place among all events, the same on each server and for ever. No event
/// appears later below an offset that was read. Timestamps are ticks (UTC) by the writer's clock. While the group is away a live
/// query waits, and a current one fails after <c>read-timeout</c> with a <see cref="RaftPersistenceException"/>. With partitions
/// the offsets of all events and of a tag are <see cref="RaftOffset"/>s, and events keep their order within each partition.
/// A running query fails with that exception when its group is restored from a backup: at its next page, or within ten times
/// <c>resend-after</c> (10 s by default) of the new group's first response.
/// </remarks>
public sealed class RaftReadJournal :
    IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery, IEventsByTagQuery, ICurrentEventsByTagQuery,
    IAllEventsQuery, ICurrentAllEventsQuery, IPersistenceIdsQuery, ICurrentPersistenceIdsQuery
{
    /// <summary>The read journal's plugin id.</summary>
    public const string Identifier = "akka.persistence.query.journal.raft";

    private readonly EntityGroups _groups;
    private readonly ILoggingAdapter _logger;
    private readonly Payloads _payloads;
    private readonly EventAdapters _adapters;

    // The only group whose events and ids this one reads; null: those of all partitions.
    private readonly EntityClient? _only;

    internal RaftReadJournal(ActorSystem system, Config config)
    {
        (_groups, _logger) = (RaftPersistence.Get(system).Groups, Logging.GetLogger(system, typeof(RaftReadJournal)));
        _payloads = new Payloads(system);
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(config.GetString("write-plugin"));
        _only = _groups.Partitions is null ? _groups.All[0] : null;
    }

    private RaftReadJournal(RaftReadJournal all, EntityClient only) =>
        (_groups, _logger, _payloads, _adapters, _only) = (all._groups, all._logger, all._payloads, all._adapters, only);

    /// <summary>
    /// A read journal for each partition, from the first on, or one for the only group. Its queries by tag, of all events and of
    /// ids show that partition alone, with <see cref="Sequence"/> offsets. So projections can share the work.
    /// </summary>
    public IReadOnlyList<RaftReadJournal> ByPartition() => [.. _groups.All.Select(group => new RaftReadJournal(this, group))];

    /// <summary>An entity's events between two numbers, both included. It ends when the entity has reached the second.</summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        History(isLive: true, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>The same, up to the last event at the stream's start.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        History(isLive: false, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>The events with a tag, in the order in which they were stored.</summary>
    /// <param name="tag">The tag, letter for letter.</param>
    /// <param name="offset">As for <see cref="AllEvents"/>.</param>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) =>
        Events(isLive: true, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>The same, up to the last event at the stream's start.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) =>
        Events(isLive: false, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>All events, in the order in which they were stored.</summary>
    /// <param name="offset"><see cref="NoOffset"/>, <see cref="FromEnd"/>, or the <see cref="Sequence"/> after which to begin.
    /// The stream fails if the group has never given that one out. With partitions: <see cref="NoOffset"/> or a
    /// <see cref="RaftOffset"/>.</param>
    /// <exception cref="ArgumentException">The offset is of another kind.</exception>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => Events(isLive: true, null, offset);

    /// <summary>The same, up to the last event at the stream's start.</summary>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => Events(isLive: false, null, offset);

    /// <summary>Each persistence id that ever stored an event or a snapshot, once.</summary>
    public Source<string, NotUsed> PersistenceIds() => Ids(isLive: true);

    /// <summary>The same, up to the last id at the stream's start.</summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => Ids(isLive: false);

    // With the buffer a stream begins, and ends after its last element, without further demand.
    private static Source<T, NotUsed> SourceOf<TPage, T>(Func<IAsyncEnumerable<TPage>> pages, Func<TPage, IEnumerable<T>> open) =>
        Source.From(pages).SelectMany(open).Buffer(1, OverflowStrategy.Backpressure);

    private static Source<T, NotUsed> Merged<T>(IEnumerable<Source<T, NotUsed>> sources) => sources.ToArray() switch
    {
        [var only] => only,
        var all => Source.Combine(all[0], all[1], static count => new Merge<T>(count), all[2..]),
    };

    private PageReader ReaderOf(EntityClient group, bool isLive) => new(group, _logger, isLive);

    private Source<string, NotUsed> Ids(bool isLive) => Merged((_only is null ? _groups.All : [_only])
        .Select(group => SourceOf(() => ReaderOf(group, isLive).EntitiesAsync(), static page => page)));

    private Source<EventEnvelope, NotUsed> History(bool isLive, string persistenceId, long from, long to)
    {
        ArgumentException.ThrowIfNullOrEmpty(persistenceId);
        return SourceOf(
            () => ReaderOf(_groups.For(persistenceId), isLive).HistoryAsync(persistenceId, from, to),
            page => page.SelectMany(EnvelopesOf));
    }

    private Source<EventEnvelope, NotUsed> Events(bool isLive, string? tag, Offset? offset) =>
        _only is null ? EventsOfPartitions(isLive, tag, PositionsOf(offset))
        : offset is null or NoOffset or Sequence or FromEnd
            ? SourceOf(() => ReaderOf(_only, isLive).EventsAsync(tag, offset), page => page.SelectMany(EnvelopesOf))
        : throw new ArgumentException(
            $"The offset is a {offset.GetType().Name}; use NoOffset, Sequence or FromEnd.", nameof(offset));

    private IReadOnlyList<long> PositionsOf(Offset? offset) => offset switch
    {
        null or NoOffset or Sequence { Value: <= 0 } => new long[_groups.All.Length],
        RaftOffset { Positions: var positions } when positions.Count == _groups.All.Length => positions,
        _ => throw new ArgumentException(
            $"The offset '{offset}' ({offset.GetType().Name}) names no place in {_groups.All.Length} partitions; use NoOffset or "
            + $"a {nameof(RaftOffset)} of them, or ask each by {nameof(ByPartition)}().",
            nameof(offset)),
    };

    // The offset is made behind the merge, so it covers exactly the events that came before it.
    private Source<EventEnvelope, NotUsed> EventsOfPartitions(bool isLive, string? tag, IReadOnlyList<long> after) =>
        Merged(_groups.All.Select((group, place) => SourceOf(
            () => ReaderOf(group, isLive).EventsAsync(tag, new Sequence(after[place])),
            page => page.Select(stored => (Place: place, Event: stored)))))
        .StatefulSelectMany<(int Place, StoredEvent Event), EventEnvelope, NotUsed>(() =>
        {
            long[] reached = [.. after];
            return next =>
            {
                reached[next.Place] = next.Event.Position;
                return EnvelopesOf(next.Event, new RaftOffset(reached));
            };
        })
        .Buffer(1, OverflowStrategy.Backpressure);

    private IEnumerable<EventEnvelope> EnvelopesOf(StoredEvent stored) => EnvelopesOf(stored, new Sequence(stored.Position));

    private IEnumerable<EventEnvelope> EnvelopesOf(StoredEvent stored, Offset offset)
    {
        var read = _payloads.Read(stored);
        return _adapters.Get(read.Payload.GetType()).FromJournal(read.Payload, read.Manifest).Events.Select(adapted =>
            new EventEnvelope(offset, stored.Entity, read.SequenceNr, adapted, read.Timestamp, [.. stored.Data.Tags]));
    }
}

/// <summary>Akka makes it by its name in reference.conf.</summary>
internal sealed class RaftReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new RaftReadJournal(system, config);
}
