using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage.Restore;

/// <summary>
/// Accumulates the committed chunks of a manual restore. Like the session table, it is replicated state: only log entries
/// change it, and it is identical on every server. Snapshots include it, so the log can be compacted during a restore of any
/// size. An on-disk state has no snapshots, so its bookmark holds the progress, and a <see cref="DurableUpload"/> the bytes.
/// </summary>
/// <remarks>
/// A replica prepares the new state while the chunks arrive, which shows that it is readable and fits. The prepared state is not
/// replicated: a replica without one reads the upload when it is asked or applies the completion entry, with the same result.
/// </remarks>
/// <param name="resources">The disk and the memory to use.</param>
/// <param name="onWriteFailed">Reports that an upload cannot be written to disk.</param>
internal sealed class StateReplacement(RestoreResources resources, Action<Exception> onWriteFailed) : IDisposable
{
    /// <summary>The log time, in milliseconds, after which a restore without progress gives way to another.</summary>
    public const long IdleTimeoutMilliseconds = 60_000;

    /// <summary>
    /// The log time, in milliseconds, after which a restore without progress is abandoned. It is long, because a complete upload
    /// waits until all other groups of its backup are prepared.
    /// </summary>
    public const long ExpiryMilliseconds = 30 * 60_000;

    private BeginRestore? _target;
    private IUpload? _upload;
    private PreparedState? _prepared;
    private RestoreRefused? _refusal;
    private long _id;
    private long _touchedAt;

    // The last completed restore, retained so that a retry receives the same response.
    private long _completedId;
    private SnapshotRestored? _completed;

    /// <summary>Opens the upload of an on-disk state, given its id and the bytes so far; null for a temporary upload.</summary>
    public Func<long, BlockDigest, DurableUpload>? OpenDurable { get; init; }

    /// <summary>
    /// Whether <see cref="Write"/> yields all that a replica needs to continue. It is false once this replica has noticed that it
    /// has lost the upload, until the restore ends. Reading the blocks is one way to notice that.
    /// </summary>
    public bool IsIntact => _upload is not DurableUpload { Loss: not null };

    /// <summary>The number of bytes received.</summary>
    public long Bytes => _upload?.Length ?? 0;

    /// <inheritdoc cref="BeginRestore.LogTime"/>
    public long LogTime => _target?.LogTime ?? 0;

    /// <summary>The status of the restore in progress, or null if there is none.</summary>
    public RestoreStatus? Status => _target is { } target ? new RestoreStatus(_id, Bytes, target.Bytes) : null;

    /// <summary>Abandons the restore if it has been idle for too long. Call it for every entry.</summary>
    /// <param name="time">The current log time, in milliseconds.</param>
    public void Advance(long time)
    {
        if (_target is not null && time - _touchedAt > ExpiryMilliseconds)
        {
            Reset();
        }
        else if (IsReceiving(_id) && time - _touchedAt > IdleTimeoutMilliseconds)
        {
            DiscardPrepared();
        }
    }

    /// <summary>
    /// Applies an entry that starts a restore, adds a chunk to it, or cancels it. None of them affects the state.
    /// </summary>
    /// <param name="entry">The committed entry.</param>
    /// <param name="time">The current log time, in milliseconds.</param>
    /// <param name="beginRestore">Starts a restore in the state machine; null to prepare nothing yet.</param>
    public IRaftReply ApplyStep(LogEntry entry, long time, Func<IStateMachineRestore>? beginRestore = null) =>
        RestoreFormat.Decode(entry.Kind, entry.Data) switch
        {
            BeginRestore begin => Begin(entry.Index, begin, time),
            RestoreBlock block => Add(block, time, beginRestore),
            CancelRestore cancel => Cancel(cancel.RestoreId),
            var step => throw new InvalidOperationException($"unexpected restore step {step}"),
        };

