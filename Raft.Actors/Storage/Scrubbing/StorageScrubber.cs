using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Segments;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage.Scrubbing;

/// <summary>
/// Instructs the scrubber to verify these snapshots and the journal's segments, and then to send <see cref="ScrubEnded"/>.
/// </summary>
internal sealed record BeginScrub(ImmutableArray<StoredSnapshot> Snapshots);

/// <summary>Notifies the node that the scrub pass is complete.</summary>
/// <param name="Failure">The first file that could not be read for a reason other than damage; null if there is none.</param>
internal sealed record ScrubEnded(string? Failure);

/// <summary>Notifies the node that a snapshot is damaged or was deleted during the pass. The node determines which.</summary>
internal sealed record SnapshotUnreadable(StoredSnapshot Snapshot, string Reason);

/// <summary>
/// Notifies the node that a journal segment is damaged and was closed to further writes. Deleting the events up to
/// <c>LastSequenceNr</c> removes the file.
/// </summary>
internal sealed record SegmentDamaged(string Path, long LastSequenceNr, string Reason);

/// <summary>
/// Instructs the scrubber to delete a damaged snapshot that was replaced. <see cref="SnapshotSweep"/> skips unreadable
/// snapshots.
/// </summary>
internal sealed record DeleteDamagedSnapshot(StoredSnapshot Snapshot);

/// <summary>
/// Reads a node's snapshots and journal segments at <c>raft.integrity.scrub-bytes-per-second</c>, and reports damage to the node.
/// It reads the segments itself, so that a slow read does not delay the journal's writes.
/// </summary>
internal sealed class StorageScrubber(RaftSettings settings, IActorRef store, SnapshotKeys keys) : UntypedActor, IWithTimers
{
    // EIO on Unix, ERROR_CRC on Windows. Other I/O errors, such as too many open files, say nothing about the data.
    private const int InputOutputError = 5;
    private const int DataError = unchecked((int)0x80070017);

    private static readonly TimeSpan MaxPause = TimeSpan.FromDays(1);

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly ScrubBudget _budget = ScrubBudget.Of(Context.System);
    private Queue<StoredSnapshot> _snapshots = [];
    private Queue<SegmentExtent> _segments = [];
    private IActorRef? _journal;
    private ChunkReader? _chunks;
    private IEnumerator<long>? _records;
    private string _segmentError = string.Empty;
    private string? _failure;

    /// <inheritdoc />
    public ITimerScheduler Timers { get; set; } = null!;

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case BeginScrub begin:
                Begin(begin);
                break;
            case SegmentsListed listed:
                _segments = new(listed.Segments);
                Continue(bytesRead: 0);
                break;
            case NextStep:
                Step();
                break;
            case LoadSnapshotResult loaded:
                OnChunk(loaded);
                break;
            case LoadSnapshotFailed failed:
                OnSnapshotError(failed.Cause);
                break;
            case SegmentSealed sealedSegment:
                if (sealedSegment.LastSequenceNr is { } last)
                {
                    Context.Parent.Tell(new SegmentDamaged(_segments.Peek().Path, last, _segmentError));
                }

                EndSegment();
                break;
            case DeleteDamagedSnapshot { Snapshot: var snapshot }:
                for (var chunk = 1; chunk <= snapshot.Chunks; chunk++)
                {
                    store.Tell(keys.Delete(snapshot.Number, chunk), Self);
                }

                break;
            case DeleteSnapshotSuccess:
                break;
            case DeleteSnapshotFailure failed:
                _logger.Warning(
                    "{Server} failed to delete a chunk of a damaged snapshot: {Reason}",
                    settings.PersistenceId, failed.Cause.Message);
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    protected override void PostStop() => _records?.Dispose();

    private static bool IsDamage(Exception error) =>
        error is InvalidDataException or EndOfStreamException or FileNotFoundException
            or IOException { HResult: InputOutputError or DataError }
        || ChunkReader.IsDamage(error);

    private void Begin(BeginScrub begin)
    {
        _snapshots = new(begin.Snapshots);
        _failure = null;
        if (SegmentJournals.Of(Context.System).TryGetValue(settings.PersistenceId, out _journal))
        {
            _journal.Tell(new ListSegments(), Self);
        }
        else
        {
            Continue(bytesRead: 0);
        }
    }

    private void Continue(long bytesRead)
    {
        var pause = _budget.Reserve(bytesRead, settings.Integrity.ScrubBytesPerSecond, Context.System.Scheduler.MonotonicClock);

        // Cap the delay: timers have a maximum.
        Timers.StartSingleTimer(NextStep.Instance, NextStep.Instance, pause < MaxPause ? pause : MaxPause);
    }

    private void Step()
    {
        if (_snapshots.TryPeek(out var snapshot))
        {
            _chunks ??= new ChunkReader(snapshot);
            store.Tell(keys.Load(snapshot.Number, _chunks.Next), Self);
        }
        else if (_segments.TryPeek(out var segment))
        {
            ReadRecords(segment);
        }
        else
        {
            Context.Parent.Tell(new ScrubEnded(_failure));
        }
    }

    private void OnChunk(LoadSnapshotResult loaded)
    {
        try
        {
            var bytes = _chunks!.Accept(loaded).Length;
            if (_chunks.IsAtEnd)
            {
                EndSnapshot(bytes);
            }
            else
            {
                Continue(bytes);
            }
        }
        catch (MalformedMessageException error)
        {
            OnSnapshotError(error);
        }
    }

    private void OnSnapshotError(Exception error)
    {
        if (IsDamage(error))
        {
            Context.Parent.Tell(new SnapshotUnreadable(_snapshots.Peek(), error.Message));
        }
        else
        {
            OnSkipped($"the snapshot of entry {_snapshots.Peek().Index}", error);
        }

        EndSnapshot(bytesRead: 0);
    }

    private void EndSnapshot(long bytesRead)
    {
        _chunks = null;
        _snapshots.Dequeue();
        Continue(bytesRead);
    }

    private void ReadRecords(SegmentExtent segment)
    {
        try
        {
            _records ??= segment.Verify().GetEnumerator();
            if (_records.MoveNext())
            {
                Continue(_records.Current);
                return;
            }
        }
        catch (Exception error) when (IsDamage(error))
        {
            // Compaction may have deleted the segment since it was listed. The journal's response to SealSegment shows
            // whether it still exists.
            _segmentError = error.Message;
            _journal!.Tell(new SealSegment(segment.Path), Self);
            return;
        }
        catch (Exception error) when (error is IOException or UnauthorizedAccessException)
        {
            OnSkipped(segment.Path, error);
        }

        EndSegment();
    }

    private void EndSegment()
    {
        _records?.Dispose();
        _records = null;
        _segments.Dequeue();
        Continue(bytesRead: 0);
    }

    private void OnSkipped(string description, Exception error)
    {
        _failure ??= $"{description}: {error.Message}";
        _logger.Warning(
            "{Server} failed to scrub {File}: {Reason}. The next pass tries again",
            settings.PersistenceId, description, error.Message);
    }

    private sealed record NextStep
    {
        public static readonly NextStep Instance = new();
    }
}
