using Akka.Configuration;
using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Storage.Files;

namespace Raft.Actors.Storage.Segments;

/// <summary>
/// A journal plugin that stores one persistence id's events in append-only files (<see cref="SegmentedLog"/>), with one write
/// and one fdatasync per batch.
/// </summary>
/// <remarks>
/// It implements the Akka.Persistence protocol directly on its own thread, which avoids the tasks and circuit breaker of
/// AsyncWriteJournal. A hung disk therefore blocks a write indefinitely; the node handles that with
/// <c>raft.journal.stall-timeout</c>. If the journal cannot be opened, each request retries opening it.
/// </remarks>
internal sealed class SegmentJournal : WriteJournalBase, IWithTimers
{
    private static readonly TimeSpan MarkInterval = TimeSpan.FromSeconds(1);

    // Only a busy journal gains from spare files, and only its files are still in the page cache when they are read for reuse.
    private static readonly TimeSpan SpareLifetime = TimeSpan.FromSeconds(30);

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly EventCodec _codec = new((ExtendedActorSystem)Context.System);
    private readonly IFileSystem _fileSystem;
    private readonly string _directory;
    private readonly string _persistenceId;
    private readonly long _segmentSize;
    private SegmentedLog? _log;
    private ConfirmedMark? _mark;
    private bool _isMarkDue;

    /// <summary>Called by Akka.Persistence with the plugin's configuration section.</summary>
    public SegmentJournal(Config config)
        : this(LocalFileSystem.Instance, config)
    {
    }

    public SegmentJournal(IFileSystem fileSystem, Config config)
    {
        _fileSystem = fileSystem;
        _directory = config.GetString("directory");
        _persistenceId = config.GetString("persistence-id");
        _segmentSize = config.GetByteSize("segment-size") ?? throw new ConfigurationException("segment-size is missing");
    }

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    private SegmentedLog Log => _log ??= Open();

    private SegmentedLog Open()
    {
        var confirmed = ConfirmedMark.Read(_fileSystem, _directory, _persistenceId);
        var log = SegmentedLog.Open(_fileSystem, _directory, _persistenceId, _segmentSize, confirmed);
        try
        {
            if (log.Segments == 0)
            {
                JournalQuarantine.CompleteInterruptedMove(_fileSystem, _directory);
            }

            _mark = ConfirmedMark.Create(_fileSystem, _directory, _persistenceId, log.LastSequenceNr);
            if (log.DroppedWrite is { } dropped)
            {
                _logger.Warning(
                    "{Server} dropped a write after event {SequenceNr} that a crash had interrupted, and that was never "
                        + "acknowledged: {Location}",
                    _persistenceId, log.LastSequenceNr, dropped);
            }

            if (log.HasSkippedDamage)
            {
                _logger.Warning(
                    "{Server} skipped damage in {Directory}, up to event {SequenceNr}. A snapshot covers those events, so "
                        + "nothing is lost. Check the disk",
                    _persistenceId, _directory, log.DeletedTo);
            }

            return log;
        }
        catch
        {
            log.Dispose();
            throw;
        }
    }

    /// <inheritdoc />
    protected override void PreStart()
    {
        SegmentJournals.Of(Context.System)[_persistenceId] = Self;
        base.PreStart();
    }

    /// <inheritdoc />
    protected override void PostStop()
    {
        SegmentJournals.Of(Context.System).TryRemove(KeyValuePair.Create(_persistenceId, Self));
        Close();
        base.PostStop();
    }

    /// <inheritdoc />
    protected override bool Receive(object message)
    {
        switch (message)
        {
            case WriteMessages write:
                Write(write);
                return true;
            case ReplayMessages replay:
                Replay(replay);
                return true;
            case DeleteMessagesTo delete:
                Delete(delete);
                return true;
            case ListSegments:
                Sender.Tell(new SegmentsListed(_log?.Extents() ?? []), Self);
                return true;
            case SealSegment seal:
                Sender.Tell(new SegmentSealed(_log?.Seal(seal.Path)), Self);
                return true;
            case QuarantineJournal:
                Sender.Tell(Quarantine(), Self);
                return true;
            case DeleteSpareFiles:
                DeleteSpares();
                return true;
            case MarkIsDue:
                _isMarkDue = false;
                UpdateMark(mark => mark.Record(Log.LastSequenceNr));
                return true;
            default:
                return false;
        }
    }

    private void Close()
    {
        if (_log is { } log)
        {
            UpdateMark(mark => mark.RecordAndSync(log.LastSequenceNr));
            DeleteSpares();
            _mark?.Dispose();
            _mark = null;
            log.Dispose();
            _log = null;
        }
    }

    private void DeleteSpares()
    {
        try
        {
            _log?.DeleteSpareFiles();
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            _logger.Warning(
                "{Server} failed to delete old journal events: {Reason}; it will retry after the next snapshot",
                _persistenceId, exception.Message);
        }
    }

    private object Quarantine()
    {
        try
        {
            // An operator may have put the original files back since the damage was reported.
            return IsDamaged()
                ? new JournalQuarantined(JournalQuarantine.Move(_fileSystem, _directory))
                : new JournalNotQuarantined("it is readable again");
        }
        catch (Exception exception)
        {
            return new JournalNotQuarantined(exception.Message);
        }
    }

