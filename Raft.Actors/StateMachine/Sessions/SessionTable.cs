using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;

namespace Raft.Actors.StateMachine.Sessions;

/// <summary>The session table's decision on a log entry that belongs to a client session.</summary>
/// <param name="Kind">The action to take.</param>
/// <param name="Response">
/// For <see cref="SessionVerdictKind.Respond"/>, the response to the waiting client. A retained result is in its encoded form.
/// </param>
internal readonly record struct SessionVerdict(SessionVerdictKind Kind, IRaftReply? Response = null)
{
    public static readonly SessionVerdict Apply = new(SessionVerdictKind.Apply);

    public static readonly SessionVerdict Wait = new(SessionVerdictKind.Wait);

    public static SessionVerdict Reply(IRaftReply response) => new(SessionVerdictKind.Respond, response);
}

internal enum SessionVerdictKind
{
    /// <summary>Apply the command and pass its result to <see cref="SessionTable.Complete"/>.</summary>
    Apply,

    /// <summary>Do not apply the entry; send the verdict's response to the client.</summary>
    Respond,

    /// <summary>
    /// The entry cannot be decided yet, and the table is unchanged. Call <see cref="SessionTable.Decide"/> again after the
    /// pending commands have completed.
    /// </summary>
    Wait,
}

/// <summary>
/// Tracks a group's client sessions to deduplicate and order commands (dissertation 6.3): records which commands were applied,
/// and retains their results while a client may still retry. The table is replicated state. Only log entries change it, in log
/// order, and it is identical on every replica regardless of batch boundaries.
/// </summary>
/// <remarks>
/// Sessions expire by log time, which advances by the difference between the timestamps of entries of the same term and does
/// not advance across a leader change. Clocks of different servers are therefore never compared, and a clock that jumps
/// backwards pauses log time instead of counting an interval twice.
/// </remarks>
internal sealed class SessionTable(PayloadCodec codec)
{
    // Keeps session ids below 2^53, the largest exact integer in JavaScript, until the year 2039.
    private const long IdsPerMillisecond = 4096;

    // One byte each for the id, timeout, expiry time, lowest pending sequence number and result count.
    private const int MinimumSessionSize = 5;

    private readonly Dictionary<long, ClientSession> _sessions = [];
    private readonly SortedSet<(long ExpiresAt, long Id)> _expiry = [];
    private SessionLimits _limits;
    private long _term;
    private long _timestamp;
    private long _time;
    private int _pending;

    /// <summary>The number of open sessions.</summary>
    public int Count => _sessions.Count;

    /// <summary>The total size of all retained results, in bytes.</summary>
    public long RetainedBytes { get; private set; }

    /// <summary>
    /// The unresolved consistency check; null if there is none. Like the log time, it is kept here because the table is stored
    /// and transferred with every state, so neither a restart nor a compaction ends the alarm.
    /// </summary>
    public Dispute? Dispute { get; set; }

    /// <summary>The last <see cref="ConsistencyCheck.ConfirmedBuild"/>, kept here for the same reason.</summary>
    public ulong ConfirmedBuild { get; set; }

    /// <summary>
    /// The last transaction that was applied, which the next must name as its predecessor. It is kept here, because a backup
    /// must not bring another group's along.
    /// </summary>
    public TransactionId Head { get; set; }

    public SessionLimits Limits => _limits;

    /// <summary>
    /// The current log time in milliseconds: a replicated clock that is derived from the timestamps of log entries.
    /// </summary>
    public long Time => _time;

    /// <summary>The timestamp at which <see cref="Time"/> was reached, in milliseconds since the Unix epoch.</summary>
    public long Timestamp => _timestamp;

    /// <summary>The revision of an entry minus its index. It differs in each epoch, and is 0 before the first.</summary>
    public long RevisionOffset { get; private set; }

    /// <summary>
    /// Raises log time to that of a restored backup, whose deadlines would otherwise be late by the age of the lost group. The
    /// sessions keep their remaining time.
    /// </summary>
    public void SkipTo(long time)
    {
        // The value comes from a backup. The cap leaves room to count on.
        var skipped = Math.Max(0, Math.Min(time, long.MaxValue / 2) - _time);
        _time += skipped;
        _expiry.Clear();
        foreach (var session in _sessions.Values)
        {
            session.ExpiresAt += skipped;
            _expiry.Add((session.ExpiresAt, session.Id));
        }
    }

