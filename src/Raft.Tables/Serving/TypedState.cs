using Raft.Actors.StateMachine.Replica;
using Raft.Tables.Inspection;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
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

/// <summary>The state that the components of a replica's typed layer share.</summary>
internal sealed class TypedState(
    ReplicaContext replica, AppliedState state, TypedStateMachine machine, OutboxTarget outbox, RowMemory memory)
{
    private string? _build;

    public TypedStateMachine Machine { get; } = machine;

    public AppliedRows Rows => Machine.Rows;

    public OutboxTarget Outbox => outbox;

    public SharedMemory OutboxMemory => memory.Outbox;

    public EffectUsage Effects { get; } = new(replica, machine.Rows, memory.Outbox);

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

    /// <summary>Why this release's types conflict with stored ones; null if they do not.</summary>
    public string? SchemaConflict { get; set; }

    /// <summary>Looks for this build among those that have served. A later restore does not undo the result.</summary>
    public void UpdateHasServed()
    {
        if (!HasServed)
        {
            var (build, _) = Machine.ServingRelease ??= (Machine.IdentifyBuild(Level.Build), outbox);
            HasServed = Rows.Stamp?.ServedBuilds.Contains(build) == true;

            // A new state has no WriterStamp that could list this build. Its admission counts instead, because a restore may be
            // about to fill the group.
            HasServed |= IsAdmitted && Rows.Stamp is null;
        }
    }

    /// <summary>Counts the applied rows and timers toward the quota, and measures the data check.</summary>
    public void MeasureRows() => Quota.SetUsed(Rows.QuotaBytes, Rows.Check?.Bytes ?? 0);

    // Another version of .NET may compute other index values, for example with newer Unicode data.
    private string DescribeBuild() => $"{ServerBuilds.Describe(state.Machine, string.Empty).Build} {Environment.Version.Major}";
}
