using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Telemetry;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Log;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Replication;

/// <summary>
/// Replicates the leader's log to one follower (figure 2, third rule for leaders). It probes for the index at
/// which the logs match, then pipelines entries without waiting for responses. It is a child of the leader's node for one
/// term.
/// hashicorp/raft: <c>replicate</c> and <c>pipelineReplicate</c>.
/// </summary>
internal sealed class ReplicatorActor : UntypedActor, IWithTimers
{
    private readonly ILoggingAdapter _logger = Context.GetLogger();
    private readonly InvalidResponseLog _invalidResponses = new();
    private readonly FollowerLink _link;
    private readonly IRemoting _remoting;
    private readonly ReplicationSettings _settings;
    private readonly TimeSpan _commitTimeout;
    private readonly Random _random;
    private readonly Progress _progress;
    private readonly LinkWindow _window;
    private readonly CommitNotices _commitNotices;
    private readonly LogReader _reader;
    private LogView _log;
    private long _commitIndex;
    private ImmutableArray<SkippedEntry> _skips;
    private TimeSpan _lastSentAt;
    private TimeSpan _lastAdvancedAt;
    private TimeSpan _writeTime;
    private int _consecutiveFailures;
    private bool _isBackingOff;
    private bool _isPaused;
    private bool _probeIsDue = true;
    private JournalIdentity? _journal;
    private long _finishAt = long.MaxValue;
    private long _finishSequence = long.MaxValue;

    public ReplicatorActor(
        FollowerLink link, IRemoting remoting, RaftSettings settings, Random random, LogAdvanced log, long nextIndex)
    {
        _link = link;
        _remoting = remoting;
        _settings = settings.Replication;
        _commitTimeout = settings.CommitTimeout;
        _random = random;
        _reader = new LogReader(settings, Context.Parent, Context.ActorOf);
        (_log, _commitIndex, _skips) = log;
        _progress = new Progress(nextIndex, settings.Replication.MaxMessagesInFlight);
        _window = new LinkWindow(settings.Replication.MinBytesInFlight);
        _commitNotices = new CommitNotices(settings.CommitTimeout);
        _commitNotices.OnCommitted(_commitIndex, Now);
    }

    public ITimerScheduler Timers { get; set; } = null!;

    private static TimeSpan Now => Context.System.Scheduler.HighResMonotonicClock;

    protected override void PreStart()
    {
        Timers.StartPeriodicTimer(Tick.Idle, Tick.Idle, _settings.ResponseTimeout);
        _remoting.Watch(Self, _link.Address, onlyResets: true);
        SendPending();
    }

    protected override void PostStop() => _remoting.Unwatch(Self);

    protected override void OnReceive(object message)
    {
        switch (message)
        {
            case LogAdvanced advanced:
                (_log, _commitIndex, _skips) = advanced;
                _commitNotices.OnCommitted(_commitIndex, Now);
                SendPending();
                break;
            case CommitIndexWanted wanted:
                _commitNotices.OnWanted(wanted.Index);
                SendPending();
                break;
            case AppendEntriesResponse response when _link.IsResponseFromFollower(response.Header):
                OnResponse(response);
                break;
            case EntriesRead read:
                OnEntriesRead(read);
                break;
            case WriteTimeChanged changed:
                _writeTime = changed.WriteTime;
                break;
            case PauseEntries pause:
                _isPaused = pause.IsPaused;
                SendPending();
                break;
            case FlushCommitIndex flush:
                OnFlushCommitIndex(flush);
                break;
            case FinishAt finish:
                _finishAt = finish.Index;
                break;
            case SnapshotInstalled installed:
                OnSnapshotInstalled(installed);
                break;
            case SnapshotNotInstalled:
                if (_progress.State == ProgressState.Snapshot)
                {
                    _progress.SnapshotAborted();
                    BackOff();
                    ReportProgress();
                }

                break;
            case FollowerReturned:
                ResetBackoff();
                _probeIsDue = true;
                SendPending();
                break;
            case ConnectionReset:
                OnConnectionReset();
                break;
            case Tick.ResponseDeadline:
                OnResponseDeadline();
                break;
            case Tick.BackoffEnds:
                _isBackingOff = false;
                _probeIsDue = true;
                SendPending();
                break;
            case Tick.CommitIndexIsDue:
                SendPending();
                break;
            case Tick.Idle:
                // Resend the commit index: a follower that has restarted keeps its log but loses its commit index.
                if (_progress.OldestSentAt is null && Now - _lastSentAt >= _settings.ResponseTimeout)
                {
                    SendWithoutEntries();
                }

                break;
            default:
                Unhandled(message);
                break;
        }
    }

