using Raft.Actors.Serialization;
using Raft.Actors.StateMachine;

namespace Raft.Actors.Snapshots;

/// <summary>
/// Accumulates the committed chunks of a manual restore. Like the session table, it is replicated state: only log entries
/// change it, and it is identical on every server. Snapshots include it, so the log can be compacted during a restore of any
/// size.
/// </summary>
/// <remarks>
/// The chunks are buffered and passed to the state machine only on completion, because a half-restored state could not be
/// snapshotted. They are held in memory in addition to the current state, as the new state is during any restore.
/// </remarks>
internal sealed class StateReplacement
{
    /// <summary>The reason given when a manual restore is refused for a durable state machine.</summary>
    public const string DurableStateUnsupported =
        "a durable state machine does not support a manual restore, which buffers the state in memory; import the data with "
            + "commands instead";

    /// <summary>The log time, in milliseconds, after which a restore without progress is abandoned.</summary>
    public const long IdleTimeoutMilliseconds = 60_000;

    private const byte Version = 1;

    private readonly List<ReadOnlyMemory<byte>> _chunks = [];
    private BeginRestore? _target;
    private long _id;
    private long _length;
    private uint _checksum;
    private long _touchedAt;

    // The last completed restore, retained so that a retry receives the same response.
    private long _completedId;
    private SnapshotRestored? _completed;

    /// <summary>The number of buffered bytes.</summary>
    public long Bytes => _length;

    /// <summary>The status of the restore in progress, or null if there is none.</summary>
    public RestoreStatus? Status => _target is { } target ? new RestoreStatus(_id, _length, target.Bytes) : null;

    /// <summary>Abandons the restore if it has been idle for too long. Call it for every entry.</summary>
    /// <param name="time">The current log time, in milliseconds.</param>
    public void Advance(long time)
    {
        if (_target is not null && time - _touchedAt > IdleTimeoutMilliseconds)
        {
            Reset();
        }
    }

    /// <summary>
    /// Applies an entry that starts a restore or adds a chunk to it. Neither step affects the state machine.
    /// </summary>
    /// <param name="entry">The committed entry.</param>
    /// <param name="time">The current log time, in milliseconds.</param>
    public IRaftReply ApplyStep(LogEntry entry, long time) => RestoreFormat.Decode(entry.Kind, entry.Data) switch
    {
        BeginRestore begin => Begin(entry.Index, begin, time),
        RestoreBlock block => Add(block, time),
        var step => throw new InvalidOperationException($"unexpected restore step {step}"),
    };

    /// <summary>
    /// Checks that the local state machine can read a restore's content. The leader calls this before it proposes completion,
    /// because unreadable content would stop every replica. All other decisions are left to the log, because a deposed leader
    /// may have a stale view of the restore.
    /// </summary>
    /// <param name="id">The id of the restore.</param>
    /// <param name="begin">Starts a trial restore in the state machine, which is then discarded.</param>
    /// <param name="isValidated">
    /// Whether the content was complete and passed validation. If not, the log entry determines the response.
    /// </param>
    /// <returns>The failure to send to the client, or null if the completion step must be proposed.</returns>
    public RaftFailure? Check(long id, Func<IStateMachineRestore> begin, out bool isValidated)
    {
        isValidated = false;
        if (_target is not null && id == _id && _length < _target.Bytes)
        {
            return new Unavailable("this server is missing chunks of the snapshot; they may still be in flight");
        }

        if (GetEarlyResponse(id) is not null)
        {
            return null;
        }

        try
        {
            using var restore = begin();
            Read(restore.Add);
            restore.Check();
            isValidated = true;
            return null;
        }
        catch (Exception exception)
        {
            // Any exception is safe to catch: the trial restore has not changed the state.
            return new RestoreRefused($"the state machine cannot read the snapshot: {exception.Message}", Outcome.NotDone);
        }
    }

    /// <summary>
    /// Completes a restore by replacing the state machine's state. An exception from the state machine propagates, and the
    /// replica's state can then no longer be trusted.
    /// </summary>
    /// <param name="entry">The committed completion entry.</param>
    /// <param name="begin">Starts a restore in the state machine.</param>
    public IRaftReply Complete(LogEntry entry, Func<IStateMachineRestore> begin)
    {
        var step = (CompleteRestore)RestoreFormat.Decode(entry.Kind, entry.Data);
        if (GetEarlyResponse(step.RestoreId) is { } earlyResponse)
        {
            return earlyResponse;
        }

        if (!step.IsChecked)
        {
            return new RestoreRefused(
                "the upload was incomplete when completion was requested; retry the request", Outcome.NotDone);
        }

        using (var restore = begin())
        {
            Read(restore.Add, releaseChunks: true);
            restore.Complete();
        }

        (_completedId, _completed) = (_id, new SnapshotRestored(entry.Index, entry.Term, _length));
        Reset();
        return _completed;
    }

