using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Tables.Releases;
using Raft.Tables.Rows;

namespace Raft.Tables.Serving;

/// <summary>
/// Runs a replica's <see cref="DataCheck"/>, in time slices between its other work. The application's code runs on the handlers'
/// thread, and may hang on a row. That row then counts as unusable (a finding) until a later attempt returns in time.
/// </summary>
internal sealed class DataChecker(
    ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed, CheckWorkers workers)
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

    // The check that has steps left to run; null if it is complete.
    private DataCheck? _incomplete;

    // The scan's next rows. They outlast a slice, in which slow code would never reach the spare threads' verdicts.
    private CheckBlock? _block;

    // What the last report was based on. While one build leads, nearly every transaction leaves that as it is.
    private (DataCheck Check, long Changes)? _reportedCheck;
    private (long Term, int Version, string? Conflict)? _reportedFor;
    private (long, long)? _examined;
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
        typed.Rows.Check?.RetryTimeouts();
    }

    /// <summary>Updates what no message announces, or what changes too often to follow each time.</summary>
    public void Refresh() => _reportedFor = null;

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

        if (!_hasBegun || (_examined == state.Position && _reportedFor is not null))
        {
            return false;
        }

        _examined = state.Position;
        typed.UpdateHasServed();
        typed.SchemaConflict = typed.Machine.FindConflict(typed.Outbox, typed.HasServed);
        var basis = (state.LastAppliedTerm, state.Version, typed.SchemaConflict);
        if (_reportedFor == basis && IsCheckUnchanged())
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

        // No message announces that memory was freed by another replica.
        if (Shortage is not null)
        {
            ScheduleRefresh();
        }

        _reporter.Report(Shortage);
        return true;
    }

    private void ScheduleRefresh()
    {
        if (!replica.Timers.IsTimerActive(TypedTick.RefreshFitness))
        {
            replica.Timers.StartSingleTimer(TypedTick.RefreshFitness, TypedTick.RefreshFitness, RefreshInterval);
        }
    }

    private bool IsCheckUnchanged() => typed.Rows.Check is { } check && _reportedCheck == (check, check.Changes);

    private void FindIncomplete()
    {
        var check = typed.Machine.GetCheck(typed.Level.Build);
        _reportedCheck = (check, check.Changes);
        _incomplete = check.IsComplete ? null : check;
    }

    private void DeferIfTooLarge()
    {
        if (!typed.Quota.AreChecksTooLarge)
        {
            return;
        }

        if (typed.Rows.Check is { HasCorrections: true } check)
        {
            check.Defer();
        }

        typed.MeasureRows();
    }

    /// <summary>
    /// A backfill that used up the quota would make writes fail, and a migration that has begun cannot be rolled back. The groups
    /// of a process may share the memory, and the one that ends its check last sees the growth of all.
    /// </summary>
    private string? FindShortage()
    {
        var growth = _incomplete is { IsScanning: true } ? 0 : MeasureGrowth();
        typed.Quota.SetPlanned(Math.Max(0, growth));
        var planned = typed.Quota.PlannedBytes;
        var level = typed.Quota.GetLevel(planned);
        return growth > 0 && level.UsedBytes > level.QuotaBytes
            ? $"the indexes and migrations of this release add about {planned} bytes, which do not fit into {level.QuotaBytes} "
                + "beside the rows. Roll back, remove rows, or raise raft.transactions.quota"
            : null;
    }

    private long MeasureGrowth()
    {
        var rows = typed.Rows;
        var unmigrated = state.Version < state.SupportedVersion ? rows.Sizes.All.Sum(static table => table.Rows) : 0;
        var remaining = typed.Machine.GetBackfill(typed.Level).MeasureRemaining(rows.Sizes);
        return remaining + (unmigrated * rows.Check!.MigrationGrowth / 1000);
    }

    private void Advance()
    {
        if (_incomplete is not null)
        {
            RunSlice();
            typed.MeasureRows();
        }

        if (_incomplete is null)
        {
            _busySince = null;
            CloseBlock();
            workers.Release();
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
        if (_block?.HasDefaultsOf(typed.Rows.Store) == false)
        {
            CloseBlock();
        }

        var watch = new HandlerWatch();
        if (!replica.RunHandlers(() => RunSteps(watch, end), watch, replica.Settings.Transactions.Timeout))
        {
            _hanging.Add(watch);
            _incomplete!.TryStep(row => GiveUp(row, "its code did not return within raft.transactions.timeout"));
            replica.Timers.StartSingleTimer(TypedTick.RetryCheck, TypedTick.RetryCheck, _retryDelay);
        }

        _sliceEndedAt = Now;
    }

    private void CloseBlock()
    {
        _block?.Close();
        _block = null;
    }

    /// <summary>Runs on the handlers' thread, so it must not use the actor's context.</summary>
    private void RunSteps(HandlerWatch watch, TimeSpan end)
    {
        using var culture = InvariantCultureScope.Enter();
        Func<StoredRow, RowVerdict?> judge = row => Judge(row, watch);
        for (var steps = 0; steps < MaxStepsPerSlice && _incomplete is { } check; steps++)
        {
            if (check.IsComplete)
            {
                _incomplete = null;
            }
            else if (!check.TryStep(judge) || Now >= end)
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

        var block = FindBlock(row);
        var handler = watch.Enter();
        var verdict = block?.CheckNext(typed.Machine.Schema) ?? (EffectCheck.Covers(row)
            ? EffectCheck.Run(typed.Machine, row, typed.Outbox)
            : RowCheck.Run(typed.Machine.Schema, typed.Rows.Store, row, replica.Settings.Transactions.MaxBytes));
        return watch.TryExit(handler) ? verdict : null;
    }

    /// <summary>Returns the block whose next row this is; null unless the scan has reached it in a table.</summary>
    private CheckBlock? FindBlock(StoredRow row)
    {
        if (_block?.IsNext(row) == true)
        {
            return _block;
        }

        if (!_incomplete!.WillScan(row.KeySpan) || typed.Machine.Schema.FindTable(row.KeySpan) is not { } table)
        {
            return null;
        }

        CloseBlock();
        _block = new CheckBlock(typed.Rows.Store, table, row, workers.MaxRowsPerBlock, replica.Settings.Transactions.MaxBytes);
        workers.Start(_block);
        return _block;
    }

    private RowVerdict GiveUp(StoredRow row, string reason)
    {
        var table = typed.Machine.Schema.FindTable(row.KeySpan);
        var subject = table?.DescribeRow(row.KeySpan) ?? "the state, a timer or a message";
        var finding = $"this release cannot check {subject}, because {reason}. If that lasts, roll back, or fix the code";
        return new RowVerdict(finding) { IsUnreadable = true, IsTimeout = true };
    }
}
