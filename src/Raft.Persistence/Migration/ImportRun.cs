using Akka.Actor;
using Akka.Event;
using Akka.Persistence.Query;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>One run of <see cref="JournalImport.RunAsync"/>. It keeps no state that a later run would need.</summary>
internal sealed class ImportRun
{
    private const int MaxNamedEntities = 10;

    private readonly ActorSystem _application;
    private readonly ImportOptions _options;
    private readonly CancellationToken _cancellationToken;
    private readonly OpenSource[] _sources;
    private readonly EntityClient _target;
    private readonly ILoggingAdapter _logger;
    private readonly ImportTracker _tracker;
    private readonly long[] _outcomes = new long[Enum.GetValues<ImportOutcome>().Length];
    private readonly EntitySample _conflicts = new();
    private readonly EntitySample _stale = new();
    private readonly EntitySample _revived = new();

    public ImportRun(
        ActorSystem application, IEnumerable<ImportSource> sources, ImportOptions options, CancellationToken cancellationToken)
    {
        _application = application;
        _options = options;
        _cancellationToken = cancellationToken;
        _sources = [.. sources.Select(source => new OpenSource(source, source.Open(application, options.Timeout)))];
        _target = RaftPersistence.Get(application).Group;
        _logger = Logging.GetLogger(application, typeof(JournalImport));
        _tracker = new ImportTracker(_logger, options.Progress);
    }

    public async Task<ImportReport> RunAsync()
    {
        await _tracker.RunPhaseAsync(ImportPhase.Listing, 0, ListAsync).ConfigureAwait(false);
        var total = _tracker.Done;
        await _tracker.RunPhaseAsync(ImportPhase.Copying, total, CopyAsync).ConfigureAwait(false);
        Offset end = Offset.NoOffset();
        if (_options.CopyOnly)
        {
            end = await FindEndAsync().ConfigureAwait(false);
        }
        else
        {
            await _tracker.RunPhaseAsync(ImportPhase.Verifying, total, VerifyAsync).ConfigureAwait(false);
            await _tracker.RunPhaseAsync(
                ImportPhase.MovingProjections,
                _sources.Sum(static source => source.Settings.Projections.Count),
                async () => end = await MoveProjectionsAsync().ConfigureAwait(false)).ConfigureAwait(false);
            await ApplyAsync(ImportMarker.Finish).ConfigureAwait(false);
        }

        var report = new ImportReport(
            _outcomes[(int)ImportOutcome.Copied], _outcomes[(int)ImportOutcome.Unchanged],
            _outcomes[(int)ImportOutcome.WrittenOn], _stale.Count, _tracker.Events, _tracker.Snapshots,
            end)
        {
            Revived = _revived.Count,
        };
        _logger.Info(
            "Import finished {Verification}: {Copied} entities copied, {Unchanged} unchanged, {WrittenOn} already in use; last "
                + "offset {Offset}",
            _options.CopyOnly ? "without verification" : "and verified", report.Copied, report.Unchanged, report.WrittenOn,
            StoredProjection.FormatOffset(end));
        return report;
    }

    private static async Task<bool> HasEventsAsync(OpenSource source, string entity, CancellationToken stop) =>
        await source.Reader.HighestAsync(entity, stop).ConfigureAwait(false) > 0;

    private static bool ShareSnapshots(OpenSource left, OpenSource right) =>
        left.Reader.SnapshotStore is { } store && store == right.Reader.SnapshotStore;

    private async Task OpenSourcesAsync()
    {
        // List before any plugin starts: auto-initialize would create empty tables in a database that was named by mistake.
        foreach (var source in _sources)
        {
            if (!await source.Entities.AnyAsync(_cancellationToken).ConfigureAwait(false))
            {
                throw new RaftPersistenceException(
                    $"The source {source.Reader.Name} has no entities, so the application would start without its data. Nothing "
                    + $"was copied. Check that it names the right database, and its {nameof(ImportSource)}.Where. If it is "
                    + "meant to be empty, leave it out of the import.");
            }
        }

        foreach (var source in _sources)
        {
            source.Range = await source.Reader.StartAsync(_cancellationToken).ConfigureAwait(false);
        }
    }

    /// <summary>Prepares the target. If this is its first import, its entities cannot recover until one has finished.</summary>
    private async Task BeginAsync()
    {
        var before = await ImportedOffsets.StartRangeAsync(
            _target, [.. _sources.Select(static source => source.Range)], _options, _cancellationToken).ConfigureAwait(false);

        // An import of 0.4.0 has left no marker, but a higher range or, if the group had data before, its copies.
        var isFirst = before.Entities == 0
            || (ImportRange.Of(before.LastPosition) == 0 && !await HasCopiesAsync().ConfigureAwait(false));
        if (isFirst)
        {
            await ApplyAsync(ImportMarker.Begin).ConfigureAwait(false);
        }
    }

