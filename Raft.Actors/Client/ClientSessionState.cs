namespace Raft.Actors.Client;

/// <summary>The client side of a session: assigns sequence numbers and tracks the pending ones (dissertation 6.3).</summary>
/// <remarks>
/// The group retains a result until the client has no pending command at or below its sequence number, and it retains at most
/// <c>raft.sessions.max-results</c> per session. The client therefore keeps its sequence numbers within a window of that
/// size, which it learns at registration. The group may still reject a command, because the limit can change and all sessions
/// share a byte limit. The client then halves the window, and grows it by one after each successful round, like TCP's
/// congestion control.
/// </remarks>
internal sealed class ClientSessionState
{
    private const int MaxIdleResults = 256;

    private readonly HashSet<long> _inFlight = [];
    private long _sequence;
    private int _maxWindow;
    private int _window;
    private int _completedInRound;

    // The last sequence number assigned when the window was halved. Rejections of commands up to it do not halve it again.
    private long _halvedAt;

    // The highest LowestPendingSequence that was sent in a new command or a keep-alive.
    private long _reportedSequence;

    /// <summary>The session id; 0 while there is no session.</summary>
    public long Id { get; private set; }

    /// <summary>The lowest pending sequence number, or the next one to assign if none is pending.</summary>
    public long LowestPendingSequence { get; private set; } = 1;

    /// <summary>Whether a session exists and its window of sequence numbers has room for another command.</summary>
    public bool HasCapacity => Id > 0 && _sequence + 1 - LowestPendingSequence < _window;

    /// <summary>
    /// Whether the client is idle while the group retains many of its results. They count towards the byte limit of all
    /// sessions, so they should not wait for the next periodic keep-alive.
    /// </summary>
    public bool HasResultsToRelease => _inFlight.Count == 0 && LowestPendingSequence - _reportedSequence > MaxIdleResults;

    /// <summary>Starts using a newly registered session.</summary>
    /// <param name="id">The session id.</param>
    /// <param name="maxResults">The number of results that the session retains.</param>
    public void Begin(long id, int maxResults)
    {
        Id = id;
        _sequence = 0;
        LowestPendingSequence = 1;
        _reportedSequence = 1;
        _inFlight.Clear();
        _maxWindow = _window = Math.Max(1, maxResults);
        _completedInRound = 0;
        _halvedAt = 0;
    }

    public void End() => Begin(0, 0);

    /// <summary>Assigns the next sequence number to a command.</summary>
    public CommandSession Next()
    {
        _inFlight.Add(++_sequence);
        _reportedSequence = LowestPendingSequence;
        return new CommandSession(Id, _sequence, LowestPendingSequence);
    }

    /// <summary>Creates a keep-alive, which also releases the results of completed commands.</summary>
    public KeepSessionAlive CreateKeepAlive()
    {
        _reportedSequence = LowestPendingSequence;
        return new KeepSessionAlive(Id, LowestPendingSequence);
    }

    /// <summary>Updates a command's lowest pending sequence number before it is resent.</summary>
    public CommandSession Stamp(CommandSession command) =>
        command with { LowestPendingSequence = Math.Min(LowestPendingSequence, command.Sequence) };

    /// <summary>
    /// Releases the sequence number of a command that has completed or was abandoned. It will never be sent again.
    /// </summary>
    public void Finish(CommandSession command)
    {
        if (command.SessionId != Id || !_inFlight.Remove(command.Sequence))
        {
            return;
        }

        while (LowestPendingSequence <= _sequence && !_inFlight.Contains(LowestPendingSequence))
        {
            LowestPendingSequence++;
        }

        if (_window < _maxWindow && ++_completedInRound >= _window)
        {
            _completedInRound = 0;
            _window++;
        }
    }

    /// <summary>Halves the window after the group rejected a command because the session was full.</summary>
    public void OnRefused(CommandSession command)
    {
        if (command.SessionId == Id && command.Sequence > _halvedAt)
        {
            _halvedAt = _sequence;
            _window = Math.Max(1, _window / 2);
            _completedInRound = 0;
        }
    }
}
