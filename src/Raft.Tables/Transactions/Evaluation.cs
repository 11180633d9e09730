using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Timers;

namespace Raft.Tables.Transactions;

/// <summary>The outcome of a <see cref="CommandRun"/>: succeeded, failed or refused.</summary>
internal abstract record Evaluation
{
    public static readonly EncodedPayload NoResult = new(PayloadFormat.Null, ReadOnlyMemory<byte>.Empty);
}

/// <summary>The group's condition prevents the command. Nothing is logged, so a retry runs it again.</summary>
internal sealed record RefusedEvaluation(RaftFailure Refusal) : Evaluation;

/// <summary>
/// An outcome that is appended to the log as a transaction. That is necessary even if the handler wrote nothing: it may have read
/// the writes of a pending transaction, so its result is valid only if that transaction is applied first.
/// </summary>
/// <param name="Name">The command's type.</param>
/// <param name="Writes">The rows and tombstones, in the order of their keys.</param>
internal abstract record LoggedEvaluation(string Name, StoredRow[] Writes) : Evaluation
{
    /// <summary>The change of the rows' memory, in bytes.</summary>
    public long Growth { get; init; }

    /// <inheritdoc cref="TransactionRecord.Timestamp"/>
    public long Timestamp { get; init; }

    public abstract TransactionRecord ToRecord(TransactionId id, TransactionId predecessor);

    protected RowWrite[] ToWrites() => Array.ConvertAll(Writes, static row => row.ToWrite());
}

/// <summary>The handler has returned a result for the client.</summary>
internal sealed record SucceededEvaluation(string Name, StoredRow[] Writes, EncodedPayload Result)
    : LoggedEvaluation(Name, Writes)
{
    /// <inheritdoc cref="TransactionRecord.IsBackfill"/>
    public bool IsBackfill { get; init; }

    public override TransactionRecord ToRecord(TransactionId id, TransactionId predecessor) =>
        new(id, predecessor, Name, ToWrites(), Result) { IsBackfill = IsBackfill, Timestamp = Timestamp };
}

/// <summary>The handler's work was discarded.</summary>
internal sealed record FailedEvaluation(string Name, Exception Exception) : LoggedEvaluation(Name, [])
{
    /// <summary>The response in place of the result; null for a timer, which has no client.</summary>
    public CommandFailed? Failure { get; init; }

    /// <summary>The timer whose command has failed, as it is now; null for any other command.</summary>
    public PendingTimer? Timer { get; init; }

    public override TransactionRecord ToRecord(TransactionId id, TransactionId predecessor) =>
        new(id, predecessor, Name, ToWrites(), NoResult) { Failure = Failure, Timestamp = Timestamp };
}