    /// <summary>Returns how far this replica is from being able to complete a restore, or why it never will be.</summary>
    public IRaftReply GetReadiness(long id)
    {
        if (IsReceiving(id))
        {
            return new RestorePreparing(id + Bytes);
        }

        if ((GetEarlyResponse(id) ?? _refusal) is { } response)
        {
            return response as RestoreRefused ?? NotInProgress(id);
        }

        return _prepared is { IsReady: true }
            ? new RestorePrepared { Doubt = _prepared.Doubt }
            : new RestorePreparing(id + Bytes + (_prepared?.BytesRead ?? 0));
    }

    /// <summary>Performs the next step of preparing a complete upload's state. It never changes the current state.</summary>
    /// <param name="id">The id of the restore.</param>
    /// <param name="begin">Starts a restore in the state machine.</param>
    /// <returns>Whether more steps remain.</returns>
    public bool Prepare(long id, Func<IStateMachineRestore> begin)
    {
        if (IsReceiving(id) || GetReadiness(id) is not RestorePreparing)
        {
            return false;
        }

        ContinuePreparing(begin, prepared => prepared.Step(_upload!));
        return _prepared is { IsReady: false };
    }

    /// <summary>
    /// Decides, after <see cref="Prepare"/>, whether the leader proposes completion. Only this replica's own findings prevent it.
    /// All other decisions are left to the log, because a deposed leader may have a stale view of the restore.
    /// </summary>
    public ReplacementChecked Check(long id)
    {
        if (IsReceiving(id))
        {
            var missing = new Unavailable("this server is missing chunks of the snapshot; they may still be in flight");
            return new ReplacementChecked(id, missing, IsValidated: false);
        }

        return new ReplacementChecked(id, id == _id ? _refusal : null, GetReadiness(id) is RestorePrepared);
    }

    /// <summary>Releases the prepared state, and keeps the upload.</summary>
    public void DiscardPrepared()
    {
        using var prepared = _prepared;
        _prepared = null;
        _refusal = null;
    }

    /// <summary>Ends the restore in progress, and releases its disk space and memory.</summary>
    public void Reset()
    {
        using var upload = _upload;
        _upload = null;
        _target = null;
        _id = 0;
        DiscardPrepared();
    }

    public void Dispose() => Reset();

    /// <summary>
    /// Completes a restore by replacing the state machine's state. An exception from the state machine propagates, and the
    /// replica's state can then no longer be trusted.
    /// </summary>
    /// <param name="entry">The committed completion entry.</param>
    /// <param name="begin">Starts a restore in the state machine.</param>
    /// <param name="isInPlace">Whether the state is on disk, so that what was prepared was only a trial.</param>
    /// <exception cref="StateDamagedException">The upload is lost, so this replica needs the leader's state.</exception>
    public IRaftReply Complete(LogEntry entry, Func<IStateMachineRestore> begin, bool isInPlace = false)
    {
        var step = (CompleteRestore)RestoreFormat.Decode(entry.Kind, entry.Data);
        if (GetEarlyResponse(step.RestoreId) is { } earlyResponse)
        {
            return earlyResponse;
        }

        if (!step.IsChecked)
        {
            // COMPAT(0.4.0): the last sentence.
            return new RestoreRefused(
                "the upload was incomplete when completion was requested, or the group had changed since it was checked. A "
                + "process of RaftAkka 0.4.0 cannot pause the writes, so restore through an upgraded one",
                RaftOutcome.NotDone);
        }

        if (isInPlace)
        {
            DiscardPrepared();
        }

        if (FindLoss() is { } loss)
        {
            throw new StateDamagedException(loss);
        }

        Install(begin);
        _completedId = _id;
        _completed = new SnapshotRestored(entry.Index, entry.Term, Bytes);
        Reset();
        return _completed;
    }

    /// <summary>
    /// Serializes the progress of the manual restore as snapshot blocks, which later log entries do not modify. Returns
    /// null if no restore is in progress and none has completed.
    /// </summary>
    public IStateMachineSnapshot? Write()
    {
        if (_target is null && _completed is null)
        {
            return null;
        }

        var writer = new WireWriter(64);
        WriteHeader(ref writer);
        return new View(writer.ToArray(), _upload?.TakeSnapshot());
    }

