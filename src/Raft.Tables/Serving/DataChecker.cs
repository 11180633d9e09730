using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Schemas;
using Raft.Tables.Transactions;

namespace Raft.Tables.Serving;

/// <summary>
/// Runs the <see cref="DataCheck"/> of each of a replica's states, in time slices between its other work. The application's code
/// runs on the handlers' thread, and may hang on a row. That row then counts as unusable (a finding) until a later attempt
/// returns in time.
/// </summary>
internal sealed class DataChecker(ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed)
{
    private const int MaxStepsPerSlice = 16 * 1024;

    private static readonly TimeSpan MinSlice = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxSlice = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxCommandDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan MinRetryDelay = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan MaxRetryDelay = TimeSpan.FromMinutes(10);

    private readonly IScheduler _clock = replica.Clock;
    private readonly List<HandlerWatch> _hanging = [];
    private readonly FitnessReporter _reporter = new(replica, state, typed);
    private readonly Queue<(TransactionTarget Target, DataCheck Check)> _incomplete = new();

    // What the last report was based on. While one build leads, nearly every transaction leaves that as it is.
    private readonly List<(DataCheck Check, long Changes)> _reportedChecks = [];
    private (long Term, int Version, string? Conflict)? _reportedFor;
    private ((long, long) Position, string? MapConflict)? _examined;
    private (SchemaCatalog? Schemas, string? Conflict) _map;
    private bool _hasBegun;
    private bool _isScheduled;
    private TimeSpan _sliceEndedAt;
    private TimeSpan? _busySince;
    private TimeSpan _retryDelay = MinRetryDelay;

    /// <summary>Describes the indexes or migrations that would not fit into the quota once stored; null if all do.</summary>
    public string? Shortage { get; private set; }

    /// <summary>
    /// Whether commands should wait. Those that need an unchecked index would be refused, and a new leader usually has only its
    /// predecessor's last writes left to check.
    /// </summary>
    public bool DelaysCommands => _isScheduled && Now - _busySince < MaxCommandDelay;

    private TimeSpan Now => replica.ApplyClock?.Invoke() ?? _clock.HighResMonotonicClock;

    public void Begin()
    {
        _hasBegun = true;
        Refresh();
    }

    public void OnTick()
    {
        _isScheduled = false;
        _reportedFor = null;
    }

    /// <summary>Checks the rows again that have timed out, once all abandoned calls have returned.</summary>
    public void RetryTimeouts()
    {
        _hanging.RemoveAll(static earlier => !earlier.IsHanging);
        if (_hanging.Count > 0)
        {
            replica.Timers.StartSingleTimer(TypedTick.RetryCheck, TypedTick.RetryCheck, MinRetryDelay);
            return;
        }

        // Each attempt that times out again holds up the replica for that long.
        _retryDelay = TimeSpan.FromTicks(Math.Min(4 * _retryDelay.Ticks, MaxRetryDelay.Ticks));
        _reportedFor = null;
        foreach (var machine in typed.Slots.Machines)
        {
            machine.Rows.Check?.RetryTimeouts();
        }
    }

    /// <summary>Updates what no message announces, or what changes too often to follow each time.</summary>
    public void Refresh()
    {
        _reportedFor = null;
        if (typed.Approval is not null && condition.IsUsable)
        {
            _reporter.SchemaDigest = ITypedSlots.GetSchemaDigest(typed.Slots);
        }
    }

    /// <summary>Checks the next data, if any is due. Called after each message.</summary>
    /// <returns>Whether the result may have changed.</returns>
    /// <exception cref="StateDamagedException">A row is damaged.</exception>
    public bool Run()
    {
        if (!condition.IsUsable)
        {
            _examined = null;
            _reportedFor = null;
            _busySince = null;
            return false;
        }

        if (!_hasBegun && state.IsLeader)
        {
            Begin();
        }

        var current = (state.Position, MapConflict: FindMapConflict());
        if (!_hasBegun || (_examined == current && _reportedFor is not null))
        {
            return false;
        }

        if (typed.Approval is not null && _examined != current)
        {
            ScheduleRefresh();
        }

        _examined = current;
        typed.UpdateHasServed();
        typed.SchemaConflict = FindStoredConflict() ?? current.MapConflict;
        var basis = (state.LastAppliedTerm, state.Version, typed.SchemaConflict);
        if (_reportedFor == basis && AreChecksUnchanged())
        {
            return false;
        }

        _reportedFor = basis;
        FindIncomplete();
        if (!_isScheduled)
        {
            Advance();
        }

        DeferIfTooLarge();
        Shortage = FindShortage();

        // No message announces that memory was freed by another replica, or that the map has changed.
        if ((Shortage ?? current.MapConflict) is not null)
        {
            ScheduleRefresh();
        }

        _reporter.Report(Shortage);
        return true;
    }

    private string? FindStoredConflict() => typed.Slots.Machines
        .Select(machine => machine.FindConflict(typed.Outbox, typed.HasServed))
        .FirstOrDefault(static conflict => conflict is not null);

    /// <summary>Returns why this release conflicts with the data of any partition; null if it does not.</summary>
    private string? FindMapConflict()
    {
        if (typed.Approval?.Schemas is { } schemas && !schemas.Equals(_map.Schemas))
        {
            _map = (schemas, typed.Slots.Prototype!.Compare(schemas, typed.Outbox).Conflict);
        }

        return _map.Conflict;
    }

    private void ScheduleRefresh()
    {
        if (!replica.Timers.IsTimerActive(TypedTick.RefreshFitness))
        {
            replica.Timers.StartSingleTimer(TypedTick.RefreshFitness, TypedTick.RefreshFitness, RefreshInterval);
        }
    }