    /// <summary>
    /// Serializes the progress of the manual restore as snapshot blocks, which later log entries do not modify. Returns no
    /// blocks if no restore is in progress and none has completed.
    /// </summary>
    public ImmutableArray<ReadOnlyMemory<byte>> Write()
    {
        if (_target is null && _completed is null)
        {
            return [];
        }

        var writer = new WireWriter(64);
        writer.Byte(Version);
        writer.Index(_completedId);
        RestoreFormat.Write(ref writer, _completed ?? new SnapshotRestored(0, 0, 0));
        writer.Index(_id);
        RestoreFormat.Write(ref writer, _target ?? new BeginRestore(0, 0));
        writer.Index(_touchedAt);
        return [writer.ToArray(), .. _chunks];
    }

    /// <summary>Reads the next block produced by <see cref="Write"/>. The caller may reuse the buffer afterwards.</summary>
    /// <exception cref="MalformedMessageException">The block is malformed.</exception>
    public void Read(ReadOnlyMemory<byte> block)
    {
        if (_target is not null)
        {
            Append(block.ToArray());
            return;
        }

        var reader = new WireReader(block);
        JournalFormat.CheckVersion(reader.Byte(), Version, "a restore");
        _completedId = reader.Index();
        _completed = RestoreFormat.ReadRestored(ref reader);
        _completed = _completedId == 0 ? null : _completed;
        _id = reader.Index();
        _target = RestoreFormat.ReadBegin(ref reader);
        _target = _id == 0 ? null : _target;
        _touchedAt = reader.Index();
        reader.End();
    }

    private IRaftReply Begin(long id, BeginRestore begin, long time)
    {
        if (_target == begin)
        {
            _touchedAt = time;
            return new RestoreBegun(_id, _length);
        }

        if (_target is not null)
        {
            return new RestoreRefused(
                $"restore {_id} is already in progress; "
                    + $"it is abandoned after {IdleTimeoutMilliseconds / 1000} s without progress",
                Outcome.NotDone);
        }

        (_id, _target, _touchedAt) = (id, begin, time);
        return new RestoreBegun(id, 0);
    }

    private IRaftReply Add(RestoreBlock block, long time)
    {
        if (_target is not { } target || block.RestoreId != _id)
        {
            return NotInProgress(block.RestoreId);
        }

        _touchedAt = time;
        if (block.Offset == _length && block.Bytes.Length <= target.Bytes - _length)
        {
            Append(block.Bytes);
        }

        return new RestoreBlockAccepted(_id, _length);
    }

    private void Append(ReadOnlyMemory<byte> chunk)
    {
        _chunks.Add(chunk);
        _length += chunk.Length;
        _checksum = Crc32C.Continue(_checksum, chunk.Span);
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

        if (_length < target.Bytes)
        {
            return new RestoreRefused($"only {_length} of {target.Bytes} bytes were received", Outcome.NotDone);
        }

        if (_checksum != target.Checksum)
        {
            return new RestoreRefused(
                $"the snapshot's checksum is {_checksum:X8}, expected {target.Checksum:X8}", Outcome.NotDone);
        }

        try
        {
            Read(static _ => { });
            return null;
        }
        catch (MalformedMessageException exception)
        {
            return new RestoreRefused($"the data is not a valid snapshot: {exception.Message}", Outcome.NotDone);
        }
    }

    private RestoreRefused NotInProgress(long id) =>
        new($"restore {id} is not in progress", id < _completedId ? Outcome.Unknown : Outcome.NotDone);

    /// <summary>
    /// Passes the state machine's blocks of the uploaded snapshot to a callback. The library's blocks, such as the session
    /// table, are skipped, because they belong to the group that took the snapshot.
    /// </summary>
    private void Read(Action<ReadOnlyMemory<byte>> add, bool releaseChunks = false)
    {
        var frames = new FrameReader();
        for (var i = 0; i < _chunks.Count; i++)
        {
            var bytes = _chunks[i];
            while (frames.TryRead(ref bytes, out var block))
            {
                if (frames.Section == SnapshotSection.StateMachine)
                {
                    add(block);
                }
            }

            if (releaseChunks)
            {
                _chunks[i] = default;
            }
        }

        if (!frames.IsComplete)
        {
            throw new MalformedMessageException("the snapshot ends in the middle of a block");
        }
    }

    private void Reset()
    {
        _chunks.Clear();
        _chunks.TrimExcess();
        (_target, _id, _length, _checksum) = (null, 0, 0, 0);
    }
}
