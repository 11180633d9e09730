using Akka.Actor;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;
using Raft.Persistence.Query;

namespace Raft.Persistence.Migration;

/// <summary>
/// One run of <see cref="JournalExport.RunAsync"/>. It inserts the events in the order of their offsets, so that each offset has
/// a counterpart in SQL, and reads both journals with the import's readers to compare them.
/// </summary>
internal sealed class ExportRun
{
    private readonly ActorSystem _application;
    private readonly ExportTarget _target;
    private readonly CancellationToken _token;
    private readonly EntityClient _group;
    private readonly ILoggingAdapter _logger;
    private readonly SourceGroup _original;
    private readonly SourceJournal _copy;
    private readonly SqlWriter _writer;

    // The SQL offset of the last inserted event at or below each Raft offset of a projection.
    private readonly Dictionary<long, long> _offsets = [];
    private readonly Dictionary<string, (StoredProjection Projection, StoredOffset Stored)> _projections = [];
    private long _events;
    private long _snapshots;

    public ExportRun(ActorSystem application, ExportTarget target, CancellationToken cancellationToken)
    {
        _application = application;
        _target = target;
        _token = cancellationToken;
        _group = RaftPersistence.Get(application).Group;
        _logger = Logging.GetLogger(application, typeof(JournalExport));
        _original = new SourceGroup(_group);
        var catalog = new SqlCatalog(application, target.Journal, target.SnapshotStore, target.Timeout);
        _copy = new SourceJournal(application, target.Journal, target.SnapshotStore, target.Timeout, catalog);
        _writer = new SqlWriter(
            new SqlPlugin(application, target.Journal, "Journal"), new SqlPlugin(application, target.SnapshotStore, "Snapshot"));
    }

    public async Task<ExportReport> RunAsync()
    {
        var version = await ReadVersionAsync().ConfigureAwait(false);
        await CollectOffsetsAsync(version.LastPosition).ConfigureAwait(false);
        await RequireEmptyTablesAsync().ConfigureAwait(false);
        var entities = 0L;
        try
        {
            await CopyEventsAsync().ConfigureAwait(false);
            _logger.Info("Export copied {Events} events, and continues with the snapshots and the verification", _events);
            await foreach (var entity in _original.Entities().Where(_target.Includes).ConfigureAwait(false))
            {
                await CompleteEntityAsync(entity).ConfigureAwait(false);
                entities++;
            }

            await RequireUnchangedAsync(version).ConfigureAwait(false);
        }
        catch (Exception failure) when (failure is not NotSupportedException && !_token.IsCancellationRequested)
        {
            throw new RaftPersistenceException(
                $"The export to {_target.Journal} is incomplete: {failure.Message.TrimEnd('.')}. Do not use its tables. Empty "
                + "them before you run it again.",
                RaftOutcome.Unknown,
                failure);
        }

        _logger.Info("Export finished and verified: {Entities} entities, {Snapshots} snapshots", entities, _snapshots);
        return new ExportReport(entities, _events, _snapshots, _offsets);
    }

    private static long ValueOf(Offset offset) => offset switch
    {
        Sequence sequence => sequence.Value,
        NoOffset => 0,
        _ => throw new RaftPersistenceException($"A projection's offset is a {offset.GetType().Name}, and not a Sequence."),
    };

    private static InvalidDataException Differs(string entity, string what) => new(
        $"{what} of '{entity}' is missing or different in the copy. Check that no entity runs, and that the columns can hold it");

    private async Task<StateVersion> ReadVersionAsync() =>
        (await _group.ReadAsync<VersionedResult>(new ReadVersioned(new ReadStatistics()), _group.Now + _target.Timeout, _token)
            .ConfigureAwait(false)).Version;

    private async Task RequireUnchangedAsync(StateVersion before)
    {
        if (await ReadVersionAsync().ConfigureAwait(false) != before)
        {
            throw new InvalidDataException($"group {_group.Name} has changed meanwhile. Stop all processes that host entities");
        }
    }

