using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>
/// An import source backed by another Akka.Persistence journal. Without access to its rows, it combines a replay, which
/// provides manifests, writer IDs and the highest sequence number, with a query, which provides tags.
/// </summary>
internal sealed class SourceJournal : IEntitySource
{
    private const int PageEvents = 500;

    private readonly ActorSystem _system;
    private readonly TimeSpan _timeout;
    private readonly IJournalCatalog _catalog;
    private readonly EntityPayloadSerializer _events;
    private readonly EntityPayloadSerializer _snapshots;
    private IActorRef _journal = ActorRefs.Nobody;
    private IActorRef? _snapshotStore;
    private IReadJournal? _queries;

    public SourceJournal(ActorSystem system, string journal, string? snapshotStore, TimeSpan timeout, IJournalCatalog catalog)
    {
        var config = system.Settings.Config;
        var bindings = $"{journal}.event-adapter-bindings";
        if (config.GetConfig(bindings) is { IsEmpty: false } bound && bound.AsEnumerable().Any())
        {
            throw new ArgumentException(
                $"{bindings} is not empty. Move the adapters to AddPersistence, or each event would be adapted twice.");
        }

        _system = system;
        Name = journal;
        SnapshotStore = snapshotStore;
        _timeout = timeout;
        _catalog = catalog;
        _events = SerializerOf(system, journal, RaftPersistence.JournalPlugin);
        _snapshots = snapshotStore is null ? _events : SerializerOf(system, snapshotStore, RaftPersistence.SnapshotPlugin);
    }

    public string Name { get; }

    public string? SnapshotStore { get; }

    public bool IsSerial => _catalog.IsSerial;

    public int DiscardedWriters
    {
        get
        {
            var config = _system.Settings.Config;
            var plugin = config.GetConfig(Name).WithFallback(config.GetConfig("akka.persistence.journal-plugin-fallback"));
            var discards = plugin.GetString("replay-filter.mode") == "repair-by-discard-old";
            return discards ? plugin.GetInt("replay-filter.max-old-writers") : 0;
        }
    }

    public IAsyncEnumerable<string> Entities() => _catalog.Entities();

    public async Task<long> StartAsync(CancellationToken cancellationToken)
    {
        var persistence = Akka.Persistence.Persistence.Instance.Apply(_system);
        try
        {
            _journal = persistence.JournalFor(Name);
            _snapshotStore = SnapshotStore is null ? null : persistence.SnapshotStoreFor(SnapshotStore);

            // Wait for the journal here, because Akka.Persistence.Sql's read journal gives it only five seconds to start.
            await HighestAsync(nameof(JournalImport), cancellationToken).ConfigureAwait(false);
            _queries = _catalog.OpenQueries();
            return 0;
        }
        catch (Exception failure) when (!cancellationToken.IsCancellationRequested)
        {
            throw new RaftPersistenceException(
                $"Failed to start the plugins of {Name}; check their settings and the log. {failure.Message}", cause: failure);
        }
    }

    public async Task<long> HighestAsync(string entity, CancellationToken cancellationToken) =>
        (await ReplayAsync(entity, 1, 0, cancellationToken).ConfigureAwait(false)).Highest;

