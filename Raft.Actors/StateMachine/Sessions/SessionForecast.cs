namespace Raft.Actors.StateMachine.Sessions;

/// <summary>
/// Predicts whether the <see cref="SessionTable"/> will admit a command, after the transactions that are not applied yet. Safety
/// does not depend on it, because the table decides again. But one transaction that it rejects voids all those behind it.
/// </summary>
internal sealed class SessionForecast
{
    private readonly Dictionary<long, PendingCommands> _sessions = [];
    private long _resultBytes;

    /// <param name="table">The applied sessions.</param>
    /// <param name="request">The command's session.</param>
    /// <param name="logTime">The log time of the command.</param>
    public bool WillAdmit(SessionTable table, CommandSession request, long logTime)
    {
        var pending = _sessions.GetValueOrDefault(request.SessionId);
        if (table.Find(request.SessionId) is not { } session || (pending is null && session.ExpiresAt <= logTime))
        {
            return false;
        }

        var lowest = Math.Max(Math.Max(session.LowestPendingSequence, pending?.Lowest ?? 0), LowestOf(request));
        var isDuplicate = session.TryGet(request.Sequence, out _) || pending?.Sequences.Contains(request.Sequence) == true;
        if (isDuplicate || request.Sequence < lowest)
        {
            return false;
        }

        var highest = Math.Max(Math.Max(session.HighestSequence, pending?.Highest ?? 0), lowest - 1);
        if (SessionTable.CheckOrder(request, highest) is not null)
        {
            return false;
        }

        var mayBeFull = request.Sequence > lowest && highest - lowest + 1 >= table.Limits.MaxResults;
        if (mayBeFull && CountFrom(lowest, session.Sequences.Concat(pending?.Sequences ?? [])) >= table.Limits.MaxResults)
        {
            return false;
        }

        return table.RetainedBytes + _resultBytes < table.Limits.MaxRetainedBytes;
    }

    public void Add(CommandSession request, int resultBytes)
    {
        if (!_sessions.TryGetValue(request.SessionId, out var pending))
        {
            _sessions[request.SessionId] = pending = new PendingCommands();
        }

        pending.Sequences.Add(request.Sequence);
        pending.Lowest = Math.Max(pending.Lowest, LowestOf(request));
        pending.Highest = Math.Max(pending.Highest, request.Sequence);
        _resultBytes += resultBytes;
    }

    /// <summary>Forgets a command that the table now knows.</summary>
    public void Remove(CommandSession request, int resultBytes)
    {
        _resultBytes -= resultBytes;
        if (_sessions.TryGetValue(request.SessionId, out var pending) && pending.Sequences.Remove(request.Sequence)
            && pending.Sequences.Count == 0)
        {
            _sessions.Remove(request.SessionId);
        }
    }

    private static long LowestOf(CommandSession request) => Math.Min(request.LowestPendingSequence, request.Sequence);

    private static int CountFrom(long lowest, IEnumerable<long> sequences) => sequences.Count(sequence => sequence >= lowest);

    private sealed class PendingCommands
    {
        public HashSet<long> Sequences { get; } = [];

        public long Lowest { get; set; }

        public long Highest { get; set; }
    }
}
