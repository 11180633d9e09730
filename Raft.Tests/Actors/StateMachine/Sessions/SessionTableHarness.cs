using Raft.Actors.Protocol.Payloads;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Protocol.Stored;
using Raft.Actors.StateMachine.Sessions;

namespace Raft.Tests.Actors.StateMachine.Sessions;

/// <summary>
/// Drives a session table with log entries, as the state machine actor does. The fake state machine's result is the number of
/// commands applied so far.
/// </summary>
internal sealed class SessionTableHarness
{
    public static readonly PayloadCodec Codec = new([]);

    private readonly List<LogEntry> _pending = [];
    private readonly Dictionary<long, IRaftReply> _responses = [];
    private int _applied;
    private long _index;

    public SessionTable Table { get; private set; } = new(Codec);

    public SessionLimits Limits { get; set; } = new(
        Timeout: 1000, MaxSessions: 3, MaxResults: 4, MaxResultBytes: 100, MaxRetainedBytes: 250);

    public long Term { get; set; } = 1;

    public long Now { get; set; } = 1_000_000;

    /// <summary>The applied commands, in order.</summary>
    public List<(long Session, long Sequence)> Applied { get; } = [];

    /// <summary>The responses as strings, ordered by log index.</summary>
    public ImmutableArray<string> Responses =>
        [.. _responses.OrderBy(static pair => pair.Key).Select(static pair => $"{pair.Key}: {Text(pair.Value)}")];

    public long Register() => ((SessionRegistered)CommitAndFlush(EntryKind.RegisterSession, null)).SessionId;

    public IRaftReply TryRegister() => CommitAndFlush(EntryKind.RegisterSession, null);

    public IRaftReply Send(long session, long sequence, long lowest = 1, int resultBytes = 8) =>
        CommitAndFlush(EntryKind.Command, new CommandSession(session, sequence, lowest), resultBytes);

    public IRaftReply SendOrdered(long session, long sequence, long previous) =>
        CommitAndFlush(EntryKind.Command, new CommandSession(session, sequence, 1) { PreviousSequence = previous });

    public IRaftReply KeepAlive(long session, long lowest = 1) =>
        CommitAndFlush(EntryKind.KeepSessionAlive, new CommandSession(session, lowest, lowest));

    public IRaftReply Close(long session) => CommitAndFlush(EntryKind.CloseSession, new CommandSession(session, 1, 1));

    public void Noop() => CommitAndFlush(EntryKind.Noop, null);

    /// <summary>
    /// Commits an entry and returns its index. The entry's response is available after the next <see cref="Flush"/> at the
    /// latest. An erasure spares the result of the preceding entry.
    /// </summary>
    public long Commit(EntryKind kind, CommandSession? session, int resultBytes = 8)
    {
        var data = kind == EntryKind.RegisterSession
            ? Limits.Encode()
            : new EncodedPayload(PayloadFormat.Bytes, new byte[resultBytes]);
        if (kind == EntryKind.EraseResults)
        {
            data = SessionFormat.Encode(new EraseResults(_index - 1));
        }

        var entry = new LogEntry(++_index, Term, kind, data, default, Now) { Session = session };
        while (!TryProcess(entry))
        {
            if (_pending.Count == 0)
            {
                throw new InvalidOperationException($"{entry} is blocked, but no command is pending");
            }

            Flush();
        }

        return entry.Index;
    }

    /// <summary>Ends the batch by applying the pending commands.</summary>
    public void Flush()
    {
        foreach (var entry in _pending)
        {
            var result = new byte[entry.Data.Length];
            result[0] = (byte)++_applied;
            Applied.Add((entry.Session!.SessionId, entry.Session.Sequence));
            Table.Complete(entry, result);
            _responses[entry.Index] = new Applied(entry.Index, entry.Term, result);
        }

        _pending.Clear();
    }

    public byte[] Serialize()
    {
        var writer = new WireWriter(100);
        Table.Write(ref writer);
        return writer.ToArray();
    }

    /// <summary>Serializes and reloads the table, as a restart from a snapshot does.</summary>
    public void Restore()
    {
        Flush();
        var bytes = Serialize();
        var reader = new WireReader(bytes);
        Table = SessionTable.Read(ref reader, Codec);
        reader.End();
    }

    public static string Text(IRaftReply response) => response switch
    {
        Applied
        {
            Result: EncodedPayload retained,
        } applied => $"Applied {applied.Index}/{applied.Term} #{retained.Bytes.Span[0]} of {retained.Length} B",
        Applied { Result: byte[] fresh } applied => $"Applied {applied.Index}/{applied.Term} #{fresh[0]} of {fresh.Length} B",
        _ => response.ToString()!,
    };

    private IRaftReply CommitAndFlush(EntryKind kind, CommandSession? session, int resultBytes = 8)
    {
        var index = Commit(kind, session, resultBytes);
        Flush();
        return _responses[index];
    }

    private bool TryProcess(LogEntry entry)
    {
        Table.Advance(entry);
        var verdict = entry.Session is null && entry.Kind is not (EntryKind.RegisterSession or EntryKind.EraseResults)
            ? SessionVerdict.Reply(new Applied(entry.Index, entry.Term, null))
            : Table.Decide(entry);
        switch (verdict.Kind)
        {
            case SessionVerdictKind.Apply:
                _pending.Add(entry);
                return true;
            case SessionVerdictKind.Respond:
                _responses[entry.Index] = verdict.Response!;
                return true;
            default:
                return false;
        }
    }
}