    /// <summary>
    /// Serializes the progress for a bookmark, without the upload's bytes. It is empty where <see cref="Write"/> returns null.
    /// </summary>
    public byte[] WriteProgress()
    {
        if (_target is null && _completed is null)
        {
            return [];
        }

        var writer = new WireWriter(64);
        WriteHeader(ref writer);
        writer.Index(Bytes);
        writer.Index(_upload?.Checksum ?? 0);
        return writer.ToArray();
    }

    /// <summary>Continues from the result of <see cref="WriteProgress"/>, with whatever the upload's file holds.</summary>
    /// <exception cref="MalformedMessageException">The bytes are malformed.</exception>
    public void ReadProgress(ReadOnlyMemory<byte> progress)
    {
        if (progress.IsEmpty)
        {
            return;
        }

        var reader = new WireReader(progress);
        ReadHeader(ref reader);
        var received = new BlockDigest(reader.Index(), (uint)reader.Index());
        reader.End();
        if (received.Bytes > 0)
        {
            _upload = OpenDurable?.Invoke(_id, received)
                ?? throw new InvalidOperationException($"restore {_id} is in progress, but its upload was only temporary");
        }
    }

    /// <summary>Returns a view of the upload alone, for a state transfer; null if there is none, or it is lost.</summary>
    public IStateMachineSnapshot? ViewUpload() => IsIntact ? _upload?.TakeSnapshot() : null;

    /// <inheritdoc cref="DurableUpload.Sync" />
    public void SyncUpload() => (_upload as DurableUpload)?.Sync();

    /// <summary>Reads the next block produced by <see cref="Write"/>. The caller may reuse the buffer afterwards.</summary>
    /// <exception cref="MalformedMessageException">The block is malformed.</exception>
    public void Read(ReadOnlyMemory<byte> block)
    {
        if (_target is not null)
        {
            Append(block);
            return;
        }

        var reader = new WireReader(block);
        ReadHeader(ref reader);
        reader.End();
    }

    private void WriteHeader(ref WireWriter writer)
    {
        writer.Byte(StoredFormats.RestoreProgress.Written);
        writer.Index(_completedId);
        RestoreFormat.Write(ref writer, _completed ?? new SnapshotRestored(0, 0, 0));
        writer.Index(_id);
        RestoreFormat.Write(ref writer, _target ?? new BeginRestore(0, 0));
        writer.Index(_touchedAt);
    }

    private void ReadHeader(ref WireReader reader)
    {
        StoredFormats.RestoreProgress.Check(reader.Byte());
        _completedId = reader.Index();
        _completed = RestoreFormat.ReadRestored(ref reader);
        _completed = _completedId == 0 ? null : _completed;
        _id = reader.Index();
        _target = RestoreFormat.ReadBegin(ref reader);
        _target = _id == 0 ? null : _target;
        _touchedAt = reader.Index();
    }

    // Damaged bytes can make the state machine throw before their checksum is known, which would blame the backup.
    private string? FindLoss() => (_upload as DurableUpload)?.FindLoss();

    private void Install(Func<IStateMachineRestore> begin)
    {
        // A restore in place that fails must be rolled back before its state machine is closed.
        using var prepared = _prepared ?? new PreparedState(begin());
        _prepared = null;
        prepared.Install(_upload!);
    }

    private IRaftReply Begin(long id, BeginRestore begin, long time)
    {
        if (_target == begin)
        {
            _touchedAt = time;
            _refusal = null;
            return new RestoreBegun(_id, Bytes);
        }

        if (_target is not null && time - _touchedAt <= IdleTimeoutMilliseconds)
        {
            return new RestoreRefused(
                $"restore {_id} is already in progress; "
                    + $"it gives way after {IdleTimeoutMilliseconds / 1000} s without progress",
                RaftOutcome.NotDone)
            {
                IsBusy = true,
            };
        }

        Reset();
        _id = id;
        _target = begin;
        _touchedAt = time;
        return new RestoreBegun(id, 0);
    }