    /// <summary>Starts an epoch at an entry. No command may be pending.</summary>
    public Epoch StartEpoch(LogEntry entry, EpochCause cause)
    {
        // A recovery rewinds this table too, so it could apply a command again whose result a client already has. A restore
        // leaves the table intact.
        if (cause == EpochCause.Recovery)
        {
            _sessions.Clear();
            _expiry.Clear();
            RetainedBytes = 0;
        }

        var epoch = new Epoch(cause, 0, entry.Timestamp, _time) { Term = entry.Term };
        var revision = epoch.ContinueAfter(entry.Index + RevisionOffset);
        RevisionOffset = revision - entry.Index;
        Head = TransactionId.OfEntry(entry.Index);
        return epoch with { Revision = revision };
    }

    /// <summary>
    /// Advances log time to an entry's timestamp and removes expired sessions. Call it for every entry, in log order.
    /// Idempotent.
    /// </summary>
    public void Advance(LogEntry entry)
    {
        if (entry.Term != _term)
        {
            _term = entry.Term;
            _timestamp = entry.Timestamp;
        }
        else if (entry.Timestamp > _timestamp)
        {
            _time += entry.Timestamp - _timestamp;
            _timestamp = entry.Timestamp;
            while (_expiry.Count > 0 && _expiry.Min is var first && first.ExpiresAt <= _time)
            {
                Remove(_sessions[first.Id]);
            }
        }
    }

    /// <summary>
    /// Decides whether to apply a session's command, or handles an entry that manages sessions.
    /// </summary>
    public SessionVerdict Decide(LogEntry entry) => entry.Kind switch
    {
        EntryKind.RegisterSession => Register(entry),
        EntryKind.KeepSessionAlive => KeepAlive(entry.Session!),
        EntryKind.CloseSession => Close(entry.Session!),
        EntryKind.EraseResults => EraseResults(entry),
        _ => AdmitCommand(entry.Session!, rejection: null),
    };

    /// <summary>
    /// Decides on a command that cannot be applied. A duplicate still gets its result; a command that would be admitted gets the
    /// rejection instead, and is not recorded, so that its retry runs.
    /// </summary>
    public SessionVerdict Reject(CommandSession request, RaftFailure rejection) => AdmitCommand(request, rejection);

    public ClientSession? Find(long id) => _sessions.GetValueOrDefault(id);

    /// <summary>
    /// Records the result of a command that <see cref="Decide"/> admitted. Duplicates of the command receive this result.
    /// </summary>
    public void Complete(LogEntry entry, object? result)
    {
        _pending--;
        if (_sessions.TryGetValue(entry.Session!.SessionId, out var session))
        {
            RetainedBytes -= session.Bytes;
            session.Complete(entry.Session.Sequence, Retain(entry, result));
            RetainedBytes += session.Bytes;
        }
    }

    /// <summary>
    /// Records that a command that <see cref="Decide"/> admitted was skipped. Duplicates of the command receive
    /// <see cref="CommandSkipped"/>.
    /// </summary>
    public void CompleteSkipped(LogEntry entry)
    {
        _pending--;
        if (_sessions.TryGetValue(entry.Session!.SessionId, out var session))
        {
            session.Complete(entry.Session.Sequence, RetainedResult.OfSkipped(entry.Index));
        }
    }

    /// <summary>Serializes the table for a snapshot. No command may be pending.</summary>
    public void Write(ref WireWriter writer)
    {
        writer.Byte(StoredFormats.Sessions.Written);
        writer.Index(_term);
        writer.Signed(_timestamp);
        writer.Index(_time);
        writer.Index(RevisionOffset);
        LinkFormat.Write(ref writer, Head);
        _limits.Write(ref writer);
        writer.Hash(ConfirmedBuild);
        writer.Bool(Dispute is not null);
        if (Dispute is not null)
        {
            writer.Index(Dispute.Term);
            IntegrityFormat.Write(ref writer, Dispute.Check);
        }

        writer.Index(_sessions.Count);
        foreach (var session in _sessions.Values.OrderBy(static session => session.Id))
        {
            session.Write(ref writer);
        }
    }

    /// <summary>
    /// Serializes the table for a replica consistency check. Retained results are omitted: two releases may encode an equal
    /// result differently, and so may two replicas if the result contains a dictionary.
    /// </summary>
    public byte[] CanonicalBytes()
    {
        var writer = new WireWriter(1024);
        writer.Index(_time);
        writer.Index(RevisionOffset);
        LinkFormat.Write(ref writer, Head);
        writer.Index(_sessions.Count);
        foreach (var session in _sessions.Values.OrderBy(static session => session.Id))
        {
            session.WriteCanonical(ref writer);
        }

        return writer.ToArray();
    }

    /// <summary>Returns the lowest ID of a session that retains a result from an entry up to an index, or null.</summary>
    public long? FindRetainer(long index) =>
        _sessions.Values.Where(session => session.RetainsResultUpTo(index)).Min(static session => (long?)session.Id);

