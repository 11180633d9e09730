using Akka.Event;
using Akka.Persistence;
using Raft.Actors.Dispatch;
using Raft.Actors.Settings;
using Raft.Actors.Snapshots;

namespace Raft.Actors.Replication;

/// <summary>
/// Sends one stored snapshot to one follower, alongside its replicator and heartbeat actor, and then stops. It keeps one
/// chunk in memory and loads the next when the send window has room. If the follower does not respond, it retries with
/// backoff and resumes at the acknowledged offset.
/// </summary>
internal sealed class SnapshotSender : UntypedActor, IWithTimers
{
    private static readonly TimeSpan LogInterval = TimeSpan.FromSeconds(5);

    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly RefusedAnswers _refused = new();
    private readonly FollowerLink _link;
    private readonly StoredSnapshot _snapshot;
    private readonly IActorRef _store;
    private readonly SnapshotKeys _keys;
    private readonly ReplicationSettings _settings;
    private readonly Random _random;
    private readonly TransferWindow _window;
    private readonly ByteBudget _budget;
    private readonly string _name;

    // The loaded chunk with its 1-based number, and the number of the chunk that is being loaded from the store.
    private (int Number, ReadOnlyMemory<byte> Bytes) _chunk;
    private int? _loading;
    private int _loadFailures;
    private int _silences;
    private long _stateBytes;
    private TimeSpan _beganAt;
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
        _budget = new ByteBudget(link.CatchUpBytesPerSecond);
        _window = new TransferWindow(
            snapshot.Content.Bytes, settings.Replication.MaxBytesPerMessage, settings.Snapshots.MaxMessagesInFlight);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart()
    {
        _beganAt = Now;
        _loggedAt = Now;
        _logger.Info(
            "{Server} started sending {Follower} the snapshot at index {Index} ({Bytes} bytes)",
            _name, _link.Follower, _snapshot.Index, _snapshot.Content.Bytes);
        Report();
        SendWhatIsDue();
    }

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case InstallSnapshotResponse response when _link.IsAnswer(response.Header):
                OnResponse(response);
                break;
            case StateWanted wanted when _link.IsAnswer(wanted.Header):
                OnStateWanted(wanted);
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
                OnSilence();
                break;
            case Tick.Load or Tick.Budget:
                SendWhatIsDue();
                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnResponse(InstallSnapshotResponse response)
    {
        if (_window.WhyNot(response.Sequence, response.Offset) is { } impossible)
        {
            _refused.Say(_logger, response, impossible, Now);
            return;
        }

        if (!_link.IsOfTerm(response.Header, Context.Parent))
        {
            return;
        }

        _silences = 0;
        switch (response.Status)
        {
            case InstallStatus.Installed:
                var took = Now - _beganAt;
                _logger.Info(
                    "{Server}: {Follower} installed the snapshot at index {Index} after {Elapsed} ({Throughput:F1} MiB/s)",
                    _name, _link.Follower, _snapshot.Index, took,
                    (_snapshot.Content.Bytes + _stateBytes) / 1048576.0 / Math.Max(took.TotalSeconds, 0.001));
                End(null, isUnreadable: false, response.Header.Journal);
                break;
            case InstallStatus.Refused:
                End("the follower rejected it", isUnreadable: false);
                break;
            default:
                if (_window.Answered(response.Sequence, response.Offset))
                {
                    Report();
                }

                SendWhatIsDue();
                break;
        }
    }

    /// <summary>
    /// Handles a follower's request for the on-disk state, which it needs before it can install a checkpoint.
    /// </summary>
    private void OnStateWanted(StateWanted wanted)
    {
        if (Checkpoint.Is(_snapshot.Content) && _link.IsOfTerm(wanted.Header, Context.Parent))
        {
            (_silences, _stateBytes) = (0, wanted.Offset);
            Context.Parent.Tell(new SendState(_link, wanted, Self));
            Report();
        }
    }