    private void OnResponse(AppendEntriesResponse response)
    {
        if (_progress.GetValidationError(response.Sequence, response.MatchIndex) is { } error)
        {
            _invalidResponses.Report(_logger, response, error, Now);
            return;
        }

        if (!_link.IsCurrentOrReportLaterTerm(response.Header, Context.Parent))
        {
            return;
        }

        CheckJournalIdentity(response.Header.Journal);
        if (response.Success)
        {
            ResetBackoff();
            var state = _progress.State;
            var hasAdvanced = _progress.OnSuccess(response.Sequence, response.MatchIndex);
            if (hasAdvanced)
            {
                _lastAdvancedAt = Now;
                _window.OnAcknowledged(_progress.MatchIndex, _lastAdvancedAt);
            }

            if (state == ProgressState.Probe && _progress.State == ProgressState.Replicate)
            {
                // The probe has arrived after all earlier entries, so those that the follower lacks were lost.
                _window.Clear();
            }

            if (hasAdvanced || state != _progress.State)
            {
                ReportProgress();
            }

            if (response.Sequence >= _finishSequence)
            {
                Context.Parent.Tell(new FollowerFinished(_link.Follower, _link.Term));
            }
        }
        else
        {
            OnRejected(_progress.OnRejected(response.Sequence, _log, response.ConflictTerm, response.ConflictIndex));
        }

        if (response.NeedsSnapshot)
        {
            // The follower's log is intact, but it has no state. Replication continues alongside the snapshot, because the
            // group may need this follower for a majority.
            Context.Parent.Tell(new SnapshotNeeded(_link.Follower, _link.Term));
        }

        SendPending();
    }

    /// <summary>
    /// Resets the replication progress if the follower's journal identity has changed, because that progress described the
    /// lost journal.
    /// </summary>
    private void CheckJournalIdentity(JournalIdentity journal)
    {
        if (_journal is { } previousJournal && previousJournal != journal)
        {
            _logger.Warning(
                "{Group}: {Follower} responded with journal {Journal} instead of {PreviousJournal}: restarted its replication "
                    + "from scratch",
                _link.Group, _link.Follower, journal, previousJournal);
            _progress.Reset(_log.LastIndex + 1);
            _probeIsDue = true;
        }

        _journal = journal;
    }

    private void OnSnapshotInstalled(SnapshotInstalled installed)
    {
        CheckJournalIdentity(installed.Journal);
        ResetBackoff();
        _progress.SnapshotInstalled(installed.Index);
        _probeIsDue = true;
        ReportProgress();
        SendPending();
    }

    /// <summary>Requests a snapshot for the follower, because the entries that it needs next have been compacted.</summary>
    private void RequestSnapshot()
    {
        _progress.BecomeSnapshot();
        ReportProgress();
        Context.Parent.Tell(new SnapshotNeeded(_link.Follower, _link.Term));
    }

    private void OnEntriesRead(EntriesRead read)
    {
        _reader.OnRead(read);
        if (read.Entries.IsEmpty)
        {
            // The node replaces the entries with a snapshot, if it has not done so already.
            BackOff();
        }

        SendPending();
    }

