using Raft.Actors.Serialization;

namespace Raft.Actors.Sessions;

/// <summary>One session of a <see cref="SessionTable"/>.</summary>
internal sealed class ClientSession(long id, long timeout)
{
    // A sequence and the marker that its command is not applied yet, or the answer's four fields.
    private const int MinimumAnswerSize = 4;

    /// <summary>By sequence; null while the command is being applied.</summary>
    private readonly Dictionary<long, KeptAnswer?> _answers = [];

    /// <summary>The sequences of the answers, the lowest first.</summary>
    private readonly PriorityQueue<long, long> _sequences = new();

    public long Id => id;

    /// <summary>How long it lives without being used, in milliseconds of the log's time.</summary>
    public long Timeout => timeout;

    /// <summary>The time of the log at which it ends, if it is not used before.</summary>
    public long ExpiresAt { get; set; }

    /// <summary>The client waits for no command below it.</summary>
    public long LowestUnanswered { get; private set; } = 1;

    /// <summary>Commands whose answers are kept, or will be.</summary>
    public int Count => _answers.Count;

    /// <summary>The bytes of the answers that are kept.</summary>
    public long Bytes { get; private set; }

    /// <summary>The client waits for nothing below a sequence.</summary>
    public void Forget(long lowestUnanswered)
    {
        if (lowestUnanswered <= LowestUnanswered)
        {
            return;
        }

        LowestUnanswered = lowestUnanswered;
        while (_sequences.TryPeek(out var sequence, out _) && sequence < lowestUnanswered)
        {
            _answers.Remove(_sequences.Dequeue(), out var answer);
            Bytes -= answer?.Size ?? 0;
        }
    }

    public bool TryGet(long sequence, out KeptAnswer? answer) => _answers.TryGetValue(sequence, out answer);

    /// <summary>A command is about to be applied.</summary>
    public void Begin(long sequence)
    {
        _answers.Add(sequence, null);
        _sequences.Enqueue(sequence, sequence);
    }

    /// <summary>The command was applied; unless the client no longer waits for it, its answer is kept.</summary>
    public void Complete(long sequence, KeptAnswer answer)
    {
        if (_answers.TryGetValue(sequence, out var known) && known is null)
        {
            _answers[sequence] = answer;
            Bytes += answer.Size;
        }
    }

    public void Write(ref WireWriter writer)
    {
        writer.Index(Id);
        writer.Index(Timeout);
        writer.Index(ExpiresAt);
        writer.Index(LowestUnanswered);
        writer.Index(_answers.Count);
        foreach (var (sequence, answer) in _answers.OrderBy(static kept => kept.Key))
        {
            writer.Index(sequence);
            var applied = answer
                ?? throw new InvalidOperationException($"command {sequence} of session {Id} is not applied yet");
            applied.Write(ref writer);
        }
    }

    public void WriteCanonical(ref WireWriter writer)
    {
        writer.Index(Id);
        writer.Index(ExpiresAt);
        writer.Index(LowestUnanswered);
        writer.Index(_answers.Count);
        foreach (var (sequence, answer) in _answers.OrderBy(static kept => kept.Key))
        {
            writer.Index(sequence);
            writer.Index(answer!.Index);
        }
    }

    public static ClientSession Read(ref WireReader reader)
    {
        var session = new ClientSession(reader.Index(), reader.Index())
        {
            ExpiresAt = reader.Index(),
            LowestUnanswered = reader.Index(),
        };
        for (var count = reader.Count(MinimumAnswerSize); count > 0; count--)
        {
            var sequence = reader.Index();
            var answer = KeptAnswer.Read(ref reader);
            if (sequence < session.LowestUnanswered || !session._answers.TryAdd(sequence, answer))
            {
                throw new MalformedMessageException($"session {session.Id} has an answer to command {sequence} that cannot be");
            }

            session._sequences.Enqueue(sequence, sequence);
            session.Bytes += answer.Size;
        }

        return session;
    }
}
