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
/// query waits, and a current one fails after <c>read-timeout</c> with a <see cref="RaftPersistenceException"/>.
/// </remarks>
public sealed class RaftReadJournal :
    IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery, IEventsByTagQuery, ICurrentEventsByTagQuery,
    IAllEventsQuery, ICurrentAllEventsQuery, IPersistenceIdsQuery, ICurrentPersistenceIdsQuery
{
    /// <summary>The read journal's plugin id.</summary>
    public const string Identifier = "akka.persistence.query.journal.raft";

    private readonly PageReader _live;
    private readonly PageReader _current;
    private readonly Payloads _payloads;
    private readonly EventAdapters _adapters;

    internal RaftReadJournal(ActorSystem system, Config config)
    {
        var (client, logger) = (RaftPersistence.Get(system).Entities, Logging.GetLogger(system, typeof(RaftReadJournal)));
        _live = new PageReader(client, logger, isLive: true);
        _current = new PageReader(client, logger, isLive: false);
        _payloads = new Payloads(system);
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(config.GetString("write-plugin"));
    }

    /// <summary>An entity's events between two numbers, both included. It ends when the entity has reached the second.</summary>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        History(_live, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>The same, up to the last event at the stream's start.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        History(_current, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>The events with a tag, in the order in which they were stored.</summary>
    /// <param name="tag">The tag, letter for letter.</param>
    /// <param name="offset">As for <see cref="AllEvents"/>.</param>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) =>
        Events(_live, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>The same, up to the last event at the stream's start.</summary>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) =>
        Events(_current, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>All events, in the order in which they were stored.</summary>
    /// <param name="offset"><see cref="NoOffset"/>, <see cref="FromEnd"/>, or the <see cref="Sequence"/> after which to begin.
    /// The stream fails if the group has never given that one out.</param>
    /// <exception cref="ArgumentException">The offset is of another kind.</exception>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => Events(_live, null, offset);

    /// <summary>The same, up to the last event at the stream's start.</summary>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => Events(_current, null, offset);

    /// <summary>Each persistence id that ever stored an event or a snapshot, once.</summary>
    public Source<string, NotUsed> PersistenceIds() => SourceOf(() => _live.EntitiesAsync(), static page => page);

    /// <summary>The same, up to the last id at the stream's start.</summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => SourceOf(() => _current.EntitiesAsync(), static page => page);

    // With the buffer a stream begins, and ends after its last element, without further demand.
    private static Source<T, NotUsed> SourceOf<TPage, T>(Func<IAsyncEnumerable<TPage>> pages, Func<TPage, IEnumerable<T>> open) =>
        Source.From(pages).SelectMany(open).Buffer(1, OverflowStrategy.Backpressure);

    private Source<EventEnvelope, NotUsed> History(PageReader reader, string persistenceId, long from, long to)
    {
        ArgumentException.ThrowIfNullOrEmpty(persistenceId);
        return SourceOf(() => reader.HistoryAsync(persistenceId, from, to), page => page.SelectMany(EnvelopesOf));
    }

    private Source<EventEnvelope, NotUsed> Events(PageReader reader, string? tag, Offset? offset) =>
        offset is null or NoOffset or Sequence or FromEnd
            ? SourceOf(() => reader.EventsAsync(tag, offset), page => page.SelectMany(EnvelopesOf))
            : throw new ArgumentException(
                $"The offset is a {offset.GetType().Name}; use NoOffset, Sequence or FromEnd.", nameof(offset));

    private IEnumerable<EventEnvelope> EnvelopesOf(StoredEvent stored)
    {
        var read = _payloads.Read(stored);
        return _adapters.Get(read.Payload.GetType()).FromJournal(read.Payload, read.Manifest).Events.Select(adapted =>
            new EventEnvelope(
                new Sequence(stored.Position), stored.Entity, read.SequenceNr, adapted, read.Timestamp, [.. stored.Data.Tags]));
    }
}

/// <summary>Akka makes it by its name in reference.conf.</summary>
internal sealed class RaftReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new RaftReadJournal(system, config);
}
