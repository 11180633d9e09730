using Raft.Actors.Protocol.Primitives;

namespace Raft.Actors.StateMachine.Sessions;

/// <summary>The state of one client session in a <see cref="SessionTable"/>.</summary>
internal sealed class ClientSession(long id, long timeout)
{
    // One byte each for the sequence number and the result's index, term and payload flag.
    private const int MinimumResultSize = 4;

    /// <summary>The retained results by sequence number. A value is null while its command is being applied.</summary>
    private readonly Dictionary<long, RetainedResult?> _results = [];

    private long _highestBegun;

    public long Id => id;

    /// <summary>The idle timeout in milliseconds, measured by log timestamps.</summary>
    public long Timeout => timeout;

    /// <summary>The log timestamp at which the session expires unless it is used.</summary>
    public long ExpiresAt { get; set; }

    /// <summary>The lowest sequence number whose result the client may still request.</summary>
    public long LowestPendingSequence { get; private set; } = 1;

    /// <summary>
    /// The highest sequence number that was applied or released. It follows from the other fields, so it is not stored.
    /// </summary>
    public long HighestSequence => Math.Max(_highestBegun, LowestPendingSequence - 1);

    /// <summary>The number of commands whose results are retained or pending.</summary>
    public int Count => _results.Count;

    /// <summary>The sequence numbers of those commands, in no particular order.</summary>
    public IEnumerable<long> Sequences => _results.Keys;

    /// <summary>The total size of the retained results in bytes.</summary>
    public long Bytes { get; private set; }

    /// <summary>Returns whether the session retains the content of a result from an entry up to an index.</summary>
    public bool RetainsResultUpTo(long index) => _results.Values.Any(result => result is { Size: > 0 } && result.Index <= index);

    /// <summary>Drops that content, but remembers that the commands were applied.</summary>
    public void EraseResultsUpTo(long index)
    {
        foreach (var (sequence, result) in _results.ToArray())
        {
            if (result is { Size: > 0 } && result.Index <= index)
            {
                _results[sequence] = result.Erase();
                Bytes -= result.Size;
            }
        }
    }

    /// <summary>Discards the results below the client's lowest pending sequence number.</summary>
    public void DiscardResultsBelow(long lowestPendingSequence)
    {
        // A client's sequence numbers are consecutive as a rule, but it may skip any number of them.
        if (lowestPendingSequence - LowestPendingSequence > _results.Count)
        {
            foreach (var sequence in _results.Keys)
            {
                if (sequence < lowestPendingSequence)
                {
                    Discard(sequence);
                }
            }

            LowestPendingSequence = lowestPendingSequence;
        }

        while (LowestPendingSequence < lowestPendingSequence)
        {
            Discard(LowestPendingSequence);
            LowestPendingSequence++;
        }
    }

    public bool TryGet(long sequence, out RetainedResult? result) => _results.TryGetValue(sequence, out result);

    /// <summary>Records that the command with this sequence number is about to be applied.</summary>
    public void Begin(long sequence)
    {
        _results.Add(sequence, null);
        _highestBegun = Math.Max(_highestBegun, sequence);
    }

    /// <summary>
    /// Retains an applied command's result, unless the client has already acknowledged that sequence number.
    /// </summary>
    public void Complete(long sequence, RetainedResult result)
    {
        if (_results.TryGetValue(sequence, out var existing) && existing is null)
        {
            _results[sequence] = result;
            Bytes += result.Size;
        }
    }

    public void Write(ref WireWriter writer)
    {
        writer.Index(Id);
        writer.Index(Timeout);
        writer.Index(ExpiresAt);
        writer.Index(LowestPendingSequence);
        writer.Index(_results.Count);
        foreach (var (sequence, result) in _results.OrderBy(static pair => pair.Key))
        {
            writer.Index(sequence);
            var applied = result
                ?? throw new InvalidOperationException($"command {sequence} of session {Id} has not been applied yet");
            applied.Write(ref writer);
        }
    }

    public void WriteCanonical(ref WireWriter writer)
    {
        writer.Index(Id);
        writer.Index(ExpiresAt);
        writer.Index(LowestPendingSequence);
        writer.Index(_results.Count);
        foreach (var (sequence, result) in _results.OrderBy(static pair => pair.Key))
        {
            writer.Index(sequence);
            writer.Index(result!.Index);
        }
    }

    public static ClientSession Read(ref WireReader reader)
    {
        var session = new ClientSession(reader.Index(), reader.Index())
        {
            ExpiresAt = reader.Index(),
            LowestPendingSequence = reader.Index(),
        };
        for (var count = reader.Count(MinimumResultSize); count > 0; count--)
        {
            var sequence = reader.Index();
            var result = RetainedResult.Read(ref reader);
            if (sequence < session.LowestPendingSequence || !session._results.TryAdd(sequence, result))
            {
                throw new MalformedMessageException(
                    $"session {session.Id} has a duplicate or already released result for command {sequence}");
            }

            session._highestBegun = Math.Max(session._highestBegun, sequence);
            session.Bytes += result.Size;
        }

        return session;
    }

    private void Discard(long sequence)
    {
        _results.Remove(sequence, out var result);
        Bytes -= result?.Size ?? 0;
    }
}