    private async Task<bool> HasCopiesAsync()
    {
        var entities = _sources.ToAsyncEnumerable().SelectMany(static source => source.Entities);
        await foreach (var entity in entities.WithCancellation(_cancellationToken).ConfigureAwait(false))
        {
            // Importing zero events changes nothing, but distinguishes copies from the entity's own writes.
            if (await ApplyAsync(new ImportEvents(entity, 0, [], 0)).ConfigureAwait(false)
                is EntityState { Highest: > 0 } or EntityState { Revision: > 0 } or WrittenSinceImport { ImportedTo: > 0 })
            {
                return true;
            }
        }

        return false;
    }

    private Task<EntityResult> ApplyAsync(ImportEvents import) =>
        _target.ApplyAsync<EntityResult>(import, null, _cancellationToken);

    private async Task ListAsync()
    {
        await OpenSourcesAsync().ConfigureAwait(false);
        await BeginAsync().ConfigureAwait(false);
        foreach (var source in _sources)
        {
            var before = _tracker.Done;
            await foreach (var _ in source.Entities.WithCancellation(_cancellationToken).ConfigureAwait(false))
            {
                _tracker.AddDone();
            }

            _logger.Info("Import found {Count} entities in {Source}", _tracker.Done - before, source.Reader.Name);
        }

        var duplicates = new EntitySample();
        foreach (var (index, source) in _sources.Index().Skip(1))
        {
            await ForEachAsync(source, async (entity, stop) =>
            {
                foreach (var earlier in _sources[..index].Where(earlier => earlier.Settings.Includes(entity)))
                {
                    if (await IsInBothAsync(source, earlier, entity, stop).ConfigureAwait(false))
                    {
                        duplicates.Add($"'{entity}' in {earlier.Reader.Name} and {source.Reader.Name}");
                    }
                }
            }).ConfigureAwait(false);
        }

        if (duplicates.Count > 0)
        {
            throw new RaftPersistenceException(
                $"{duplicates.Count} entities have data in two sources, but an entity has one history: {duplicates}. Nothing was "
                + $"copied. Exclude each from the source that it no longer uses, with {nameof(ImportSource)}.Where. If its "
                + "events are in one source and its snapshots in the other, name that snapshot store in both.");
        }

        static async Task<bool> IsInBothAsync(OpenSource listed, OpenSource other, string entity, CancellationToken stop) =>
            await HasEventsAsync(other, entity, stop).ConfigureAwait(false)
                ? !ShareSnapshots(listed, other) || await HasEventsAsync(listed, entity, stop).ConfigureAwait(false)
                : !ShareSnapshots(listed, other)
                    && await other.Reader.LoadAsync(entity, long.MaxValue, stop).ConfigureAwait(false) is not null;
    }

    private async Task CopyAsync()
    {
        var mayAppend = new Lazy<Task<bool>>(() => ImportedOffsets.MayAppendAsync(_target, _options, _cancellationToken));
        await ForEachOwnedAsync(async (source, entity, stop) =>
        {
            var outcome = await new EntityImport(source, _target, entity, _tracker, stop).RunAsync(mayAppend)
                .ConfigureAwait(false);
            Interlocked.Increment(ref _outcomes[(int)outcome]);
            if (outcome == ImportOutcome.Conflict)
            {
                _conflicts.Add($"'{entity}'");
                _logger.Warning("Import skipped {Entity}, which has written to the target without all its events", entity);
            }
        }).ConfigureAwait(false);
        if (_conflicts.Count > 0)
        {
            throw new RaftPersistenceException(
                $"{_conflicts.Count} entities have written to the target although the source has events that were never copied, "
                + $"so their histories have diverged: {_conflicts}. The log names all of them. Import into new servers, or keep "
                + $"the target's histories by excluding them with {nameof(ImportSource)}.Where.",
                RaftOutcome.Unknown)
            {
                IsConflict = true,
            };
        }
    }