    private async Task CollectOffsetsAsync(long lastPosition)
    {
        foreach (var projection in _target.Projections)
        {
            var stored = _target.Includes(projection.PersistenceId)
                ? await projection.FindOffsetAsync(_application, _token).ConfigureAwait(false)
                : throw projection.Failure($"{nameof(ExportTarget.Includes)} leaves it out");
            _projections[projection.PersistenceId] = (projection, stored);
        }

        foreach (var offset in _target.Offsets.Concat(_projections.Values.Select(static found => ValueOf(found.Stored.Offset))))
        {
            if (offset < 0 || offset > lastPosition)
            {
                throw new RaftPersistenceException(
                    $"Offset {offset} does not belong to group {_group.Name}, whose last one is {lastPosition}. Rebuild that "
                    + "projection after the export.");
            }

            // The group refuses the offset of a lost history, or of an imported journal.
            await _group.ReadAsync<EventPage>(new ReadEvents(null, offset, offset, 1), null, _token).ConfigureAwait(false);
            _offsets[offset] = 0;
        }
    }

    private async Task RequireEmptyTablesAsync()
    {
        // The plugins create their tables when they start, and respond only afterwards.
        await _copy.StartAsync(_token).ConfigureAwait(false);
        await _copy.LoadAsync(nameof(JournalExport), long.MaxValue, _token).ConfigureAwait(false);
        if (await _copy.Entities().FirstOrDefaultAsync(_token).ConfigureAwait(false) is { } entity)
        {
            throw new RaftPersistenceException(
                $"The tables of {_target.Journal} or {_target.SnapshotStore} already hold '{entity}'. Export into a new "
                + "database, or into empty tables.");
        }
    }

    private async Task CopyEventsAsync()
    {
        var pending = new Queue<long>(_offsets.Keys.Order());
        var lastOrdering = 0L;
        var pages = new PageReader(_group, NoLogger.Instance, isLive: false).EventsAsync(null, Offset.NoOffset(), _token);
        await foreach (var page in pages.ConfigureAwait(false))
        {
            var events = page.RemoveAll(stored => !_target.Includes(stored.Entity));
            RequireStorableManifests(events);
            var orderings = await WriteAsync(() => _writer.Insert(events)).ConfigureAwait(false);
            foreach (var (stored, ordering) in events.Zip(orderings))
            {
                TranslateOffsetsBelow(stored.Position);
                lastOrdering = ordering > lastOrdering
                    ? ordering
                    : throw new InvalidDataException($"the database assigned offset {ordering} after {lastOrdering}");
            }

            _events += events.Length;
        }

        TranslateOffsetsBelow(long.MaxValue);

        void TranslateOffsetsBelow(long position)
        {
            while (pending.TryPeek(out var offset) && offset < position)
            {
                _offsets[pending.Dequeue()] = lastOrdering;
            }
        }
    }

    private void RequireStorableManifests(ImmutableArray<StoredEvent> events)
    {
        var adapted = events.FirstOrDefault(static stored =>
            stored.Data.AdapterManifest.Length > 0 && stored.Data.AdapterManifest != stored.Data.SerializerManifest);
        if (adapted is not null && !_target.DropsAdapterManifests)
        {
            throw new InvalidDataException(
                $"event {adapted.Data.Number} of '{adapted.Entity}' has the event adapter's manifest "
                + $"'{adapted.Data.AdapterManifest}', which {SqlPlugin.Library} cannot store. If your adapters can read events "
                + $"without it, set {nameof(ExportTarget.DropsAdapterManifests)}");
        }
    }

    /// <summary>Copies what an entity has besides its events, and verifies all of it.</summary>
    private async Task CompleteEntityAsync(string entity)
    {
        var highest = await _original.HighestAsync(entity, _token).ConfigureAwait(false);
        if (await VerifyEventsAsync(entity, highest).ConfigureAwait(false) < highest)
        {
            await WriteAsync(() => _writer.InsertDeleted(entity, highest)).ConfigureAwait(false);
        }

        var moved = Move(entity);
        if (moved is { Snapshot: null })
        {
            await AppendAsync(new Persistent(moved.Payload, ++highest, entity)).ConfigureAwait(false);
        }

        if (await _copy.HighestAsync(entity, _token).ConfigureAwait(false) != highest)
        {
            throw Differs(entity, $"the highest sequence number {highest}");
        }

        var to = long.MaxValue;
        while (await _original.LoadAsync(entity, to, _token).ConfigureAwait(false) is var (header, bytes))
        {
            if (header == moved?.Snapshot)
            {
                (var serializer, var manifest, bytes) = SerializerOf(RaftPersistence.SnapshotPlugin).Write(moved.Payload);
                header = header with { Serializer = serializer, Manifest = manifest };
            }

            await CopySnapshotAsync(entity, header, bytes).ConfigureAwait(false);
            to = header.Number - 1;
        }
    }