    private void OnRejected(Rejection rejection)
    {
        switch (rejection)
        {
            case Rejection.Stale:
                return;
            case Rejection.Conflict:
                _logger.Debug("{Follower} rejected entries; probing at index {NextIndex}", _link.Follower, _progress.NextIndex);
                ResetBackoff();
                _probeIsDue = true;
                break;
            case Rejection.EntriesLost:
                // Back off, or a follower that rejects everything would be probed in a tight loop.
                _logger.Error(
                    "{Group}: {Follower} lost entries that it had acknowledged as durable: its disk lost them or was rolled "
                    + "back. They will be resent, and it does not count toward any majority until it has the whole log; check "
                    + "its disk (docs/operations/lost-servers.md)",
                    _link.Group, _link.Follower);
                BackOff();
                break;
        }

        ReportProgress(rejection == Rejection.EntriesLost);
    }

    private void ReportProgress(bool hasLostEntries = false) => Context.Parent.Tell(
        new FollowerProgress(
            _link.Follower,
            _link.Term,
            _progress.State,
            _progress.MatchIndex,
            _progress.NextIndex,
            _journal ?? default,
            hasLostEntries));

    /// <summary>Sends entries until the link is full, and then the commit index if none has carried it.</summary>
    private void SendPending()
    {
        if (_progress.State == ProgressState.Probe && !_progress.HasOverdueEntries && _progress.CanSend)
        {
            // All that was in flight has been acknowledged, rejected or lost.
            _window.Clear();
        }

        if (_isBackingOff)
        {
            return;
        }

        while (_progress.CanSend && (_progress.NextIndex <= _log.LastIndex || _probeIsDue))
        {
            if (_progress.NextIndex <= _log.BaseIndex)
            {
                RequestSnapshot();
                return;
            }

            if (_isPaused || _progress.HasOverdueEntries || !_window.HasRoom)
            {
                if (_probeIsDue)
                {
                    Send([]);
                }

                break;
            }

            var entries = _reader.Slice(_log, _progress.NextIndex, _settings.MaxEntriesPerMessage, _settings.MaxBytesPerMessage);
            if (entries.IsEmpty && _progress.NextIndex <= _log.LastIndex && _progress.State != ProgressState.Probe)
            {
                _reader.Read(_log, _progress.NextIndex);
                return;
            }

            // A probe needs no entries, so a follower that is down causes no reads.
            Send(entries);
            _reader.ReleaseUpTo(_progress.NextIndex - 1);
        }

        SendCommitIndexIfDue();
    }

    private void SendCommitIndexIfDue()
    {
        // Entries that wait for room will carry it, and a probe would repeat itself.
        var hasWaitingEntries = _progress.NextIndex <= _log.LastIndex && !_isPaused;
        if (!_commitNotices.IsUnsent || hasWaitingEntries || _progress.State != ProgressState.Replicate)
        {
            return;
        }

        if (_commitNotices.IsDue(Now))
        {
            SendWithoutEntries();
        }
        else if (!Timers.IsTimerActive(Tick.CommitIndexIsDue))
        {
            Timers.StartSingleTimer(Tick.CommitIndexIsDue, Tick.CommitIndexIsDue, _commitTimeout);
        }
    }

    private void OnFlushCommitIndex(FlushCommitIndex flush)
    {
        SendWithoutEntries();
        if (flush.Then is not null)
        {
            _link.Peer.Tell(flush.Then, Sender);
        }
    }

    private void SendWithoutEntries()
    {
        if (_progress.CanSend && !_isBackingOff && _progress.NextIndex > _log.BaseIndex)
        {
            Send([]);
        }
    }