    private bool AreChecksUnchanged()
    {
        var count = 0;
        foreach (var target in typed.Slots.Targets)
        {
            var check = target.Machine.Rows.Check;
            if (count == _reportedChecks.Count || _reportedChecks[count] != (check, check?.Changes))
            {
                return false;
            }

            count++;
        }

        return count == _reportedChecks.Count;
    }

    private void FindIncomplete()
    {
        _incomplete.Clear();
        _reportedChecks.Clear();
        foreach (var target in typed.Slots.Targets)
        {
            var check = target.Machine.GetCheck(typed.Level.Build);
            _reportedChecks.Add((check, check.Changes));
            if (!check.IsComplete)
            {
                _incomplete.Enqueue((target, check));
            }
        }
    }

    private void DeferIfTooLarge()
    {
        if (!typed.Quota.AreChecksTooLarge)
        {
            return;
        }

        var checks = typed.Slots.Machines.Select(static one => one.Rows.Check);
        foreach (var check in checks.Where(static one => one?.HasCorrections == true))
        {
            check!.Defer();
        }

        typed.MeasureRows();
    }

    /// <summary>
    /// A backfill that used up the quota would make writes fail, and a migration that has begun cannot be rolled back. Partitions
    /// share the memory, and the one that ends its check last sees the growth of all.
    /// </summary>
    private string? FindShortage()
    {
        var isScanning = _incomplete.Any(static one => one.Check.IsScanning);
        var growth = isScanning ? 0 : typed.Slots.Targets.Sum(target => MeasureGrowth(target.Machine));
        typed.Quota.SetPlanned(Math.Max(0, growth));
        var planned = typed.Quota.PlannedBytes;
        var level = typed.Quota.GetLevel(planned);
        return growth > 0 && level.UsedBytes > level.QuotaBytes
            ? $"the indexes and migrations of this release add about {planned} bytes, which do not fit into {level.QuotaBytes} "
                + "beside the rows. Roll back, remove rows, or raise raft.transactions.quota"
            : null;
    }

    private long MeasureGrowth(TypedStateMachine machine)
    {
        var rows = machine.Rows;
        var unmigrated = state.Version < state.SupportedVersion ? rows.Sizes.All.Sum(static table => table.Rows) : 0;
        return machine.GetBackfill(typed.Level).MeasureRemaining(rows.Sizes) + (unmigrated * rows.Check!.MigrationGrowth / 1000);
    }

    private void Advance()
    {
        if (_incomplete.Count > 0)
        {
            RunSlice();
            typed.MeasureRows();
        }

        if (_incomplete.Count == 0)
        {
            _busySince = null;
            return;
        }

        _busySince ??= Now;
        _isScheduled = true;
        replica.Self.Tell(TypedTick.CheckData);
    }

    private void RunSlice()
    {
        // The check gets as much time as the other work has had, or a busy leader's writes could outrun it.
        var otherWork = _busySince is null ? TimeSpan.Zero : Now - _sliceEndedAt;
        var end = Now + TimeSpan.FromTicks(Math.Clamp(otherWork.Ticks, MinSlice.Ticks, MaxSlice.Ticks));
        _hanging.RemoveAll(static earlier => !earlier.IsHanging);
        var watch = new HandlerWatch();
        if (!replica.RunHandlers(() => RunSteps(watch, end), watch, replica.Settings.Transactions.Timeout))
        {
            _hanging.Add(watch);
            _incomplete.Peek().Check.TryStep(row => GiveUp(row, "its code did not return within raft.transactions.timeout"));
            replica.Timers.StartSingleTimer(TypedTick.RetryCheck, TypedTick.RetryCheck, _retryDelay);
        }

        _sliceEndedAt = Now;
    }

    /// <summary>Runs on the handlers' thread, so it must not use the actor's context.</summary>
    private void RunSteps(HandlerWatch watch, TimeSpan end)
    {
        using var culture = InvariantCultureScope.Enter();
        Func<StoredRow, RowVerdict?> judge = row => Judge(row, watch);
        for (var steps = 0; steps < MaxStepsPerSlice && _incomplete.TryPeek(out var first); steps++)
        {
            if (first.Check.IsComplete)
            {
                _incomplete.Dequeue();
            }
            else if (!first.Check.TryStep(judge) || Now >= end)
            {
                return;
            }
        }
    }

    /// <summary>Returns null if the application's code was abandoned.</summary>
    private RowVerdict? Judge(StoredRow row, HandlerWatch watch)
    {
        if (_hanging.Count >= HandlerFaults.MaxHangingPerType)
        {
            return GiveUp(row, $"its code still hung on {_hanging.Count} other rows");
        }

        var target = _incomplete.Peek().Target;
        var handler = watch.Enter();
        var verdict = EffectCheck.Covers(row)
            ? EffectCheck.Run(target, row, typed.Outbox)
            : RowCheck.Run(target.Machine.Schema, target.Machine.Rows.Store, row, replica.Settings.Transactions.MaxBytes);
        return watch.TryExit(handler) ? verdict : null;
    }

    private RowVerdict GiveUp(StoredRow row, string reason)
    {
        var table = _incomplete.Peek().Target.Machine.Schema.FindTable(row.KeySpan);
        var subject = table?.DescribeStoredRow(row.KeySpan) ?? "the state, a timer or a message";
        var finding = $"this release cannot check {subject}, because {reason}. If that lasts, roll back, or fix the code";
        return new RowVerdict(finding) { IsUnreadable = true, IsTimeout = true };
    }
}
