using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services.Integrity;

/// <summary>
/// Tracks whether this replica's state is damaged or has diverged, and the replica's participation in consistency checks
/// (docs/operations/state-faults.md).
/// </summary>
internal sealed class ReplicaIntegrity(NodeState state, NodeOutput output, IntegrityHistory history)
{
    private static readonly TimeSpan RepairWindow = TimeSpan.FromHours(1);

    // The checks whose last run could not read all data, with the reasons.
    private readonly SortedDictionary<BackgroundCheck, string> _failedChecks = [];

    // A random number that identifies this incarnation in integrity reports. It is generated when a leader first asks for a
    // report.
    private ulong? _incarnation;
    private ulong _revisions;
    private ReplicaReport? _report;
    private bool _isChecked;
    private long? _overruledDispute;
    private bool _hasAttemptedRepair;
    private string? _repairObstacle;

    public IntegrityHistory History { get; private set; } = history;

    /// <summary>
    /// The reason why the state machine was isolated (stopped until its damaged or diverged state is replaced); null while it
    /// applies the log.
    /// </summary>
    public StateIsolated? Isolation { get; private set; }

    /// <summary>
    /// A description of the state damage that a read has detected; null if there is none. The replica keeps serving until
    /// another server is the leader.
    /// </summary>
    public string? Damage { get; private set; }

    /// <summary>Damage in a snapshot or a journal segment, which the server repairs from its own state; null if none.</summary>
    public string? StorageDamage { get; private set; }

    /// <summary>
    /// Whether the state machine provides a canonical snapshot, which consistency checks can hash; null until that is known.
    /// </summary>
    public bool? IsHashable { get; set; }

    /// <summary>Describes why the replayed state has not passed the replay check; null otherwise.</summary>
    public string? ReplayProblem { get; set; }

    /// <summary>
    /// This replica's hashing progress in the latest consistency check that it has started; null if there is none.
    /// </summary>
    public LocalCheck? Check { get; private set; }

    public ConsistencyCheck? LastCheck { get; private set; }

    /// <inheritdoc cref="ConsistencyCheck.ConfirmedBuild" />
    public ulong ConfirmedBuild { get; private set; }

    /// <summary>The last check if it found no majority; otherwise null. Only another check can resolve it.</summary>
    public ConsistencyCheck? Dispute =>
        state.Settings.AreChecksEnabled && LastCheck is { Outcome: CheckOutcome.NoMajority } ? LastCheck : null;

    /// <summary>When the result of <see cref="LastCheck"/> was applied.</summary>
    public TimeSpan? LastCheckAt { get; private set; }

    /// <summary>
    /// The current leader's term, if its latest heartbeat announced that its state can repair other replicas; otherwise 0.
    /// </summary>
    public long TrustedLeaderTerm { get; set; }

    public bool IsIsolated => Isolation is not null || History.Suspension is not null;

    /// <summary>
    /// Whether this replica is fit to lead: no damage has been found in its state, and it has not been taken out of service
    /// for repair.
    /// </summary>
    public bool IsTrusted => !IsIsolated && Damage is null;

    /// <summary>
    /// Whether to postpone fetching the leader's state. A replica that is suspended after too many repairs needs a state only
    /// to compact its log, so it waits until the log reaches half its size limit.
    /// </summary>
    public bool DefersRepair =>
        History.Suspension is not null && !state.IsLogHalfFull;

    /// <summary>
    /// The reason why the replica is out of service because of a damaged or diverged state; null if it is not.
    /// </summary>
    public string? IsolationReason
    {
        get
        {
            if (History.Suspension is { } suspension)
            {
                return $"it stays out of service after {state.Settings.Integrity.MaxRepairs} repairs within an hour: "
                    + $"{suspension}. Fix the cause, then restart the server (docs/operations/state-faults.md, Damaged or "
                    + "diverged state)";
            }

            if (Isolation is { } isolation)
            {
                return $"it waits for the leader's state, because {isolation.Reason}{_repairObstacle}";
            }

            return null;
        }
    }

