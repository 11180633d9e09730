using Raft.Actors.Serialization.Schemas;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Typed.Releases;
using Raft.Actors.Typed.Rows;
using Raft.Actors.Typed.Schemas;
using Raft.Actors.Typed.Transactions;

namespace Raft.Actors.Typed.Serving;

/// <summary>
/// Runs the <see cref="DataCheck"/> of each of a replica's states, in time slices between its other work. The application's code
/// runs on the handlers' thread, so a row on which it hangs becomes a finding.
/// </summary>
internal sealed class DataChecker(ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed)
{
    private const int MaxStepsPerSlice = 16 * 1024;

    private static readonly TimeSpan MinSlice = TimeSpan.FromMilliseconds(10);
    private static readonly TimeSpan MaxSlice = TimeSpan.FromMilliseconds(50);
    private static readonly TimeSpan MaxCommandDelay = TimeSpan.FromMilliseconds(500);
    private static readonly TimeSpan RefreshInterval = TimeSpan.FromMilliseconds(500);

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

    /// <summary>Why this release's types conflict with stored ones, in any slot or partition; null if they do not.</summary>
    public string? SchemaConflict { get; private set; }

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
        SchemaConflict = FindStoredConflict() ?? current.MapConflict;
        var basis = (state.LastAppliedTerm, state.Version, SchemaConflict);
        if (_reportedFor == basis && AreChecksUnchanged())
        {
            return false;
        }

        _reportedFor = basis;
        FindIncomplete();
        var shortage = FindShortage();
        if (shortage is null && !_isScheduled)
        {
            Advance();
        }

        shortage ??= FindMigrationShortage();

        // No message announces that memory was freed by another replica, or that the map has changed.
        if ((shortage ?? current.MapConflict) is not null)
        {
            ScheduleRefresh();
        }

        _reporter.Report(SchemaConflict, shortage);
        return true;
    }

    private string? FindStoredConflict() =>
        typed.Slots.Machines.Select(machine => machine.FindConflict(typed.Outbox)).OfType<string>().FirstOrDefault();

    /// <summary>Returns why this release conflicts with the data of any partition; null if it does not.</summary>
    private string? FindMapConflict()
    {
        if (typed.Approval?.Schemas is { } schemas && !schemas.Equals(_map.Schemas))
        {
            _map = (schemas, typed.Slots.Prototype!.FindConflict(schemas, typed.Outbox));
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

    private string? FindShortage()
    {
        if (!_incomplete.Any(static one => one.Check.IsScanning))
        {
            return null;
        }

        var level = typed.Quota.GetLevel();
        return level.UsedBytes > level.QuotaBytes && typed.Slots.Targets.Any(static one => one.Machine.Rows.Check!.HasCorrections)
            ? $"the new or changed indexes of this release do not fit into {level.QuotaBytes} bytes beside the rows. Roll back, "
                + "or raise raft.transactions.quota"
            : null;
    }

    /// <summary>
    /// Once a migration has begun, a full quota could neither be avoided nor be rolled back. Partitions begin together, and the
    /// one that ends its check last sees the growth of all.
    /// </summary>
    private string? FindMigrationShortage()
    {
        if (state.Version >= state.SupportedVersion || _incomplete.Any(static one => one.Check.IsScanning))
        {
            typed.Quota.SetPlanned(0);
            return null;
        }

        var growth = typed.Slots.Targets.Select(static target => target.Machine.Rows)
            .Sum(static rows => rows.Sizes.All.Sum(static table => table.Rows) * rows.Check!.MigrationGrowth / 1000);
        typed.Quota.SetPlanned(Math.Max(0, growth));
        var planned = typed.Quota.PlannedBytes;
        var level = typed.Quota.GetLevel(planned);
        return growth > 0 && level.UsedBytes > level.QuotaBytes
            ? $"the migrations of this release add about {planned} bytes, which do not fit into {level.QuotaBytes} beside the "
                + "rows. Roll back, remove rows, or raise raft.transactions.quota"
            : null;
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
            : RowCheck.Run(target.Machine.Schema, row, replica.Settings.Transactions.MaxBytes);
        return watch.TryExit(handler) ? verdict : null;
    }

    private RowVerdict GiveUp(StoredRow row, string reason)
    {
        var table = _incomplete.Peek().Target.Machine.Schema.FindTable(row.KeySpan);
        var subject = table?.DescribeStoredRow(row.KeySpan) ?? "the state, a timer or a message";
        return new($"this release cannot check {subject}, because {reason}. Roll back, or fix the code") { IsUnreadable = true };
    }
}
