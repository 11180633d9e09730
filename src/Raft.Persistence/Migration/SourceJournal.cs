using Akka.Actor;
using Akka.Persistence;
using Akka.Persistence.Query;
using Akka.Streams;
using Akka.Streams.Dsl;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>
/// An import source backed by another Akka.Persistence journal. It combines a replay, which provides manifests, writer IDs
/// and the highest sequence number, with a query, which provides tags.
/// </summary>
internal sealed class SourceJournal : IEntitySource
{
    private const int PageEvents = 500;

    private readonly ActorSystem _system;
    private readonly ImportOptions _options;
    private readonly IMaterializer _materializer;
    private readonly IActorRef _journal;
    private readonly IActorRef? _snapshotStore;
    private readonly EntityPayloadSerializer _events;
    private readonly EntityPayloadSerializer _snapshots;

    public SourceJournal(ActorSystem system, ImportOptions options, IMaterializer materializer)
    {
        if (options.Queries is not (ICurrentPersistenceIdsQuery and ICurrentEventsByPersistenceIdQuery))
        {
            throw new ArgumentException(
                $"{options.Queries} does not support the CurrentPersistenceIds and CurrentEventsByPersistenceId queries. Use "
                    + "a read journal that does.", nameof(options));
        }

        var config = system.Settings.Config;
        var bindings = $"{options.Journal}.event-adapter-bindings";
        if (config.GetConfig(bindings) is { IsEmpty: false } bound && bound.AsEnumerable().Any())
        {
            throw new ArgumentException(
                $"{bindings} is not empty. Remove it for the import, or each event would be adapted twice.", nameof(options));
        }

        var persistence = Akka.Persistence.Persistence.Instance.Apply(system);
        (_system, _options, _materializer, _journal) = (system, options, materializer, persistence.JournalFor(options.Journal));
        _snapshotStore = options.SnapshotStore is null ? null : persistence.SnapshotStoreFor(options.SnapshotStore);
        _events = new EntityPayloadSerializer(system, config.GetConfig(RaftPersistence.JournalPlugin));
        _snapshots = new EntityPayloadSerializer(system, config.GetConfig(RaftPersistence.SnapshotPlugin));
    }

    public IAsyncEnumerable<string> Entities() =>
        ((ICurrentPersistenceIdsQuery)_options.Queries).CurrentPersistenceIds().RunAsAsyncEnumerable(_materializer);

    public async Task<long> HighestAsync(string entity, CancellationToken cancellationToken) =>
        (await ReplayAsync(entity, 1, 0, cancellationToken).ConfigureAwait(false)).Highest;

    public async Task<StoredEvent[]> ReadAsync(string entity, long after, long to, CancellationToken cancellationToken)
    {
        var (events, _) = await ReplayAsync(entity, after + 1, to, cancellationToken).ConfigureAwait(false);
        var envelopes = await ((ICurrentEventsByPersistenceIdQuery)_options.Queries)
            .CurrentEventsByPersistenceId(entity, after + 1, events is [.., var last] ? last.SequenceNr : to)
            .Take(PageEvents + 1)
            .RunWith(Sink.Seq<EventEnvelope>(), _materializer)
            .WaitAsync(_options.Timeout, cancellationToken)
            .ConfigureAwait(false);
        if (!events.Select(static item => item.SequenceNr).SequenceEqual(envelopes.Select(static item => item.SequenceNr)))
        {
            throw new InvalidDataException(
                $"After sequence number {after}, a replay returned {events.Count} events but a query returned "
                + $"{envelopes.Count}. Stop the source's writers, and set {_options.Journal}.replay-filter.mode = off.");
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
        var response = await _snapshotStore.Ask(load, _options.Timeout, cancellationToken).ConfigureAwait(false);
        if (response is LoadSnapshotFailed failed)
        {
            throw new IOException($"Its snapshot cannot be loaded: {failed.Cause.Message}", failed.Cause);
        }

        if (((LoadSnapshotResult)response).Snapshot is not { Metadata: var metadata } found || metadata.SequenceNr > to)
        {
            return null;
        }

        var time = metadata.Timestamp.Kind == DateTimeKind.Local ? metadata.Timestamp.ToUniversalTime() : metadata.Timestamp;
        var (serializer, manifest, bytes) = _snapshots.Write(found.Snapshot);
        return (new SnapshotHeader(metadata.SequenceNr, time.Ticks, serializer, manifest, 1), bytes);
    }

    private async Task<Replay> ReplayAsync(string entity, long from, long to, CancellationToken cancellationToken)
    {
        var done = new TaskCompletionSource<Replay>(TaskCreationOptions.RunContinuationsAsynchronously);
        var collector = _system.ActorOf(Props.Create<Collector>(done));
        try
        {
            _journal.Tell(new ReplayMessages(from, to, PageEvents, entity, collector), collector);
            return await done.Task.WaitAsync(_options.Timeout, cancellationToken).ConfigureAwait(false);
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