    public IntegrityStatus Status => new()
    {
        LastCheck = LastCheck,
        NotChecked = ExplainNoChecks(),
        Problem = IsolationReason
            ?? ReplayProblem
            ?? (Damage is { } damage
                ? $"its state is damaged, and no other server has taken over: {damage.TrimEnd('.')}. Start the other servers; "
                    + "if all are damaged, restore a backup"
                : null)
            ?? StorageDamage
            ?? (LastCheck is { Outcome: CheckOutcome.Outvoted or CheckOutcome.NoMajority } failed ? failed.Summary : null)
            ?? _failedChecks.Select(static check => DescribeFailure(check.Key, check.Value)).FirstOrDefault(),
        IsIsolated = IsIsolated,
        Repairs = History.Repairs,
    };

    private static string DescribeFailure(BackgroundCheck check, string reason) => check switch
    {
        BackgroundCheck.Hash =>
            $"it failed to hash its state, so a divergence would go unnoticed ('raftctl replica verify' tries again): {reason}",
        BackgroundCheck.StateScrub => $"it failed to scrub its state, so damage would go unnoticed: {reason}",
        _ => $"it failed to scrub a file, so damage would go unnoticed: {reason}",
    };

    private string? ExplainNoChecks()
    {
        if (!state.Settings.AreChecksEnabled)
        {
            return IntegrityStatus.Unchecked.NotChecked;
        }

        if (IsHashable is false)
        {
            return "the state machine has no canonical snapshot (docs/guide/low-level-state-machines.md)";
        }

        return null;
    }

    public ReplicaReport Report => _report is { } report && report.Build == state.Identity.Build ? report : _report = NewReport();

    public void OnHashStarted(HashStarted started)
    {
        Check = new(started.Index, started.Source, state.Now);
        _report = null;
    }

    public void OnHashComputed(HashComputed computed)
    {
        if (Check is { } check && check.Index == computed.Index)
        {
            Check = check with { Hash = computed.Hash, EndedAt = state.Now };
            _report = null;
            IsHashable = computed.IsHashable ?? IsHashable;
        }
    }

    public void OnCheckEnded(BackgroundCheck check, string? failure)
    {
        if (failure is null)
        {
            _failedChecks.Remove(check);
            return;
        }

        _failedChecks[check] = failure;
        if (check == BackgroundCheck.Hash)
        {
            _isChecked = false;
            _report = null;
        }
    }

    public void OnHashCancelled(HashCancelled cancelled)
    {
        if (Check?.Index == cancelled.Index)
        {
            Check = null;
            _report = null;
        }
    }

    /// <summary>Records the result of a check. One that confirms a copied state clears the copy marker.</summary>
    public void OnConcluded(ConsistencyCheck result)
    {
        LastCheck = result;
        LastCheckAt = state.Now;
        _report = null;
        ConfirmedBuild = result.ConfirmedBuild;

        // Accept the result only if it lists the hash that this incarnation computed. After a restart, the log also replays
        // results that concern an earlier incarnation's state.
        if (Check is { EndedAt: not null } localCheck && localCheck.Index == result.Index
            && result.Find(state.Self, state.Identity.Journal) is { Outcome: not ReplicaOutcome.NoHash } listed
            && listed.Hash == localCheck.Hash)
        {
            // A replica that has failed to hash its state asks for another check, even if the group stays idle.
            _isChecked = !_failedChecks.ContainsKey(BackgroundCheck.Hash);
            SetCopyMark(listed.IsCopy);
        }
    }

    public void OnDisputeChanged(ConsistencyCheck? dispute, ulong confirmedBuild)
    {
        ConfirmedBuild = confirmedBuild;
        if (state.Settings.AreChecksEnabled && (dispute is not null || Dispute is not null))
        {
            LastCheck = dispute;
            LastCheckAt = null;
        }
    }

    /// <summary>
    /// Returns whether a follower's state may be the only correct one, so that this replica's state must not replace it.
    /// </summary>
    /// <remarks>
    /// n3 diverges and leads, and n2 is rebuilt from it. Only n1 is right, and no state has a majority. If n1 then falls behind
    /// the log, n3's snapshot would leave three equal, wrong states.
    /// </remarks>
    public bool IsDisputedBy(ServerId follower, JournalIdentity journal) =>
        Dispute?.Find(follower, journal) is { Outcome: ReplicaOutcome.Differs } theirs
        && Dispute.Index != _overruledDispute
        && (theirs.Hash is null || theirs.Hash != Dispute.Find(state.Self, state.Identity.Journal)?.Hash);

