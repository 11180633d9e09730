namespace Raft.Actors.Client;

/// <summary>A client's own session: which numbers it has given away, and which of them it still waits for.</summary>
/// <remarks>
/// The session keeps an answer until the client waits for nothing up to it, and it keeps only so many
/// (<c>raft.sessions.max-answers</c>). So the client has no number under way that is so far above the lowest one. The answer
/// that begins a session says how many it keeps. That may change while the session lives, and all sessions share one bound for
/// bytes. A client that is refused all the same takes half, and then one more for each round that went well, as TCP does.
/// </remarks>
internal sealed class ClientSessionState
{
    private readonly HashSet<long> _inFlight = [];
    private long _sequence;
    private int _most;
    private int _window;
    private int _answered;

    // Refusals of older commands say nothing new.
    private long _halvedAt;

    /// <summary>The session; 0 while there is none.</summary>
    public long Id { get; private set; }

    /// <summary>The lowest number whose answer is waited for, or the next one.</summary>
    public long LowestUnanswered { get; private set; } = 1;

    /// <summary>Whether another command may have a number now.</summary>
    public bool HasRoom => Id > 0 && _sequence + 1 - LowestUnanswered < _window;

    /// <summary>A session has begun.</summary>
    /// <param name="id">The session.</param>
    /// <param name="maxAnswers">How many answers it keeps.</param>
    public void Begin(long id, int maxAnswers)
    {
        Id = id;
        (_sequence, LowestUnanswered) = (0, 1);
        _inFlight.Clear();
        _most = _window = Math.Max(1, maxAnswers);
        (_answered, _halvedAt) = (0, 0);
    }

    public void End() => Begin(0, 0);

    /// <summary>Gives a command the next number.</summary>
    public CommandSession Next()
    {
        _inFlight.Add(++_sequence);
        return new CommandSession(Id, _sequence, LowestUnanswered);
    }

    /// <summary>A command as it is sent now: with what is waited for now.</summary>
    public CommandSession Stamp(CommandSession command) =>
        command with { LowestUnanswered = Math.Min(LowestUnanswered, command.Sequence) };

    /// <summary>A command has its answer, or its client no longer waits for it: it will never be sent again.</summary>
    public void Finish(CommandSession command)
    {
        if (command.SessionId != Id || !_inFlight.Remove(command.Sequence))
        {
            return;
        }

        while (LowestUnanswered <= _sequence && !_inFlight.Contains(LowestUnanswered))
        {
            LowestUnanswered++;
        }

        if (_window < _most && ++_answered >= _window)
        {
            _answered = 0;
            _window++;
        }
    }

    /// <summary>The session had no room for a command.</summary>
    public void OnRefused(CommandSession command)
    {
        if (command.SessionId == Id && command.Sequence > _halvedAt)
        {
            _halvedAt = _sequence;
            _window = Math.Max(1, _window / 2);
            _answered = 0;
        }
    }
}