    private IRaftReply Add(RestoreBlock block, long time, Func<IStateMachineRestore>? begin)
    {
        if (_target is not { } target || block.RestoreId != _id)
        {
            return NotInProgress(block.RestoreId);
        }

        _touchedAt = time;
        if (block.Offset == Bytes && block.Bytes.Length <= target.Bytes - Bytes)
        {
            Append(block.Bytes);
            if (begin is not null && block.Offset == (_prepared?.BytesRead ?? 0))
            {
                ContinuePreparing(begin, prepared => prepared.Add(block.Bytes));
            }
        }

        return new RestoreBlockAccepted(_id, Bytes);
    }

    private RestoreCancelled Cancel(long id)
    {
        if (id == _id)
        {
            Reset();
        }

        return new RestoreCancelled();
    }

    private void Append(ReadOnlyMemory<byte> chunk)
    {
        _upload ??= OpenDurable is null ? new StagedUpload(resources.Directory, onWriteFailed) : OpenDurable(_id, default);
        _upload.Append(chunk.Span);
    }

    private bool IsReceiving(long id) => id == _id && Bytes < _target?.Bytes;

    private void ContinuePreparing(Func<IStateMachineRestore> begin, Action<PreparedState> step)
    {
        if (TryStep(begin, step) is { } problem)
        {
            DiscardPrepared();
            _refusal = new RestoreRefused(FindLoss() ?? problem, RaftOutcome.NotDone);
        }
    }

    /// <summary>Reads more of the upload, and returns why its state cannot be used, or null.</summary>
    private string? TryStep(Func<IStateMachineRestore> begin, Action<PreparedState> step)
    {
        try
        {
            _prepared ??= new PreparedState(begin());
            step(_prepared);
            return _prepared.Conflict ?? resources.FindHeapShortage(0);
        }
        catch (MalformedMessageException exception)
        {
            return $"the data is not a valid snapshot: {exception.Message}";
        }
        catch (RestoreObstacleException obstacle)
        {
            return obstacle.Message;
        }
        catch (OutOfMemoryException)
        {
            return "the restored state does not fit into memory beside the current one; raise the heap limit";
        }
        catch (Exception exception)
        {
            // Any exception is safe to catch, because only Complete changes the state.
            return $"the state machine cannot read the snapshot: {exception.Message}";
        }
    }

    /// <summary>
    /// Returns the response for a restore that cannot be completed or is already complete, or null if completion should
    /// proceed. The result is the same on every server.
    /// </summary>
    private IRaftReply? GetEarlyResponse(long id)
    {
        if (_completed is not null && id == _completedId)
        {
            return _completed;
        }

        if (_target is not { } target || id != _id)
        {
            return NotInProgress(id);
        }

        if (Bytes < target.Bytes)
        {
            return new RestoreRefused($"only {Bytes} of {target.Bytes} bytes were received", RaftOutcome.NotDone);
        }

        return _upload?.Checksum == target.Checksum
            ? null
            : new RestoreRefused(
                $"the snapshot's checksum is {_upload?.Checksum:X8}, expected {target.Checksum:X8}", RaftOutcome.NotDone);
    }

    private RestoreRefused NotInProgress(long id)
    {
        // Clients that restore the same backup at the same time share its upload.
        if (id > 0 && id == _completedId)
        {
            return new($"another client completed restore {id}", RaftOutcome.Unknown);
        }

        var outcome = id < _completedId ? RaftOutcome.Unknown : RaftOutcome.NotDone;
        return new($"restore {id} is not in progress", outcome);
    }

    private sealed class View(byte[] header, IStateMachineSnapshot? upload) : IStateMachineSnapshot
    {
        public IEnumerable<ReadOnlyMemory<byte>> Blocks() => (upload?.Blocks() ?? []).Prepend(header);

        public void Dispose() => upload?.Dispose();
    }
}