    /// <summary>Deserializes a table from a buffer that contains nothing else.</summary>
    public static SessionTable Read(ReadOnlySpan<byte> bytes, PayloadCodec codec)
    {
        // Copy the bytes, because the table keeps slices of the buffer.
        var reader = new WireReader(bytes.ToArray());
        var table = Read(ref reader, codec);
        reader.End();
        return table;
    }

    /// <summary>Deserializes a table written by <see cref="Write"/>.</summary>
    /// <exception cref="MalformedMessageException">The data is malformed or has a newer format version.</exception>
    public static SessionTable Read(ref WireReader reader, PayloadCodec codec)
    {
        StoredFormats.Sessions.Check(reader.Byte());
        var table = new SessionTable(codec)
        {
            _term = reader.Index(),
            _timestamp = reader.Signed(),
            _time = reader.Index(),
            RevisionOffset = reader.Index(),
            Head = LinkFormat.ReadId(ref reader),
            _limits = SessionLimits.Read(ref reader),
            ConfirmedBuild = reader.Hash(),
            Dispute = reader.Bool() ? new Dispute(reader.Index(), IntegrityFormat.ReadCheck(ref reader)) : null,
        };
        for (var count = reader.Count(MinimumSessionSize); count > 0; count--)
        {
            var session = ClientSession.Read(ref reader);
            if (!table._sessions.TryAdd(session.Id, session))
            {
                throw new MalformedMessageException($"duplicate session {session.Id}");
            }

            table._expiry.Add((session.ExpiresAt, session.Id));
            table.RetainedBytes += session.Bytes;
        }

        return table;
    }

    /// <summary>
    /// Generates a session id from the entry's timestamp and, to distinguish entries of the same millisecond, its index. The
    /// index alone would not be unique: if a group is lost and bootstrapped again with the same name and addresses, clients
    /// continue to use their old session ids.
    /// </summary>
    private long NewId(LogEntry entry)
    {
        var time = Math.Clamp(entry.Timestamp, 1, long.MaxValue / IdsPerMillisecond / 2);
        var id = (time * IdsPerMillisecond) + (entry.Index % IdsPerMillisecond);
        while (_sessions.ContainsKey(id))
        {
            id++;
        }

        return id;
    }

    private SessionVerdict Register(LogEntry entry)
    {
        _limits = SessionLimits.Decode(entry.Data);
        if (_sessions.Count >= _limits.MaxSessions)
        {
            return SessionVerdict.Reply(new SessionLimitReached(
                $"the group has {_sessions.Count} sessions and has reached raft.sessions.max-sessions; close some or wait "
                + "until they expire"));
        }

        var session = new ClientSession(NewId(entry), _limits.Timeout);
        _sessions.Add(session.Id, session);
        session.ExpiresAt = _time + session.Timeout;
        _expiry.Add((session.ExpiresAt, session.Id));
        return SessionVerdict.Reply(
            new SessionRegistered(session.Id, TimeSpan.FromMilliseconds(session.Timeout), _limits.MaxResults));
    }

    private SessionVerdict KeepAlive(CommandSession request)
    {
        if (!_sessions.TryGetValue(request.SessionId, out var session))
        {
            return SessionVerdict.Reply(new SessionExpired(request.SessionId));
        }

        Touch(session, request.LowestPendingSequence);
        return SessionVerdict.Reply(new SessionKeptAlive(session.Id));
    }

    private SessionVerdict Close(CommandSession request)
    {
        if (_sessions.TryGetValue(request.SessionId, out var session))
        {
            Remove(session);
        }

        return SessionVerdict.Reply(new SessionClosed(request.SessionId));
    }

    private SessionVerdict EraseResults(LogEntry entry)
    {
        if (_pending > 0)
        {
            return SessionVerdict.Wait;
        }

        var index = SessionFormat.DecodeEraseResults(entry.Data).Index;
        foreach (var session in _sessions.Values)
        {
            RetainedBytes -= session.Bytes;
            session.EraseResultsUpTo(index);
            RetainedBytes += session.Bytes;
        }

        return SessionVerdict.Reply(new Applied(entry.Index, entry.Term, null));
    }

