using Akka.Event;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Tables.Formats;

namespace Raft.Tables.Serving;

/// <summary>To the state machine actor: the node's response to a step of the maintenance.</summary>
internal sealed record MaintenanceEnded(string Step, long Attempt, object Response) : IDeadLetterSuppression;

/// <summary>
/// Proposes the transactions that no client asks for, while this server leads: the start of an epoch, and the backfill of indexes
/// and migrations. One runs at a time, so the clients' commands keep their share.
/// </summary>
internal sealed class BackfillScheduler(
    ReplicaContext replica, StateCondition condition, AppliedState state, TypedState typed, HandlerFaults faults,
    DataChecker checker)
{
    // A sweep waits for this share of the retention, so that it deletes many keys at once.
    private const double SweepDelay = 1.0 / 16;

    // The wall clock may be corrected meanwhile.
    private const long MaxSweepWaitMilliseconds = 60_000;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);
    private static readonly TimeSpan ThrottledInterval = TimeSpan.FromMilliseconds(250);
    private static readonly TimeSpan FailureInterval = TimeSpan.FromSeconds(10);

    // A step that fails waits here, so that the other steps go on.
    private readonly SortedDictionary<string, (TimeSpan RetryAt, string Reason)> _failed = new(StringComparer.Ordinal);
    private long _attempt;
    private bool _isWaiting;
    private bool _isBackfilling;
    private long? _checkedIndex;
    private long? _sweepTickIndex;

    /// <inheritdoc cref="ThrottleBackgroundWork"/>
    public bool IsThrottled { get; set; }

    /// <summary>Proposes the next step, if one is due. Called after each message.</summary>
    /// <param name="hasChecked">Whether the data check has advanced, on which the backfill depends.</param>
    public void Run(bool hasChecked)
    {
        if (!state.IsLeader || !condition.IsUsable)
        {
            _failed.Clear();
            faults.SetMaintenanceFailure(null);
            OnTick();
        }
        else if (!_isWaiting && (hasChecked || _checkedIndex != state.LastApplied))
        {
            _checkedIndex = state.LastApplied;
            ProposeNext(ListDueSteps());
        }
    }

    public void OnTick()
    {
        _isWaiting = false;
        _checkedIndex = null;
    }

    public void OnSweepTick()
    {
        _checkedIndex = null;
        _sweepTickIndex = state.LastApplied;
    }

    public void OnEnded(MaintenanceEnded ended)
    {
        switch (ended.Response)
        {
            case Applied:
                _failed.Remove(ended.Step);
                break;
            case RaftFailure failure when failure.IsPermanent || failure is CommandNotSupported:
                _failed[ended.Step] = (replica.Clock.HighResMonotonicClock + FailureInterval, failure.Message);
                break;
            default:
                // The leader is overloaded, or is transferring its leadership. The timer repeats the step.
                return;
        }

        if (ended.Attempt == _attempt && _isBackfilling && IsThrottled)
        {
            replica.Timers.StartSingleTimer(TypedTick.Maintenance, TypedTick.Maintenance, ThrottledInterval);
        }
        else if (ended.Attempt == _attempt)
        {
            replica.Timers.Cancel(TypedTick.Maintenance);
            OnTick();
        }
    }

    private static string Identify(Apply step) => Convert.ToHexString((byte[])step.Command);

    private IEnumerable<Apply> ListDueSteps()
    {
        if (typed.Machine.FindMaintenance(typed.Level, mayBackfill: checker.Shortage is null) is { } step)
        {
            yield return step;
        }

        if (typed.Rows.OldestKeyAt is { } oldest && PlanSweep(oldest.Timestamp, oldest.LogTime) is { } sweep)
        {
            yield return sweep;
        }
    }

    /// <summary>Returns the sweep of idempotency keys if it is due. Otherwise starts a timer, for an idle group.</summary>
    private Apply? PlanSweep(long timestamp, long logTime)
    {
        var settings = replica.Settings;
        var lifetime = (long)((1 + SweepDelay) * settings.Transactions.IdempotencyRetention.TotalMilliseconds);
        var wallRemaining = timestamp + lifetime - replica.GroupClock.Read(replica.Clock, settings.MaxClockSkew).Reached;

        // Only entries record log time. If none has followed the wait, the sweep itself finds out how much has passed.
        var logRemaining = _sweepTickIndex == state.LastApplied ? 0 : logTime + lifetime - state.Sessions.Time;
        var remaining = wallRemaining > 0 ? wallRemaining : logRemaining;
        if (remaining <= 0)
        {
            return new Apply(EffectFormat.WriteKeySweep());
        }

        if (!replica.Timers.IsTimerActive(TypedTick.SweepKeys))
        {
            var wait = TimeSpan.FromMilliseconds(Math.Min(remaining, MaxSweepWaitMilliseconds));
            replica.Timers.StartSingleTimer(TypedTick.SweepKeys, TypedTick.SweepKeys, wait + RetryInterval);
        }

        return null;
    }

    private void ProposeNext(IEnumerable<Apply> steps)
    {
        var now = replica.Clock.HighResMonotonicClock;
        var isAnyDue = false;
        foreach (var step in steps)
        {
            isAnyDue = true;
            if (_failed.GetValueOrDefault(Identify(step)).RetryAt <= now)
            {
                Propose(step);
                break;
            }
        }

        if (isAnyDue)
        {
            _isWaiting = true;
            replica.Timers.StartSingleTimer(TypedTick.Maintenance, TypedTick.Maintenance, RetryInterval);
        }
        else
        {
            _failed.Clear();
        }

        faults.SetMaintenanceFailure(_failed.Count == 0 ? null : _failed.First().Value.Reason);
    }

    private void Propose(Apply step)
    {
        var attempt = ++_attempt;
        _isBackfilling = EffectFormat.KindOf((byte[])step.Command) == LibraryCommandKind.Backfill;
        var replyTo = new WrappingRef(
            replica.Self, "maintenance", response => new MaintenanceEnded(Identify(step), attempt, response));
        replica.Node.Tell(new CommandDue(step), replyTo);
    }
}