    private void Send(ImmutableArray<LogEntry> entries)
    {
        var previous = _progress.NextIndex - 1;
        var previousTerm = _log.TermAt(previous)
            ?? throw new InvalidOperationException(
                $"entry {previous} is not in the log, which starts at index {_log.FirstIndex}");
        var now = Now;
        var sequence = _progress.RecordSent(previous + entries.Length, now);
        if (!entries.IsEmpty)
        {
            _window.OnSent(previous + entries.Length, EntryFormat.SizeHint(entries), now);
        }

        if (_commitIndex >= _finishAt && previous + entries.Length >= _finishAt)
        {
            _finishSequence = Math.Min(_finishSequence, sequence);
        }

        _probeIsDue = false;
        _commitNotices.OnSent(hasEntries: !entries.IsEmpty, now);
        _lastSentAt = now;

        // Cap the commit index, so that a follower cannot apply a skipped entry before it has received the skip.
        var commitIndex = SkippedEntries.GetApplyLimit(_skips, previous + entries.Length, _commitIndex);
        var message = new AppendEntries(_link.Header, sequence, previous, previousTerm, entries, commitIndex);
        _link.Peer.Tell(
            LastTraceParent(entries) is { } traceParent ? message with { TraceParent = traceParent } : message, Self);
        if (!Timers.IsTimerActive(Tick.ResponseDeadline))
        {
            Timers.StartSingleTimer(Tick.ResponseDeadline, Tick.ResponseDeadline, _settings.ResponseTimeout);
        }
    }

    /// <summary>
    /// Handles the response timer. The message for which it was set may have been acknowledged since, so the deadline is
    /// recomputed from the oldest in-flight message.
    /// </summary>
    private void OnResponseDeadline()
    {
        if (_progress.OldestSentAt is not { } sentAt)
        {
            return;
        }

        // On a slow link, a message waits for those before it. Sending it again would only lengthen the queue.
        var waitingSince = sentAt > _lastAdvancedAt ? sentAt : _lastAdvancedAt;
        var remaining = waitingSince + _settings.ResponseTimeout - Now;

        // The follower responds after its write in flight, and the write of these entries.
        remaining += 2 * _writeTime;
        remaining += 2 * _window.ExpectedTime;
        if (remaining > TimeSpan.Zero)
        {
            Timers.StartSingleTimer(Tick.ResponseDeadline, Tick.ResponseDeadline, remaining);
            return;
        }

        if (_window.IsNearlyEmpty)
        {
            // Sending a few bytes twice costs less than the round trip of a probe without them.
            _progress.OnLoss();
        }
        else
        {
            _progress.OnTimeout();
        }

        BackOff();
        ReportProgress();
    }

    /// <summary>Probes at once if messages may have been lost, instead of waiting for the response timeout.</summary>
    private void OnConnectionReset()
    {
        // A follower that is down causes a reset with each attempt, and the backoff already covers that.
        if (_progress.OldestSentAt is null || _consecutiveFailures > 0)
        {
            return;
        }

        _progress.OnLoss();
        _probeIsDue = true;
        ReportProgress();
        SendPending();
    }

    private void BackOff()
    {
        _consecutiveFailures++;
        _isBackingOff = true;
        var backoff = Backoff.Exponential(_settings.MinBackoff, _settings.MaxBackoff, _consecutiveFailures, _random);
        Timers.StartSingleTimer(Tick.BackoffEnds, Tick.BackoffEnds, backoff);
    }

    private void ResetBackoff()
    {
        _consecutiveFailures = 0;
        if (_isBackingOff)
        {
            _isBackingOff = false;
            _probeIsDue = true;
            Timers.Cancel(Tick.BackoffEnds);
        }
    }

    private enum Tick
    {
        ResponseDeadline,
        BackoffEnds,
        CommitIndexIsDue,
        Idle,
    }

    /// <summary>
    /// Returns the <c>traceparent</c> of the last traced entry, or null if no entry is traced or there is no listener.
    /// </summary>
    private static string? LastTraceParent(ImmutableArray<LogEntry> entries)
    {
        if (Traces.Source.HasListeners())
        {
            for (var position = entries.Length - 1; position >= 0; position--)
            {
                if (entries[position].TraceParent is { } traceParent)
                {
                    return traceParent;
                }
            }
        }

        return null;
    }
}
