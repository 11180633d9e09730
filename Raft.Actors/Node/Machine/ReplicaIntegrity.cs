using Raft.Actors.Integrity;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;

namespace Raft.Actors.Node.Machine;

/// <summary>Records how far this replica's state is trusted, and its part in consistency checks (docs/integrity.md).</summary>
internal sealed class ReplicaIntegrity(NodeState state, Outbox outbox, IntegrityHistory history)
{
    private static readonly TimeSpan RepairWindow = TimeSpan.FromHours(1);

    // Drawn when a leader first asks for a report.
    private ulong? _incarnation;
    private ulong _revisions;
    private ReplicaReport? _report;
    private bool _isChecked;

    public IntegrityHistory History { get; private set; } = history;

    /// <summary>The reason why the state machine has stopped; null while it applies the log.</summary>
    public StateIsolated? Isolation { get; private set; }

    /// <summary>Damage that a read has found; null if there is none. The replica serves until another one leads.</summary>
    public string? Damage { get; private set; }

    /// <summary>Damage in a snapshot or a journal segment, which the server repairs from its own state; null if none.</summary>
    public string? StorageDamage { get; private set; }

    /// <summary>Whether the state has a canonical snapshot; null until that is known.</summary>
    public bool? IsHashable { get; set; }

    /// <summary>This replica's part in the latest check that it has started; null if there is none.</summary>
    public OwnCheck? Check { get; private set; }

    public ConsistencyCheck? LastCheck { get; private set; }

    /// <summary>When the result of <see cref="LastCheck"/> was applied.</summary>
    public TimeSpan? LastCheckAt { get; private set; }

    public bool IsIsolated => Isolation is not null || History.Suspension is not null;

    /// <summary>Whether nothing speaks against this replica as the leader.</summary>
    public bool IsTrusted => !IsIsolated && Damage is null;

    /// <summary>A suspended replica needs a state only to compact its log, without which it would stop counting as a voter.</summary>
    public bool DefersRepair => History.Suspension is not null && state.Log.Bytes < state.Settings.Snapshots.LogBound / 2;

    /// <summary>Why the replica serves no client; null if it is not isolated.</summary>
    public string? WhyIsolated =>
        History.Suspension is { } suspension
            ? $"it stays out of service after {History.RecentRepairs.Length} repairs within an hour: {suspension}. "
                + "Fix the cause, then restart the server (docs/repair.md, Replicas that differ)"
        : Isolation is { } isolation ? $"it waits for the leader's state, because {isolation.Reason}"
        : null;

    public IntegrityStatus Status => new()
    {
        LastCheck = LastCheck,
        NotChecked = !state.Settings.Integrity.AreChecksOn ? IntegrityStatus.Unchecked.NotChecked
            : IsHashable is false ? "the state machine has no canonical snapshot (docs/state-machines.md)"
            : null,
        Problem = WhyIsolated
            ?? (Damage is { } damage ? $"its state is damaged, and no other server has taken over: {damage}" : null)
            ?? StorageDamage
            ?? (LastCheck is { Outcome: CheckOutcome.Outvoted or CheckOutcome.NoMajority } failed ? failed.Summary : null),
        IsIsolated = IsIsolated,
        Repairs = History.Repairs,
    };

    public ReplicaReport Report => _report is { } report && report.Build == state.Identity.Build ? report : _report = NewReport();

    public void OnHashStarted(HashStarted started) => (Check, _report) = (new(started.Index, started.Source, state.Now), null);

    public void OnHashComputed(HashComputed computed)
    {
        if (Check is { } check && check.Index == computed.Index)
        {
            (Check, _report) = (check with { Hash = computed.Hash, EndedAt = state.Now }, null);
            IsHashable = computed.Hash is not null || IsHashable is true;
        }
    }

    public void OnHashCancelled(HashCancelled cancelled)
    {
        if (Check?.Index == cancelled.Index)
        {
            (Check, _report) = (null, null);
        }
    }

    public void OnConcluded(ConsistencyCheck result)
    {
        (LastCheck, LastCheckAt, _report) = (result, state.Now, null);

        // After a restart the log has results that concern an earlier incarnation's state.
        if (Check is { EndedAt: not null } own && own.Index == result.Index
            && result.Find(state.Self, state.Identity.Journal) is { Outcome: not ReplicaOutcome.NoHash } listed
            && listed.Hash == own.Hash)
        {
            _isChecked = true;
            History = History with { IsCopy = listed.IsCopy };
        }
    }

    public void OnDamaged(string reason) => Damage ??= reason;

    public void OnStorageChanged(string? damage)
    {
        StorageDamage = damage;
        if (damage is null)
        {
            CountRepair();
        }
    }

    public void OnIsolated(StateIsolated isolation)
    {
        ImmutableArray<TimeSpan> recent = [.. History.RecentRepairs.Where(at => state.Now - at < RepairWindow)];
        if (History.Suspension is null)
        {
            var isSuspended = recent.Length >= state.Settings.Integrity.MaxRepairs;
            History = History with { RecentRepairs = recent, Suspension = isSuspended ? isolation.Reason : null };
        }

        (Isolation, Check, _report) = (isolation, null, null);
    }

    /// <summary>The state is about to be that of a leader's snapshot.</summary>
    public void OnSnapshotInstalled()
    {
        History = History with { IsCopy = state.Settings.Integrity.AreChecksOn };
        (Check, _isChecked, _incarnation, _report) = (null, false, null, null);
    }

    public void OnRepaired()
    {
        CountRepair();
        if (History.Suspension is null)
        {
            History = History with { RecentRepairs = History.RecentRepairs.Add(state.Now) };
        }

        // Damage may have been the reason why the state gave no hash.
        (Isolation, Damage, IsHashable, _report) = (null, null, IsHashable is true ? true : null, null);
    }

    private void CountRepair()
    {
        History = History with { Repairs = History.Repairs + 1 };
        state.Metrics.Repaired();
    }

    private ReplicaReport NewReport()
    {
        var incarnation = _incarnation ??= outbox.NewToken();
        var check = IsIsolated ? null : Check;
        return new ReplicaReport(Math.Max(1, unchecked(incarnation + ++_revisions)), incarnation)
        {
            Build = state.Identity.Build,
            CheckIndex = check?.Index ?? 0,
            IsHashing = check is { EndedAt: null },
            Hash = check?.Hash,
            NeedsCheck = !_isChecked && !IsIsolated && state.Settings.Integrity.AreChecksOn,
            IsCopy = History.IsCopy,
            IsolatedAt = IsIsolated ? Isolation?.Index ?? 0 : null,
        };
    }
}

/// <summary>A replica's own part in a consistency check.</summary>
/// <param name="Index">The index of the check entry.</param>
/// <param name="Source">The operator's source; none in an automatic check.</param>
/// <param name="StartedAt">When hashing began.</param>
internal sealed record OwnCheck(long Index, ServerId Source, TimeSpan StartedAt)
{
    /// <summary>When hashing ended; null while it runs.</summary>
    public TimeSpan? EndedAt { get; init; }

    /// <summary>The hash; null while it is computed, or if the state has none.</summary>
    public StateHash? Hash { get; init; }

    public TimeSpan Duration => EndedAt - StartedAt ?? TimeSpan.Zero;
}
