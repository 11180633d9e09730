using Raft.Actors.Protocol.Payloads;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Timers;

namespace Raft.Tables.Transactions;

/// <summary>All that a transaction depends on, besides its handler.</summary>
/// <param name="Id">The ID that the transaction gets.</param>
/// <param name="Command">The application's command, or the bytes of one of the library's.</param>
/// <param name="Rows">The applied rows, with the writes of the earlier transactions that are not applied yet.</param>
/// <param name="Timestamp">See <see cref="CommandContext.Timestamp"/>; in milliseconds since the Unix epoch.</param>
/// <param name="LogTime">See <see cref="CommandContext.LogTime"/>; in milliseconds.</param>
/// <param name="Level">How rows are stored.</param>
/// <param name="Codec">Decodes the command, and encodes the result.</param>
/// <param name="MaxBytes">The size limit of the writes and the result.</param>
internal sealed record TransactionInput(
    TransactionId Id, EncodedPayload Command, IRowReader Rows, long Timestamp, long LogTime, SchemaLevel Level,
    PayloadCodec Codec, int MaxBytes)
{
    /// <summary>A copy of the command that nothing else refers to; null if it must be decoded.</summary>
    public object? Decoded { get; init; }

    /// <inheritdoc cref="Apply.IdempotencyKey"/>
    public string? IdempotencyKey { get; init; }

    /// <summary>How long an idempotency key is kept at least.</summary>
    public TimeSpan IdempotencyRetention { get; init; }

    /// <summary>Times the steps of a backfill; null if only their size limits them.</summary>
    public ITimeProvider? Clock { get; init; }

    /// <summary>The memory of the group's rows, and its limit; null if there is none.</summary>
    public QuotaLevel? Quota { get; init; }

    /// <summary>The timestamp of the log, which never goes back, and therefore starts epochs.</summary>
    public long LogTimestamp { get; init; } = Timestamp;

    /// <summary>The wall time that a majority's clocks have reached; null if that is not known.</summary>
    public long? ReachedTime { get; init; } = Timestamp;

    /// <summary>The group's name and its handlers; null if no message is ever delivered.</summary>
    public OutboxTarget? Outbox { get; init; }

    /// <summary>The types of message that have reached the outbox's limit.</summary>
    public ImmutableDictionary<string, OutboxFull>? FullTypes { get; init; }

    /// <summary>The size up to which this command may send such messages nevertheless.</summary>
    public long MaxOutboxBytes { get; init; }

    /// <summary>The number of failures after which a timer is parked.</summary>
    public int MaxTimerAttempts { get; init; } = int.MaxValue;

    /// <summary>The request's W3C <c>traceparent</c>; null if it is not traced.</summary>
    public string? TraceParent { get; init; }

    /// <summary>Why this release cannot use some rows of the replica; null if it can use all.</summary>
    public string? SchemaConflict { get; init; }

    public TimerInput ForTimers => new(Rows, Timestamp, LogTime, LogTimestamp, ReachedTime, MaxTimerAttempts);
}
