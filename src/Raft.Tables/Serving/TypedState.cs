using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Inspection;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Tables;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>The messages that the typed layer sends to its actor, and the keys of their timers.</summary>
internal enum TypedTick
{
    Maintenance,
    CheckHandlers,
    CheckData,
    RetryCheck,
    RefreshFitness,
    WatchQueries,
    SweepKeys,
}

/// <summary>What the components of a replica's typed layer share.</summary>
internal sealed class TypedState(
    ReplicaContext replica, AppliedState state, OutboxTarget outbox, RowMemory memory, ReleaseApproval? approval)
{
    private string? _build;
    private ulong? _stampedBuild;

    public ITypedSlots Slots { get; } = (ITypedSlots)state.Machine;

    public OutboxTarget Outbox => outbox;

    public SharedMemory OutboxMemory => memory.Outbox;

    /// <summary>What the partition map allows this server's release; null outside of a partition.</summary>
    public ReleaseApproval? Approval => approval;

    public EffectUsage Effects { get; } = new(replica, memory.Outbox);

    public RequestLog Requests { get; } = new(replica);

    public RowQuota Quota { get; } = new(replica.Settings.Transactions.Quota, memory);

    public SchemaLevel Level => new(state.Version, _build ??= replica.FixedBuild ?? DescribeBuild())
    {
        IsAdmitted = IsAdmitted,
        HasServed = HasServed,
        HasConflict = SchemaConflict is not null,
    };

    /// <inheritdoc cref="SchemaLevel.IsAdmitted"/>
    public bool IsAdmitted { get; set; }

    /// <inheritdoc cref="SchemaLevel.HasServed"/>
    public bool HasServed { get; private set; }

    /// <summary>Why this release's types conflict with stored ones, in any slot or partition; null if they do not.</summary>
    public string? SchemaConflict { get; set; }

    /// <summary>Looks for this build among those that have served. A later restore does not undo the result.</summary>
    public void UpdateHasServed()
    {
        if (!HasServed)
        {
            var build = _stampedBuild ??= Slots.Prototype!.IdentifyBuild(Level.Build);
            HasServed = Slots.Machines.Any(machine => machine.Rows.Stamp?.ServedBuilds.Contains(build) == true);

            // A partition without rows has no WriterStamp that could list this build. Its admission counts instead, because a
            // restore may be about to fill the partition.
            HasServed |= IsAdmitted && Slots.Machines.All(static machine => machine.Rows.Stamp is null);
        }
    }

    /// <summary>Counts the applied rows and timers toward the quota, and measures the data checks.</summary>
    public void MeasureRows()
    {
        var rowBytes = 0L;
        var checkBytes = 0L;
        foreach (var machine in Slots.Machines)
        {
            rowBytes += machine.Rows.QuotaBytes;
            checkBytes += machine.Rows.Check?.Bytes ?? 0;
        }

        Quota.SetUsed(rowBytes, checkBytes);
    }

    // Another version of .NET may compute other index values, for example with newer Unicode data.
    private string DescribeBuild() => $"{ServerBuilds.Describe(state.Machine, string.Empty).Build} {Environment.Version.Major}";
}