    private async Task VerifyAsync()
    {
        await ForEachOwnedAsync(async (source, entity, stop) =>
        {
            var verification = new EntityVerification(source, _target, entity, stop);
            if (await verification.RunAsync().ConfigureAwait(false))
            {
                _stale.Add($"'{entity}'");
            }

            if (verification.RevivedEvent is { } number)
            {
                _revived.Add($"'{entity}'");
                _logger.Warning(
                    "{Entity} will recover differently: the replay filter of {Source} discarded its acknowledged event {Number}, "
                    + "and perhaps later ones, which the import has brought back. Check its state",
                    entity,
                    source.Name,
                    number);
            }
        }).ConfigureAwait(false);

        // Report both at once, because each run prolongs the downtime.
        var refusals = new List<string>();
        if (_stale.Count > 0 && !_options.AllowStaleData)
        {
            refusals.Add(
                $"{_stale.Count} entities have events or snapshots that the source deleted after an earlier run had copied them: "
                + $"{_stale}. Queries would return that data, and the entities may recover it. Import into new servers, or keep "
                + $"it by setting {nameof(ImportOptions)}.{nameof(ImportOptions.AllowStaleData)}.");
        }

        if (_revived.Count > 0 && !_options.AllowRevivedEvents)
        {
            refusals.Add(
                $"{_revived.Count} entities would recover another state, because the source's replay filter discarded some of "
                + $"their acknowledged events: {_revived}. The log names all of them. Check those events, and then set "
                + $"{nameof(ImportOptions)}.{nameof(ImportOptions.AllowRevivedEvents)}.");
        }

        if (refusals.Count > 0)
        {
            throw new RaftPersistenceException(string.Join(' ', refusals), RaftOutcome.Unknown);
        }
    }

    private async Task<Offset> MoveProjectionsAsync()
    {
        var end = await FindEndAsync().ConfigureAwait(false);
        var moves = _sources.SelectMany(source => source.Settings.Projections.Select(projection => new ProjectionCarryOver(
            _application, projection, source, end, _cancellationToken))).ToArray();

        // Check all before moving any. The remedy for a lagging projection is to restart the old application, and a projection
        // that had already been moved would then have two histories.
        foreach (var move in moves)
        {
            await move.CheckAsync().ConfigureAwait(false);
        }

        foreach (var move in moves)
        {
            await move.RunAsync().ConfigureAwait(false);
            _tracker.AddDone();
        }

        return end;
    }

    private async Task<Offset> FindEndAsync() =>
        Offset.Sequence(await ImportedOffsets.FindEndAsync(_target, _cancellationToken).ConfigureAwait(false));

    /// <summary>
    /// Processes the entities of all sources. Each source that shares a snapshot store lists all of the store's entities; the
    /// one with an entity's events processes it.
    /// </summary>
    private async Task ForEachOwnedAsync(Func<IEntitySource, string, CancellationToken, Task> process)
    {
        foreach (var source in _sources)
        {
            var sharing = Array.FindAll(_sources, other => other != source && ShareSnapshots(source, other));
            await ForEachAsync(source, async (entity, stop) =>
            {
                var isOwner = true;
                foreach (var other in sharing)
                {
                    isOwner &= !await HasEventsAsync(other, entity, stop).ConfigureAwait(false)
                        || await HasEventsAsync(source, entity, stop).ConfigureAwait(false);
                }

                await (isOwner ? process(source.Reader, entity, stop) : Task.CompletedTask).ConfigureAwait(false);
                _tracker.AddDone();
            }).ConfigureAwait(false);
        }
    }

    private Task ForEachAsync(OpenSource source, Func<string, CancellationToken, Task> process)
    {
        var parallel = new ParallelOptions
        {
            MaxDegreeOfParallelism = source.Reader.IsSerial ? 1 : _options.Parallelism,
            CancellationToken = _cancellationToken,
        };
        return Parallel.ForEachAsync(source.Entities, parallel, async (entity, stop) =>
        {
            try
            {
                await process(entity, stop).ConfigureAwait(false);
            }
            catch (Exception failure) when (failure is not OperationCanceledException || !stop.IsCancellationRequested)
            {
                throw new RaftPersistenceException(
                    $"The import stopped at '{entity}' of {source.Reader.Name}; fix the cause and run it again. "
                    + failure.Message,
                    RaftOutcome.Unknown,
                    failure);
            }
        });
    }

    /// <summary>Counts entities, and keeps the first few for a message. Thread-safe.</summary>
    private sealed class EntitySample
    {
        private readonly string[] _first = new string[MaxNamedEntities];
        private long _count;

        public long Count => _count;

        public void Add(string description)
        {
            if (Interlocked.Increment(ref _count) is <= MaxNamedEntities and var count)
            {
                _first[count - 1] = description;
            }
        }

        public override string ToString() =>
            string.Join(", ", _first.OfType<string>()) + (_count > MaxNamedEntities ? " and others" : string.Empty);
    }
}

/// <summary>An <see cref="ImportSource"/> and its reader, during one run.</summary>
internal sealed class OpenSource(ImportSource settings, IEntitySource reader)
{
    public ImportSource Settings => settings;

    public IEntitySource Reader => reader;

    /// <summary>The result of <see cref="IEntitySource.StartAsync"/>.</summary>
    public long Range { get; set; }

    public IAsyncEnumerable<string> Entities => reader.Entities().Where(settings.Includes);
}