    private void SendWhatIsDue()
    {
        while (_window.CanSend && TryGetBytes(out var bytes))
        {
            if (_budget.PauseAt(Now) is { } pause)
            {
                Timers.StartSingleTimer(Tick.Budget, Tick.Budget, pause);
                return;
            }

            var piece = bytes[.._window.PieceOf(bytes.Length)];
            _budget.Spend(piece.Length, Now);
            Send(piece);
        }

        if (_window.IsAllSent && !_window.IsWaiting && !Timers.IsTimerActive(Tick.ResponseDeadline))
        {
            WatchForAnswer();
        }
    }

    private void Send(ReadOnlyMemory<byte> piece)
    {
        var offset = _window.Next;
        var sequence = _window.Sent(piece.Length);
        _link.Peer.Tell(new InstallSnapshot(_link.Header, sequence, _snapshot.Content, offset, piece), Self);
        WatchForAnswer();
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
        catch (Serialization.MalformedMessageException missing)
        {
            End(missing.Message, isUnreadable: true);
            return;
        }

        SendWhatIsDue();
    }

    private void OnLoadFailed(LoadSnapshotFailed failed)
    {
        _loading = null;
        if (ChunkReader.IsDamage(failed.Cause))
        {
            End(failed.Cause.Message, isUnreadable: true);
            return;
        }

        Timers.StartSingleTimer(
            Tick.Load, Tick.Load, Backoff.Exponential(_settings.MinBackoff, _settings.MaxBackoff, ++_loadFailures, _random));
    }

    /// <summary>
    /// Restarts the single response timer. Chunks and responses alternate, so a timeout applies to all in-flight messages.
    /// </summary>
    private void WatchForAnswer() => Timers.StartSingleTimer(
        Tick.ResponseDeadline, Tick.ResponseDeadline, _silences == 0
            ? _settings.ResponseTimeout
            : Backoff.Exponential(
                _settings.ResponseTimeout, _settings.ResponseTimeout + _settings.MaxBackoff, _silences, _random));

    private void OnSilence()
    {
        _silences++;
        Resume();
    }

    /// <summary>
    /// Resumes sending at the acknowledged offset. If the follower has all bytes, polls whether it has finished installing.
    /// </summary>
    private void Resume()
    {
        _window.Lost();
        if (_window.IsAllSent)
        {
            Send(default);
        }
        else
        {
            SendWhatIsDue();
        }
    }

    private void Report()
    {
        var transfer = Checkpoint.Is(_snapshot.Content)
            ? new SnapshotTransfer(_snapshot.Index, Math.Max(_window.Acknowledged, _stateBytes), 0)
            : new SnapshotTransfer(_snapshot.Index, _window.Acknowledged, _snapshot.Content.Bytes);
        Context.Parent.Tell(new TransferProgress(_link.Follower, _link.Term, transfer));
        if (Now - _loggedAt >= LogInterval)
        {
            _loggedAt = Now;
            _logger.Info(
                "{Server}: {Follower} has received {Progress} of the snapshot at index {Index} ({Throughput:F1} MiB/s)",
                _name, _link.Follower, transfer.Bytes > 0 ? $"{transfer.Percent} %" : $"{transfer.BytesSent >> 20} MiB",
                _snapshot.Index, transfer.BytesSent / 1048576.0 / (Now - _beganAt).TotalSeconds);
        }
    }

    private void End(string? failure, bool isUnreadable, JournalIdentity journal = default)
    {
        if (failure is not null)
        {
            _logger.Warning(
                "{Server} failed to send {Follower} the snapshot at index {Index}: {Reason}", _name, _link.Follower, _snapshot.Index, failure);
        }

        Context.Parent.Tell(
            new TransferEnded(_link.Follower, _link.Term, _snapshot, failure, isUnreadable) { Journal = journal });
        Context.Stop(Self);
    }

    private enum Tick
    {
        ResponseDeadline,
        Load,
        Budget,
    }
}
