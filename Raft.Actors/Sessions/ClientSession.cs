using Raft.Actors.Serialization;

namespace Raft.Actors.Sessions;

/// <summary>The state of one client session in a <see cref="SessionTable"/>.</summary>
internal sealed class ClientSession(long id, long timeout)
{
    // One byte each for the sequence number and the result's index, term and payload flag.
    private const int MinimumAnswerSize = 4;

    /// <summary>The retained results by sequence number. A value is null while its command is being applied.</summary>
    private readonly Dictionary<long, KeptAnswer?> _answers = [];

    /// <summary>The sequence numbers of the retained results, lowest first.</summary>
    private readonly PriorityQueue<long, long> _sequences = new();

    public long Id => id;

    /// <summary>The idle timeout in milliseconds, measured by log timestamps.</summary>
    public long Timeout => timeout;

    /// <summary>The log timestamp at which the session expires unless it is used.</summary>
    public long ExpiresAt { get; set; }

    /// <summary>The lowest sequence number whose result the client may still request.</summary>
    public long LowestUnanswered { get; private set; } = 1;

    /// <summary>The number of commands whose results are retained or pending.</summary>
    public int Count => _answers.Count;

    /// <summary>The total size of the retained results in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Discards the results below the client's lowest pending sequence number.</summary>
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

    /// <summary>Records that a command is about to be applied.</summary>
    public void Begin(long sequence)
    {
        _answers.Add(sequence, null);
        _sequences.Enqueue(sequence, sequence);
    }

    /// <summary>Retains an applied command's result, unless the client has already released its sequence number.</summary>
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
                ?? throw new InvalidOperationException($"command {sequence} of session {Id} has not been applied yet");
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
                throw new MalformedMessageException($"session {session.Id} has a duplicate or already released result for command {sequence}");
            }

            session._sequences.Enqueue(sequence, sequence);
            session.Bytes += answer.Size;
        }

        return session;
    }
}
