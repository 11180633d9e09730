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
using Raft.Persistence.Query;

namespace Raft.Persistence;

/// <summary>
/// The Akka.Persistence.Query read journal for entities stored in Raft. A query returns every event that was acknowledged
/// before the query started, except deleted events.
/// </summary>
/// <remarks>
/// An offset is a <see cref="Sequence"/>: the event's position among all events. It is identical on all servers and never
/// changes, and no event ever appears below an offset that has already been read. Timestamps are UTC ticks from the writer's
/// clock. Offsets jump after a change of leader, a restore and a forced recovery.
/// <para>While the group is unavailable, a live query waits, and a current query fails with a
/// <see cref="RaftPersistenceException"/> after <c>read-timeout</c>. A running query also fails with that exception if its
/// group is restored from a backup: at its next page, or within ten times <c>resend-after</c> (10 s in total by default) of
/// the new group's first response.</para>
/// </remarks>
/// <example>
/// Reading all events with a tag:
/// <code>
/// var journal = system.ReadJournalFor&lt;RaftReadJournal&gt;(RaftReadJournal.Identifier);
/// await journal.CurrentEventsByTag("order", Offset.NoOffset())
///     .RunForeach(envelope => Console.WriteLine(envelope.Event), system);
/// </code>
/// </example>
public sealed class RaftReadJournal :
    IEventsByPersistenceIdQuery, ICurrentEventsByPersistenceIdQuery, IEventsByTagQuery, ICurrentEventsByTagQuery,
    IAllEventsQuery, ICurrentAllEventsQuery, IPersistenceIdsQuery, ICurrentPersistenceIdsQuery
{
    /// <summary>The plugin ID of this read journal, for <c>ReadJournalFor</c>.</summary>
    public const string Identifier = "akka.persistence.query.journal.raft";

    private readonly EntityClient _group;
    private readonly ILoggingAdapter _logger;
    private readonly EntityPayloadSerializer _payloads;
    private readonly EventAdapters _adapters;

    internal RaftReadJournal(ActorSystem system, Config config)
    {
        _group = RaftPersistence.Get(system).Group;
        _logger = Logging.GetLogger(system, typeof(RaftReadJournal));
        _payloads = new EntityPayloadSerializer(system);
        _adapters = Akka.Persistence.Persistence.Instance.Apply(system).AdaptersFor(config.GetString("write-plugin"));
    }

    /// <summary>
    /// Streams an entity's stored and future events. The stream completes when the entity reaches
    /// <paramref name="toSequenceNr"/>.
    /// </summary>
    /// <param name="persistenceId">The entity's persistence ID.</param>
    /// <param name="fromSequenceNr">The first sequence number, inclusive.</param>
    /// <param name="toSequenceNr">The last sequence number, inclusive.</param>
    public Source<EventEnvelope, NotUsed> EventsByPersistenceId(string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        History(isLive: true, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>
    /// Streams an entity's events, and completes after the last event that was stored when the stream started.
    /// </summary>
    /// <param name="persistenceId">The entity's persistence ID.</param>
    /// <param name="fromSequenceNr">The first sequence number, inclusive.</param>
    /// <param name="toSequenceNr">The last sequence number, inclusive.</param>
    public Source<EventEnvelope, NotUsed> CurrentEventsByPersistenceId(
        string persistenceId, long fromSequenceNr, long toSequenceNr) =>
        History(isLive: false, persistenceId, fromSequenceNr, toSequenceNr);

    /// <summary>Streams the stored and future events with a tag, in the order in which they were stored.</summary>
    /// <param name="tag">The tag, matched exactly (case-sensitive).</param>
    /// <param name="offset">The offset to start after. See <see cref="AllEvents"/>.</param>
    public Source<EventEnvelope, NotUsed> EventsByTag(string tag, Offset offset) =>
        Events(isLive: true, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>
    /// Streams the events with a tag, and completes after the last event that was stored when the stream started.
    /// </summary>
    /// <param name="tag">The tag, matched exactly (case-sensitive).</param>
    /// <param name="offset">The offset to start after. See <see cref="AllEvents"/>.</param>
    public Source<EventEnvelope, NotUsed> CurrentEventsByTag(string tag, Offset offset) =>
        Events(isLive: false, tag ?? throw new ArgumentNullException(nameof(tag)), offset);

    /// <summary>Streams all stored and future events, in the order in which they were stored.</summary>
    /// <param name="offset">
    /// <see cref="NoOffset"/>, <see cref="FromEnd"/>, or the <see cref="Sequence"/> to start after (exclusive). The stream
    /// fails if the group never issued that offset.
    /// </param>
    /// <exception cref="ArgumentException">The offset's type is not supported.</exception>
    public Source<EventEnvelope, NotUsed> AllEvents(Offset offset) => Events(isLive: true, null, offset);

    /// <summary>Streams all events, and completes after the last event that was stored when the stream started.</summary>
    /// <param name="offset">The offset to start after. See <see cref="AllEvents"/>.</param>
    public Source<EventEnvelope, NotUsed> CurrentAllEvents(Offset offset) => Events(isLive: false, null, offset);

    /// <summary>
    /// Streams each persistence ID that has ever stored an event or a snapshot, exactly once, including IDs that are added
    /// later.
    /// </summary>
    public Source<string, NotUsed> PersistenceIds() => Ids(isLive: true);

    /// <summary>
    /// Streams each persistence ID that had stored an event or a snapshot when the stream started, exactly once, and then
    /// completes.
    /// </summary>
    public Source<string, NotUsed> CurrentPersistenceIds() => Ids(isLive: false);

    // The buffer lets the stream start, and complete after its last element, without waiting for downstream demand.
    private static Source<T, NotUsed> SourceOf<TPage, T>(Func<IAsyncEnumerable<TPage>> pages, Func<TPage, IEnumerable<T>> open) =>
        Source.From(pages).SelectMany(open).Buffer(1, OverflowStrategy.Backpressure);

    private PageReader CreateReader(bool isLive) => new(_group, _logger, isLive);

    private Source<string, NotUsed> Ids(bool isLive) => SourceOf(() => CreateReader(isLive).EntitiesAsync(), static page => page);

    private Source<EventEnvelope, NotUsed> History(bool isLive, string persistenceId, long from, long to)
    {
        ArgumentException.ThrowIfNullOrEmpty(persistenceId);
        return SourceOf(
            () => CreateReader(isLive).HistoryAsync(persistenceId, from, to),
            page => page.SelectMany(EnvelopesOf));
    }

    private Source<EventEnvelope, NotUsed> Events(bool isLive, string? tag, Offset? offset)
    {
        if (offset is null or NoOffset or Sequence or FromEnd)
        {
            return SourceOf(() => CreateReader(isLive).EventsAsync(tag, offset), page => page.SelectMany(EnvelopesOf));
        }

        throw new ArgumentException(
            $"The offset is a {offset.GetType().Name}; use NoOffset, Sequence or FromEnd.", nameof(offset));
    }

    private IEnumerable<EventEnvelope> EnvelopesOf(StoredEvent stored)
    {
        var offset = new Sequence(stored.Position);
        var read = _payloads.Read(stored);
        return _adapters.Get(read.Payload.GetType()).FromJournal(read.Payload, read.Manifest).Events.Select(adapted =>
            new EventEnvelope(offset, stored.Entity, read.SequenceNr, adapted, read.Timestamp, [.. stored.Data.Tags]));
    }
}

/// <summary>The read journal's provider. Akka instantiates it by the type name in reference.conf.</summary>
internal sealed class RaftReadJournalProvider(ExtendedActorSystem system, Config config) : IReadJournalProvider
{
    public IReadJournal GetReadJournal() => new RaftReadJournal(system, config);
}