    /// <summary>Returns a projection's event or snapshot with its SQL offset; null if the entity is no projection.</summary>
    private StoredOffset? Move(string entity)
    {
        if (!_projections.TryGetValue(entity, out var found))
        {
            return null;
        }

        var offset = Offset.Sequence(_offsets[ValueOf(found.Stored.Offset)]);
        return found.Stored with { Payload = found.Projection.Replace(found.Stored.Payload, offset), Offset = offset };
    }

    private async Task AppendAsync(Persistent added)
    {
        var data = SerializerOf(RaftPersistence.JournalPlugin).Write(added, _application.Scheduler.Now.UtcTicks);
        var stored = new StoredEvent(0, added.PersistenceId, string.Empty, data);
        await WriteAsync(() => _writer.Insert([stored])).ConfigureAwait(false);
        var copies = await _copy.ReadAsync(stored.Entity, data.Number - 1, data.Number, _token).ConfigureAwait(false);
        if (copies is not [var copy] || !IsCopy(data, copy.Data))
        {
            throw Differs(stored.Entity, "the event with the new offset");
        }
    }

    private async Task CopySnapshotAsync(string entity, SnapshotHeader header, byte[] bytes)
    {
        await WriteAsync(() => _writer.Insert(entity, header, bytes)).ConfigureAwait(false);

        // A database may round the time.
        if (await _copy.LoadAsync(entity, header.Number, _token).ConfigureAwait(false) is not var (copy, copied)
            || copy != header with { Parts = copy.Parts, Timestamp = copy.Timestamp }
            || Math.Abs(copy.Timestamp - header.Timestamp) >= TimeSpan.TicksPerSecond
            || !_copy.IsValidCopy(copy.Serializer, copy.Manifest, bytes, copied))
        {
            throw Differs(entity, $"snapshot {header.Number}");
        }

        _snapshots++;
    }

    /// <summary>Compares an entity's events with their copies, and returns the last one's sequence number, or 0.</summary>
    private async Task<long> VerifyEventsAsync(string entity, long highest)
    {
        var last = 0L;
        var copies = EventsOfAsync(_copy, entity, long.MaxValue).GetAsyncEnumerator(_token);
        await using var disposal = copies.ConfigureAwait(false);
        await foreach (var original in EventsOfAsync(_original, entity, highest).ConfigureAwait(false))
        {
            last = original.Number;
            if (!await copies.MoveNextAsync().ConfigureAwait(false) || !IsCopy(original, copies.Current))
            {
                throw Differs(entity, $"event {last}");
            }
        }

        // A database that ignores case merges two entities whose IDs differ only in that.
        return await copies.MoveNextAsync().ConfigureAwait(false) ? throw Differs(entity, "the last event") : last;
    }

    private async IAsyncEnumerable<EventData> EventsOfAsync(IEntitySource source, string entity, long to)
    {
        var after = 0L;
        while (after < to && await source.ReadAsync(entity, after, to, _token).ConfigureAwait(false) is [.., var last] page)
        {
            foreach (var stored in page)
            {
                yield return stored.Data;
            }

            after = last.Data.Number;
        }
    }

    private bool IsCopy(EventData original, EventData copy) =>
        original with { Payload = copy.Payload, Tags = copy.Tags, AdapterManifest = copy.AdapterManifest } == copy
        && original.Tags.SequenceEqual(copy.Tags)
        && _copy.IsValidCopy(copy.Serializer, copy.SerializerManifest, original.Payload, copy.Payload);

    private EntityPayloadSerializer SerializerOf(string plugin) =>
        new(_application, _application.Settings.Config.GetConfig(plugin));

    private Task<T> WriteAsync<T>(Func<T> write) => Task.Run(write, _token).WaitAsync(_target.Timeout, _token);

    private Task WriteAsync(Action write) => Task.Run(write, _token).WaitAsync(_target.Timeout, _token);
}
