using Raft.Actors.StateMachine.Replica;
using Raft.Actors.Typed.Inspection;
using Raft.Actors.Typed.Outbox;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Schemas;
using Raft.Actors.Typed.Tables;
using Raft.Actors.Typed.Transactions;

namespace Raft.Actors.Typed.Serving;

/// <summary>The messages that the typed layer sends to its actor, and the keys of their timers.</summary>
internal enum TypedTick
{
    Maintenance,
    CheckHandlers,
    CheckData,
    RefreshFitness,
    WatchQueries,
    SweepKeys,
}

/// <summary>What the components of a replica's typed layer share.</summary>
internal sealed class TypedState(
    ReplicaContext replica, AppliedState state, OutboxTarget outbox, RowMemory memory, ReleaseApproval? approval)
{
    private string? _build;

    public ITypedSlots Slots { get; } = (ITypedSlots)state.Machine;

    public OutboxTarget Outbox => outbox;

    public SharedMemory OutboxMemory => memory.Outbox;

    /// <summary>What the partition map allows this server's release; null outside of a partition.</summary>
    public ReleaseApproval? Approval => approval;

    public EffectUsage Effects { get; } = new(replica, memory.Outbox);

    public RequestLog Requests { get; } = new(replica);

    public RowQuota Quota { get; } = new(replica.Settings.Transactions.Quota, memory);

    public SchemaLevel Level => new(state.Version, _build ??= replica.FixedBuild ?? DescribeBuild()) { IsAdmitted = IsAdmitted };

    /// <inheritdoc cref="SchemaLevel.IsAdmitted"/>
    public bool IsAdmitted { get; set; }

    /// <summary>Counts the applied rows, timers and local indexes toward the quota.</summary>
    public void MeasureRows() =>
        Quota.SetUsed(Slots.Machines.Sum(static one => one.Rows.QuotaBytes + (one.Rows.Check?.Bytes ?? 0)));

    // Another version of .NET may compute other index values, for example with newer Unicode data.
    private string DescribeBuild() => $"{ServerBuilds.Describe(state.Machine, string.Empty).Build} {Environment.Version.Major}";
}