    private bool IsDamaged()
    {
        try
        {
            _log ??= Open();
            return false;
        }
        catch (InvalidDataException error) when (JournalDamage.IsCauseOf(error))
        {
            return true;
        }
    }

    private void Write(WriteMessages write)
    {
        var persistents = PreparePersistentBatch(write.Messages)
            .SelectMany(static atomic => (IImmutableList<IPersistentRepresentation>)atomic.Payload)
            .ToArray();
        EventBody[] bodies;
        try
        {
            bodies = Array.ConvertAll(persistents, _codec.Encode);
        }
        catch (Exception exception)
        {
            // An event cannot be serialized, so reject the whole batch. Nothing was written.
            Respond(
                write,
                persistent => new WriteMessageRejected(persistent, exception, write.ActorInstanceId),
                WriteMessagesSuccessful.Instance);
            return;
        }

        try
        {
            if (persistents.Length > 0)
            {
                CheckPersistenceId(persistents[0].PersistenceId);
                Log.Append(persistents[0].SequenceNr, bodies);
            }
        }
        catch (Exception exception)
        {
            Respond(
                write,
                persistent => new WriteMessageFailure(persistent, exception, write.ActorInstanceId),
                new WriteMessagesFailed(exception, persistents.Length));
            return;
        }
        finally
        {
            foreach (var body in bodies)
            {
                body.Pooled.Return();
            }
        }

        Respond(
            write, persistent => new WriteMessageSuccess(persistent, write.ActorInstanceId), WriteMessagesSuccessful.Instance);
        if (!_isMarkDue)
        {
            _isMarkDue = true;
            Timers.StartSingleTimer(MarkIsDue.Instance, MarkIsDue.Instance, MarkInterval);
        }
    }

    /// <summary>
    /// Updates the file that records the last acknowledged event (<see cref="ConfirmedMark"/>). A failure is only logged: the
    /// events remain durable, and only later detection of data loss is weakened.
    /// </summary>
    private void UpdateMark(Action<ConfirmedMark> write)
    {
        try
        {
            if (_mark is { } mark)
            {
                write(mark);
            }
        }
        catch (IOException exception)
        {
            _logger.Warning(
                "{Server} failed to record the last acknowledged journal event: {Reason}", _persistenceId, exception.Message);
        }
    }

    private void Respond(WriteMessages write, Func<IPersistentRepresentation, object> createResponse, object summary)
    {
        // The disk's work is done, so the node can continue on this thread.
        using var turn = Turn.Begin();
        write.PersistentActor.Tell(summary, Self);
        foreach (var envelope in write.Messages)
        {
            if (envelope is not AtomicWrite atomic)
            {
                write.PersistentActor.Tell(new LoopMessageSuccess(envelope.Payload, write.ActorInstanceId), envelope.Sender);
                continue;
            }

            foreach (var persistent in (IImmutableList<IPersistentRepresentation>)atomic.Payload)
            {
                write.PersistentActor.Tell(createResponse(persistent), persistent.Sender);
            }
        }
    }

    private void Replay(ReplayMessages replay)
    {
        try
        {
            CheckPersistenceId(replay.PersistenceId);
            var remaining = replay.Max;
            foreach (var (sequenceNr, body) in Log.Read(replay.FromSequenceNr, replay.ToSequenceNr))
            {
                if (remaining-- <= 0)
                {
                    break;
                }

                foreach (var adapted in AdaptFromJournal(_codec.Decode(_persistenceId, sequenceNr, body)))
                {
                    replay.PersistentActor.Tell(new ReplayedMessage(adapted), ActorRefs.NoSender);
                }
            }

            replay.PersistentActor.Tell(new RecoverySuccess(Log.LastSequenceNr), ActorRefs.NoSender);
        }
        catch (Exception exception)
        {
            // A running node that reads a few events repairs them itself, and must be able to write meanwhile.
            if (JournalDamage.IsCauseOf(exception) && replay.ToSequenceNr == long.MaxValue)
            {
                // The damage may be newer than the open log. Opening it again decides whether a snapshot covers it.
                Close();
            }

            replay.PersistentActor.Tell(new ReplayMessagesFailure(exception), ActorRefs.NoSender);
        }
    }

    private void Delete(DeleteMessagesTo delete)
    {
        object response;
        try
        {
            CheckPersistenceId(delete.PersistenceId);
            Log.DeleteTo(delete.ToSequenceNr);
            response = new DeleteMessagesSuccess(Math.Min(delete.ToSequenceNr, Log.LastSequenceNr));
        }
        catch (Exception exception)
        {
            _logger.Warning(
                exception, "{Server} failed to delete journal events up to {SequenceNr}", _persistenceId, delete.ToSequenceNr);
            response = new DeleteMessagesFailure(exception, delete.ToSequenceNr);
        }

        if (_log is { HasSpareFiles: true })
        {
            Timers.StartSingleTimer(DeleteSpareFiles.Instance, DeleteSpareFiles.Instance, SpareLifetime);
        }

        delete.PersistentActor.Tell(response, ActorRefs.NoSender);
    }

    private void CheckPersistenceId(string persistenceId)
    {
        if (persistenceId != _persistenceId)
        {
            throw new InvalidOperationException(
                $"this journal belongs to {_persistenceId}; {persistenceId} needs its own journal (raft.journal.plugin)");
        }
    }

    private sealed record MarkIsDue
    {
        public static readonly MarkIsDue Instance = new();
    }
}