    private SessionVerdict AdmitCommand(CommandSession request, RaftFailure? rejection)
    {
        if (!_sessions.TryGetValue(request.SessionId, out var session))
        {
            return SessionVerdict.Reply(new SessionExpired(request.SessionId));
        }

        var isKnown = session.TryGet(request.Sequence, out var retained);
        if (isKnown && retained is null)
        {
            return SessionVerdict.Wait;
        }

        if (!isKnown && request.Sequence >= session.LowestPendingSequence && MayReachByteLimit)
        {
            return SessionVerdict.Wait;
        }

        Touch(session, Math.Min(request.LowestPendingSequence, request.Sequence));
        if (retained is not null)
        {
            return SessionVerdict.Reply(RepeatResponse(request, retained));
        }

        if (request.Sequence < session.LowestPendingSequence)
        {
            return SessionVerdict.Reply(new ResultNotRetained(request.SessionId, request.Sequence, RaftOutcome.Unknown));
        }

        if (CheckOrder(request, session.HighestSequence) is { } outOfOrder)
        {
            return SessionVerdict.Reply(outOfOrder);
        }

        // Always admit the lowest pending command: only its result lets the client advance and release retained results.
        if (session.Count >= _limits.MaxResults && request.Sequence > session.LowestPendingSequence)
        {
            return SessionVerdict.Reply(new SessionLimitReached(
                $"session {session.Id} has {session.Count} unacknowledged results starting at command "
                + $"{session.LowestPendingSequence} and has reached the limit; acknowledge them first"));
        }

        if (RetainedBytes >= _limits.MaxRetainedBytes)
        {
            return SessionVerdict.Reply(new SessionLimitReached(
                $"the retained session results total {RetainedBytes} bytes and have reached raft.sessions.max-retained-bytes"));
        }

        if (rejection is not null)
        {
            return SessionVerdict.Reply(rejection);
        }

        session.Begin(request.Sequence);
        _pending++;
        return SessionVerdict.Apply;
    }

    /// <summary>Returns why a command must not follow its session's highest sequence number, or null.</summary>
    public static CommandOutOfOrder? CheckOrder(CommandSession request, long highest)
    {
        if (request.PreviousSequence is not { } previous)
        {
            return null;
        }

        // The client has given up on this command, and a later one no longer waited for it.
        if (request.Sequence < highest)
        {
            return new CommandOutOfOrder($"command {highest} of session {request.SessionId} was applied first");
        }

        if (previous > highest)
        {
            return new CommandOutOfOrder($"command {previous} of session {request.SessionId} has not been applied yet");
        }

        return null;
    }

    private static IRaftReply RepeatResponse(CommandSession request, RetainedResult retained)
    {
        if (retained.IsSkipped)
        {
            return new CommandSkipped(retained.Index);
        }

        if (retained.Failure is { } failure)
        {
            return failure;
        }

        if (retained.Result is { } result)
        {
            return new Applied(retained.Index, retained.Term, result);
        }

        return new ResultNotRetained(request.SessionId, request.Sequence, RaftOutcome.Done);
    }

    /// <summary>
    /// Whether the results of pending commands could reach the limit on retained bytes. If so, the decision must wait for
    /// those results; otherwise it would depend on the replica's batch boundaries.
    /// </summary>
    private bool MayReachByteLimit =>
        _pending > 0 && RetainedBytes + ((long)_pending * _limits.MaxResultBytes) >= _limits.MaxRetainedBytes;

    private void Touch(ClientSession session, long lowestPendingSequence)
    {
        RetainedBytes -= session.Bytes;
        session.DiscardResultsBelow(lowestPendingSequence);
        RetainedBytes += session.Bytes;

        // A busy session sends many commands per millisecond, so the expiry time is often unchanged.
        if (session.ExpiresAt != _time + session.Timeout)
        {
            _expiry.Remove((session.ExpiresAt, session.Id));
            session.ExpiresAt = _time + session.Timeout;
            _expiry.Add((session.ExpiresAt, session.Id));
        }
    }

    private RetainedResult Retain(LogEntry entry, object? result)
    {
        if (result is not CommandFailed failure)
        {
            return new RetainedResult(entry.Index, entry.Term, EncodeForRetention(result));
        }

        var retained = new RetainedResult(entry.Index, entry.Term, null) { Failure = failure };
        return retained.Size > _limits.MaxResultBytes ? retained.Erase() : retained;
    }

    private void Remove(ClientSession session)
    {
        RetainedBytes -= session.Bytes;
        _sessions.Remove(session.Id);
        _expiry.Remove((session.ExpiresAt, session.Id));
    }

    /// <summary>
    /// Encodes a result for retention, or returns null if it is too large or cannot be encoded. Raw bytes are copied, because
    /// the client receives the array.
    /// </summary>
    private EncodedPayload? EncodeForRetention(object? result)
    {
        try
        {
            var encoded = codec.Encode(result);
            if (encoded.Length > _limits.MaxResultBytes)
            {
                return null;
            }

            if (encoded.Format == PayloadFormat.Bytes)
            {
                return encoded with { Bytes = encoded.Bytes.ToArray() };
            }

            return encoded;
        }
        catch (PayloadException)
        {
            // The first response reports the encoding error. Retries learn only that the command was applied.
            return null;
        }
    }
}