    /// <summary>Lets this replica's state replace those that dispute it, before the operator's choice is committed.</summary>
    public void OnChosenAsSource() => _overruledDispute = Dispute?.Index;

    public void OnDamaged(string reason)
    {
        Damage = Damage ?? reason;
        _report = null;
    }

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
        // A repair that fails on new damage also counts toward the repair limit; otherwise repairs would be written to a bad
        // disk forever.
        if (History.Suspension is null && (Isolation is null || _hasAttemptedRepair))
        {
            ImmutableArray<TimeSpan> recent = [.. History.RecentFaults.Where(at => state.Now - at < RepairWindow), state.Now];
            var isSuspended = recent.Length > state.Settings.Integrity.MaxRepairs;
            History = History with { RecentFaults = recent, Suspension = isSuspended ? isolation.Reason : null };
        }

        Isolation = isolation;
        Check = null;
        _hasAttemptedRepair = false;
        _report = null;
    }

    /// <summary>
    /// Marks the state as a copy of the leader's, so that it cannot outvote other replicas in a consistency check. The marker is
    /// stored before the leader's state is installed.
    /// </summary>
    public void MarkAsCopy()
    {
        SetCopyMark(state.Settings.AreChecksEnabled);
        Check = null;
        _isChecked = false;
        _hasAttemptedRepair = true;
        _incarnation = null;
        _report = null;
    }

    /// <summary>Records that the state was marked as a copy of another replica's before this process started.</summary>
    public void OnCopyMarked()
    {
        History = History with { IsCopy = true };
        _report = null;
    }

    /// <summary>Counts a repair that the supervisor completed, and put in the metrics, while this node started.</summary>
    public void OnJournalQuarantined() => History = History with { Repairs = History.Repairs + 1 };

    public void OnRepairBlocked(string reason) => _repairObstacle = Isolation is null ? null : $" (an attempt failed: {reason})";

    public void OnRepaired()
    {
        _repairObstacle = null;
        CountRepair();
        Isolation = null;
        Damage = null;
        _report = null;
    }

    private void SetCopyMark(bool isCopy)
    {
        if (History.IsCopy != isCopy)
        {
            History = History with { IsCopy = isCopy };
            output.TellStateMachine(new CopyMarked(isCopy));
        }
    }

    private void CountRepair()
    {
        History = History with { Repairs = History.Repairs + 1 };
        state.Metrics.RecordRepair();
    }

    private ReplicaReport NewReport()
    {
        var incarnation = _incarnation ??= output.NewToken();
        var check = IsIsolated ? null : Check;
        return new ReplicaReport(Math.Max(1, unchecked(incarnation + ++_revisions)), incarnation)
        {
            Build = state.Identity.Build,
            CheckIndex = check?.Index ?? 0,
            IsHashing = check is { EndedAt: null },
            Hash = check?.Hash,
            NeedsCheck = !_isChecked && !IsIsolated && state.Settings.AreChecksEnabled,
            IsCopy = History.IsCopy,
            IsDamaged = Damage is not null,
            IsolatedAt = IsIsolated ? Isolation?.Index ?? 0 : null,
        };
    }
}

/// <summary>A replica's local progress in a consistency check.</summary>
/// <param name="Index">The index of the log entry that started the check.</param>
/// <param name="Source">The replica that the operator chose as the repair source; none in an automatic check.</param>
/// <param name="StartedAt">When hashing started.</param>
internal sealed record LocalCheck(long Index, ServerId Source, TimeSpan StartedAt)
{
    /// <summary>When hashing ended; null while it runs.</summary>
    public TimeSpan? EndedAt { get; init; }

    /// <summary>The hash of the replica's state; null while it is being computed, or if the state cannot be hashed.</summary>
    public StateHash? Hash { get; init; }

    public TimeSpan Duration => EndedAt - StartedAt ?? TimeSpan.Zero;
}
