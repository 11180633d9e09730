using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Replication;

/// <summary>
/// Sends one stored snapshot to one follower, alongside its replicator and heartbeat actor, and then stops. It keeps one
/// chunk in memory and loads the next when the send window has room. If the follower does not respond, it polls with
/// backoff, and resumes at the offset that the follower reports.
/// hashicorp/raft: <c>sendLatestSnapshot</c>.
/// </summary>
internal sealed class SnapshotSender : UntypedActor, IWithTimers
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly InvalidResponseLog _invalidResponses = new();
    private readonly FollowerLink _link;
    private readonly StoredSnapshot _snapshot;
    private readonly IActorRef _store;
    private readonly SnapshotKeys _keys;
    private readonly ReplicationSettings _settings;
    private readonly Random _random;
    private readonly TransferWindow _window;
    private readonly ChunkThrottle _throttle;
    private readonly string _name;

    // The loaded chunk with its 1-based number, and the number of the chunk that is being loaded from the store.
    private (int Number, ReadOnlyMemory<byte> Bytes) _chunk;
    private int? _loading;
    private int _loadFailures;
    private int _consecutiveTimeouts;
    private long _stateBytes;

    // The follower's latest request for the on-disk state, and the last stream that the state machine has reported as ended.
    private StateTransferRequest? _stateRequest;
    private long? _endedStream;
    private TimeSpan _startedAt;
    private TimeSpan _loggedAt;

    public SnapshotSender(FollowerLink link, StoredSnapshot snapshot, IActorRef store, RaftSettings settings, Random random)
    {
        _link = link;
        _snapshot = snapshot;
        _store = store;
        _keys = new SnapshotKeys(SnapshotKeys.PersistenceIdOf(settings.PersistenceId));
        _settings = settings.Replication;
        _random = random;
        _name = settings.PersistenceId;
        _window = new TransferWindow(
            snapshot.Content.Bytes, settings.Replication.MaxBytesPerMessage, settings.Snapshots.MaxMessagesInFlight);
        _throttle = new ChunkThrottle(settings);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart()
    {
        _startedAt = Now;
        _loggedAt = Now;
        _logger.Info(
            "{Server} started sending {Follower} the snapshot at index {Index} ({Bytes} bytes)",
            _name, _link.Follower, _snapshot.Index, _snapshot.Content.Bytes);
        ReportProgress();
        SendPending();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InstallSnapshotResponse response when _link.IsResponseFromFollower(response.Header):
                OnResponse(response);
                break;
            case StateTransferRequest request when _link.IsResponseFromFollower(request.Header):
                OnStateTransferRequest(request);
                break;
            case StateStreamEnded ended:
                _endedStream = ended.Stream;
                break;
            case LoadSnapshotResult loaded:
                OnLoaded(loaded);
                break;
            case LoadSnapshotFailed failed:
                OnLoadFailed(failed);
                break;
            case FollowerReturned:
                Resume();
                break;
            case Tick.ResponseDeadline:
                OnResponseTimeout();
                break;
            case Tick.Load or Tick.RateAllows:
                SendPending();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnResponse(InstallSnapshotResponse response)
    {
        if (_window.ValidateResponse(response.Sequence, response.Offset) is { } error)
        {
            _invalidResponses.Report(_logger, response, error, Now);
            return;
        }

        if (!_link.IsCurrentOrReportLaterTerm(response.Header, Context.Parent))
        {
            return;
        }

        _consecutiveTimeouts = 0;
        switch (response.Status)
        {
            case InstallStatus.Installed:
                var elapsed = Now - _startedAt;
                _logger.Info(
                    "{Server}: {Follower} installed the snapshot at index {Index} after {Elapsed} ({Throughput:F1} MiB/s)",
                    _name, _link.Follower, _snapshot.Index, elapsed,
                    (_snapshot.Content.Bytes + _stateBytes) / 1048576.0 / Math.Max(elapsed.TotalSeconds, 0.001));
                Finish(null, isUnreadable: false, response.Header.Journal);
                break;
            case InstallStatus.Refused:
                Finish("the follower rejected it", isUnreadable: false);
                break;
            default:
                KeepStreamOpen(response);
                if (_window.OnResponse(response.Sequence, response.Offset))
                {
                    ReportProgress();
                }

                _throttle.OnAcknowledged(_window.Acknowledged, response.AcceptsCompression, Now);
                if (_window.Next == _window.Acknowledged)
                {
                    _throttle.Clear();
                }

                SendPending();
                break;
        }
    }

    /// <summary>
    /// Handles a follower's request for the on-disk state. The follower needs that state to install a checkpoint, which is a
    /// snapshot that does not contain it.
    /// </summary>
    private void OnStateTransferRequest(StateTransferRequest request)
    {
        if (Checkpoint.Is(_snapshot.Content) && _link.IsCurrentOrReportLaterTerm(request.Header, Context.Parent))
        {
            _consecutiveTimeouts = 0;
            _stateBytes = request.Offset;
            _stateRequest = request;
            Context.Parent.Tell(new SendState(_link, request, Self));
            ReportProgress();

            // The application's code may block the state machine's actor or the stream's, so neither can send this.
            if (request.IsRepeated && request.Stream != _endedStream)
            {
                _link.Peer.Tell(new StateChunk(_link.Header, request.Stream, request.Offset, default, 0, IsLast: false), Self);
            }
        }
    }

    /// <summary>A follower whose restore is slow requests no chunks meanwhile, but its node still responds to polls.</summary>
    private void KeepStreamOpen(InstallSnapshotResponse response)
    {
        if (_stateRequest is { } request && response.Offset == _snapshot.Content.Bytes)
        {
            Context.Parent.Tell(new SendState(_link, request with { IsRepeated = false }, Self) { IsKeepAlive = true });
        }
    }

    private void SendPending()
    {
        while (_window.CanSend && _throttle.MaySend(Now) && TryGetBytes(out var bytes))
        {
            Send(bytes[.._window.NextChunkLength(bytes.Length)]);
        }

        if (_throttle.GetDelay(Now) is { } delay && !Timers.IsTimerActive(Tick.RateAllows))
        {
            Timers.StartSingleTimer(Tick.RateAllows, Tick.RateAllows, delay);
        }

        if (_window.IsAllSent && !_window.IsWaiting && !Timers.IsTimerActive(Tick.ResponseDeadline))
        {
            StartResponseTimer();
        }
    }

    private void Send(ReadOnlyMemory<byte> chunk)
    {
        var offset = _window.Next;
        var sequence = _window.RecordSent(chunk.Length);
        var message = new InstallSnapshot(_link.Header, sequence, _snapshot.Content, offset, chunk)
        {
            Compressed = chunk.IsEmpty ? default : _throttle.Pack(offset, chunk, Now),
        };
        _link.Peer.Tell(message, Self);
        StartResponseTimer();
    }

    /// <summary>
    /// Gets the next bytes to send from the loaded chunk. Otherwise starts loading the required chunk and returns false.
    /// </summary>
    private bool TryGetBytes(out ReadOnlyMemory<byte> bytes)
    {
        var number = (int)(_window.Next / _snapshot.ChunkBytes) + 1;
        if (_chunk.Number == number)
        {
            bytes = _chunk.Bytes[(int)(_window.Next % _snapshot.ChunkBytes)..];
            return true;
        }

        bytes = default;
        if (_loading is null && !Timers.IsTimerActive(Tick.Load))
        {
            _loading = number;
            _chunk = default;
            _store.Tell(_keys.Load(_snapshot.Number, number), Self);
        }

        return false;
    }

    private void OnLoaded(LoadSnapshotResult loaded)
    {
        if (_loading is not { } number)
        {
            return;
        }

        _loading = null;
        _loadFailures = 0;
        try
        {
            _chunk = (number, ChunkReader.BytesOf(_snapshot, number, loaded));
        }
        catch (MalformedMessageException missing)
        {
            Finish(missing.Message, isUnreadable: true);
            return;
        }

        SendPending();
    }

    private void OnLoadFailed(LoadSnapshotFailed failed)
    {
        _loading = null;
        if (ChunkReader.IsDamage(failed.Cause))
        {
            Finish(failed.Cause.Message, isUnreadable: true);
            return;
        }

        Timers.StartSingleTimer(
            Tick.Load, Tick.Load, Backoff.Exponential(_settings.MinBackoff, _settings.MaxBackoff, ++_loadFailures, _random));
    }

    /// <summary>
    /// Restarts the single response timer. Chunks and responses alternate, so a timeout applies to all in-flight messages.
    /// </summary>
    private void StartResponseTimer()
    {
        var timeout = _settings.ResponseTimeout;
        timeout = _consecutiveTimeouts == 0
            ? timeout + (2 * _throttle.ExpectedTime)
            : Backoff.Exponential(timeout, timeout + _settings.MaxBackoff, _consecutiveTimeouts, _random);

        // A follower that hears nothing for long abandons the transfer.
        var limit = _settings.SnapshotIdleTimeout / 2;
        Timers.StartSingleTimer(Tick.ResponseDeadline, Tick.ResponseDeadline, timeout < limit ? timeout : limit);
    }

    private void OnResponseTimeout()
    {
        _consecutiveTimeouts++;
        Resume();
    }

    /// <summary>Polls how many bytes the follower has, or whether it has finished installing.</summary>
    private void Resume()
    {
        _window.OnTimeout();
        if (_window.Next > 0 || _window.IsAllSent)
        {
            Send(default);
        }
        else
        {
            SendPending();
        }
    }

    private void ReportProgress()
    {
        var transfer = Checkpoint.Is(_snapshot.Content)
            ? new SnapshotTransfer(_snapshot.Index, Math.Max(_window.Acknowledged, _stateBytes), 0)
            : new SnapshotTransfer(_snapshot.Index, _window.Acknowledged, _snapshot.Content.Bytes);
        transfer = transfer with { Elapsed = Now - _startedAt };
        Context.Parent.Tell(new SnapshotTransferProgress(_link.Follower, _link.Term, transfer));
        if (Now - _loggedAt >= LogInterval)
        {
            _loggedAt = Now;
            _logger.Info(
                "{Server}: {Follower} is receiving the snapshot at index {Index}: {Progress}",
                _name, _link.Follower, _snapshot.Index, ProgressText.Describe(transfer));
        }
    }

    private void Finish(string? failure, bool isUnreadable, JournalIdentity journal = default)
    {
        if (failure is not null)
        {
            _logger.Warning(
                "{Server} failed to send {Follower} the snapshot at index {Index}: {Reason}",
                _name, _link.Follower, _snapshot.Index, failure);
        }

        Context.Parent.Tell(
            new SnapshotTransferEnded(_link.Follower, _link.Term, _snapshot, failure, isUnreadable) { Journal = journal });
        Context.Stop(Self);
    }

    private enum Tick
    {
        ResponseDeadline,
        Load,
        RateAllows,
    }
}
