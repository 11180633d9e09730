using Akka.Event;

namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>
/// Identifies a <i>round</i>: a period of a leader's term in which the node appends every evaluated transaction, in order. The
/// node never waits for a running handler. When it must stop appending, for example for a leadership transfer, it refuses the
/// remaining proposals and ends the round. Transactions that arrive later carry the old round, so the node can drop them.
/// </summary>
/// <param name="Term">The leader's term.</param>
/// <param name="Number">Distinguishes the rounds of that term.</param>
/// <param name="After">The last log index before the round. Nothing is evaluated until it is applied.</param>
internal sealed record EvaluationRound(long Term, long Number, long After);

/// <summary>An admitted proposal that has no log entry yet.</summary>
/// <param name="Kind">The kind of entry that was proposed.</param>
/// <param name="Data">Its data.</param>
/// <param name="Extensions">Its extensions.</param>
/// <param name="Session">Its client session, if any.</param>
/// <param name="Decoded">See <see cref="PendingReply.Decoded"/>.</param>
/// <param name="Timestamp">The log's timestamp at the admission.</param>
internal sealed record AdmittedProposal(
    EntryKind Kind, EncodedPayload Data, ReadOnlyMemory<byte> Extensions, CommandSession? Session, object? Decoded,
    long Timestamp)
{
    /// <summary>How much of its timeout a command may wait. The rest is left for the commit and the response.</summary>
    public const double UsableShareOfTimeout = 0.75;

    /// <summary>The time of the admission, on the monotonic clock.</summary>
    public required TimeSpan AdmittedAt { get; init; }

    /// <inheritdoc cref="Apply.Timeout"/>
    public TimeSpan? Timeout { get; init; }

    /// <inheritdoc cref="Apply.TraceParent"/>
    public string? TraceParent { get; init; }

    /// <inheritdoc cref="Apply.IsFromEffect"/>
    public bool IsFromEffect { get; init; }

    /// <inheritdoc cref="Apply.IdempotencyKey"/>
    public string? IdempotencyKey { get; init; }
}

/// <summary>The decision on an <see cref="AdmittedProposal"/>. By default, the node appends the proposal as it is.</summary>
/// <param name="Transaction">The data of the <see cref="EntryKind.Transaction"/> entry to append instead.</param>
/// <param name="Refusal">The response to send instead.</param>
internal readonly record struct EvaluatedProposal(EncodedPayload? Transaction = null, RaftFailure? Refusal = null);

/// <summary>From the node: evaluate these proposals, after the earlier ones of the round.</summary>
internal sealed record EvaluateProposals(EvaluationRound Round, ImmutableArray<AdmittedProposal> Proposals)
    : IDeadLetterSuppression;

/// <summary>To the node: the outcomes of the round's next proposals.</summary>
/// <param name="Round">The round.</param>
/// <param name="Proposals">The outcomes, in order.</param>
/// <param name="MustDrain">Whether the evaluator now waits for <see cref="DrainUpTo"/>.</param>
internal sealed record ProposalsEvaluated(EvaluationRound Round, ImmutableArray<EvaluatedProposal> Proposals, bool MustDrain)
    : IDeadLetterSuppression;

/// <summary>From the node: all that the evaluator has emitted is in the log up to this index.</summary>
internal sealed record DrainUpTo(EvaluationRound Round, long Index) : IDeadLetterSuppression;

/// <summary>From the node: the remaining proposals of the round were refused.</summary>
internal sealed record RoundEnded : IDeadLetterSuppression;

/// <summary>To the layer: a committed transaction is not applied, and its client gets this response.</summary>
internal sealed record TransactionRejected(TransactionLink Transaction, IRaftReply Response);