    public async Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellationToken)
    {
        if (_catalog.Rows is { } rows)
        {
            return await QueryAsync(() => rows.ReadEvents(entity, after, to, PageEvents), cancellationToken)
                .ConfigureAwait(false);
        }

        var (events, _) = await ReplayAsync(entity, after + 1, to, cancellationToken).ConfigureAwait(false);
        var envelopes = await ((ICurrentEventsByPersistenceIdQuery)_queries!)
            .CurrentEventsByPersistenceId(entity, after + 1, events is [.., var last] ? last.SequenceNr : to)
            .Take(PageEvents + 1)
            .RunWith(Sink.Seq<EventEnvelope>(), _system)
            .WaitAsync(_timeout, cancellationToken)
            .ConfigureAwait(false);
        if (!events.Select(static item => item.SequenceNr).SequenceEqual(envelopes.Select(static item => item.SequenceNr)))
        {
            throw new InvalidDataException(
                $"After sequence number {after}, a replay returned {events.Count} events but a query returned "
                + $"{envelopes.Count}. Stop the source's writers, and set {Name}.replay-filter.mode = off.");
        }

        return [.. events.Zip(envelopes, (replayed, envelope) => new StoredEvent(
            0,
            entity,
            replayed.WriterGuid ?? string.Empty,
            _events.Write(replayed, envelope.Timestamp) with { Tags = TagsOf(envelope) }))];

        static ImmutableArray<string> TagsOf(EventEnvelope envelope) => [.. (envelope.Tags ?? []).Order(StringComparer.Ordinal)];
    }

    public async Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(
        string entity, long to, CancellationToken cancellationToken)
    {
        if (_snapshotStore is null || to < 0)
        {
            return null;
        }

        var load = new LoadSnapshot(entity, new SnapshotSelectionCriteria(to), to);
        var response = await _snapshotStore.Ask(load, _timeout, cancellationToken).ConfigureAwait(false);
        if (response is LoadSnapshotFailed failed)
        {
            throw new IOException($"Its snapshot cannot be loaded: {failed.Cause.Message}", failed.Cause);
        }

        if (((LoadSnapshotResult)response).Snapshot is not { Metadata: var metadata } found || metadata.SequenceNr > to)
        {
            return null;
        }

        var time = metadata.Timestamp.Kind == DateTimeKind.Local ? metadata.Timestamp.ToUniversalTime() : metadata.Timestamp;
        var (serializer, manifest, bytes) = _catalog.Rows is { } rows
            ? await QueryAsync(() => rows.ReadSnapshot(entity, metadata.SequenceNr, found.Snapshot), cancellationToken)
                .ConfigureAwait(false)
            : _snapshots.Write(found.Snapshot);
        return (new SnapshotHeader(metadata.SequenceNr, time.Ticks, serializer, manifest, 1), bytes);
    }

    public IAsyncEnumerable<(string Entity, long Number)> EventsAfter(string? tag, Offset offset)
    {
        var events = _queries switch
        {
            ICurrentEventsByTagQuery byTag when tag is not null => byTag.CurrentEventsByTag(tag, offset),
            ICurrentAllEventsQuery all when tag is null => all.CurrentAllEvents(offset),
            _ => throw new NotSupportedException(
                $"The read journal of {Name} has no {(tag is null ? "CurrentAllEvents" : "CurrentEventsByTag")} query."),
        };
        return events.Select(static item => (item.PersistenceId, item.SequenceNr)).RunAsAsyncEnumerable(_system.Materializer());
    }

    // Bytes that were serialized again cannot be compared: the order of a hash set, for example, differs between the process
    // that copied a payload and the one that verifies it.
    public bool IsValidCopy(int serializer, string manifest, ReadOnlyMemory<byte> original, ReadOnlyMemory<byte> copy) =>
        (_catalog.Rows is null || original.Span.SequenceEqual(copy.Span))
        && _events.Read(serializer, manifest, copy.ToArray()) is not null;

    /// <summary>Returns the serializer of a source plugin, which the application must not leave behind by accident.</summary>
    private static EntityPayloadSerializer SerializerOf(ActorSystem system, string source, string target)
    {
        var config = system.Settings.Config;
        if (config.GetString($"{source}.serializer") is { Length: > 0 } and not "json" and var name
            && string.IsNullOrEmpty(config.GetString($"{target}.serializer")))
        {
            throw new ArgumentException(
                $"{source}.serializer is '{name}', but {target}.serializer is not set. New data would be written with Akka's "
                + $"default serializer, which silently omits private fields. Set {target}.serializer = {name}.");
        }

        return new EntityPayloadSerializer(system, config.GetConfig(source));
    }

    private Task<T> QueryAsync<T>(Func<T> query, CancellationToken cancellationToken) =>
        Task.Run(query, cancellationToken).WaitAsync(_timeout, cancellationToken);

    private async Task<Replay> ReplayAsync(string entity, long from, long to, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<Replay>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = _system.ActorOf(Props.Create<Collector>(done));
        try
        {
            _journal.Tell(new ReplayMessages(from, to, PageEvents, entity, collector), collector);
            return await done.Task.WaitAsync(_timeout, cancellationToken).ConfigureAwait(false);
        }
        finally
        {
            _system.Stop(collector);
        }
    }

    private sealed record Replay(List<IPersistentRepresentation> Events, long Highest);

    private sealed class Collector : ReceiveActor
    {
        public Collector(TaskCompletionSource<Replay> done)
        {
            var events = new List<IPersistentRepresentation>();
            Receive<ReplayedMessage>(replayed => events.Add(replayed.Persistent));
            Receive<RecoverySuccess>(success => done.SetResult(new Replay(events, success.HighestSequenceNr)));
            Receive<ReplayMessagesFailure>(failure => done.SetException(failure.Cause));
        }
    }
}
