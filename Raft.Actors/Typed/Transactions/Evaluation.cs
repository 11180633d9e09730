using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Timers;

namespace Raft.Actors.Typed.Transactions;

/// <summary>The outcome of a <see cref="CommandRun"/>.</summary>
/// <param name="Name">The command's type.</param>
/// <param name="Writes">The rows and tombstones, in the order of their keys.</param>
/// <param name="Result">The result for the client.</param>
internal sealed record Evaluation(string Name, StoredRow[] Writes, EncodedPayload Result)
{
    public static readonly EncodedPayload NoResult = new(PayloadFormat.Null, ReadOnlyMemory<byte>.Empty);

    /// <summary>Why the handler's work was discarded; null if it succeeded.</summary>
    public Exception? Exception { get; init; }

    /// <summary>The failure to log, and to return in place of the result.</summary>
    public CommandFailed? Failure { get; init; }

    /// <summary>The failure to return without a log entry.</summary>
    public RaftFailure? Refusal { get; init; }

    /// <summary>The change of the rows' memory, in bytes.</summary>
    public long Growth { get; init; }

    public bool IsBackfill { get; init; }

    /// <inheritdoc cref="TransactionRecord.Timestamp"/>
    public long Timestamp { get; init; }

    /// <summary>The timer whose command has failed, as it is now; null for any other outcome.</summary>
    public PendingTimer? FailedTimer { get; init; }

    public TransactionRecord ToRecord(TransactionId id, TransactionId predecessor) =>
        new(id, predecessor, Name, Array.ConvertAll(Writes, static row => row.ToWrite()), Result)
        {
            Failure = Failure,
            IsBackfill = IsBackfill,
            Timestamp = Timestamp,
        };
}
