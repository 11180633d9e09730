using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Timers;
using Raft.Tables.Transactions;

namespace Raft.Simulation.Product;

/// <summary>Judges when timers fire, and that only the operator ends a pause or the parking of a timer or message.</summary>
internal sealed class EffectRules(TypedService service)
{
    public const int MaxTimerAttempts = 3;

    // Longer than any timer that was scheduled by a right clock.
    private static readonly TimeSpan Horizon = TimeSpan.FromSeconds(15);

    private readonly Dictionary<long, Deployment> _origins = [];
    private readonly HashSet<(long Write, DateTimeOffset Time)> _reached = [];

    /// <summary>The replica on which the current handler of a command runs.</summary>
    public Replica Evaluating { get; set; } = null!;

    public PlannedTransfers Transfers { get; } = new(service);

    public EffectRaces Races { get; } = new(service);

    private SimulatedCluster Cluster => service.Cluster;

    public void OnWritten(long write) => _origins[write] = service.Deployment;

    /// <summary>Called when the handler of a timer or message begins.</summary>
    public void OnHandling(Replica replica, EffectKinds kind, long write, string name)
    {
        var isCopy = _origins[write] != service.Deployment;
        Require(!isCopy || service.Operator.Resumed.Contains((service.Deployment, kind)), $"a copy acted unasked; {kind} {name}");
        Require(!service.Operator.IsPausedByRecovery(replica, kind), $"a recovered group acted unasked; {kind} {name}");
        if (replica.Server.IsUp)
        {
            service.Poison?.OnHandling(replica, kind, name);
        }
    }

    /// <summary>Returns whether a timer may fire. For a retry, the majority need not confirm its time again.</summary>
    public bool HasTimeCome(long write, DateTimeOffset time, DateTimeOffset timestamp)
    {
        // The leader may have compared the clocks just before the last voter was added.
        var quorum = ((Evaluating.Node?.Configuration.Voters.Length ?? 0) + 1) / 2;
        if (timestamp >= time && Cluster.Clocks.CountReached(time) >= quorum)
        {
            _reached.Add((write, time));
        }

        return _reached.Contains((write, time));
    }

    /// <summary>Returns whether a timer must still fire. One that was scheduled by wrong clocks may be due in hours.</summary>
    public bool IsAwaited(Reminder reminder, Replica leader, AppliedRows rows)
    {
        if (rows.Timers.Find($"{reminder.Write}") is not { } timer)
        {
            return !service.Operator.DroppedTimers.Contains($"{reminder.Write}");
        }

        var horizon = Cluster.Clocks.ReadMajority(leader.Node!.Value.Configuration) + Horizon;
        var beyond = DateTimeOffset.FromUnixTimeMilliseconds(timer.ScheduledAt) - horizon;
        return beyond <= TimeSpan.Zero || (!timer.IsWallClock && beyond > TimeSpan.FromMinutes(1));
    }

    /// <summary>Compares a transaction with the rows that it is about to change.</summary>
    public void OnApplying(AppliedRows rows, TransactionRecord transaction)
    {
        var isFiring = transaction.Name == "Ring";
        Require(!isFiring || !rows.Control.Paused.HasFlag(EffectKinds.Timers), "a timer fired during a pause");
        foreach (var write in transaction.Writes)
        {
            var key = write.Key.Span;
            var kind = RowKeys.KindOf(key);
            if (kind == RowKind.Timer && rows.Timers.Find(TimerRows.TimerNameOf(key)) is { } timer)
            {
                Require(!isFiring || !timer.Record.IsParked, "a parked timer fired");
                CheckTimer(timer, write);
            }
            else if (kind == RowKind.Attempts && write.Value is { } value)
            {
                var id = MessageRows.MessageIdOf(key);
                var record = MessageRows.ReadRecord(StoredRow.Of(key, value.Span));
                var isPermanent = record.LastError?.StartsWith(nameof(NotSupportedException), StringComparison.Ordinal) == true;
                Require(!isPermanent || record.IsParked, "a permanent failure did not park its message");
                Transfers.OnRecorded(id.Number, record);
                CheckParking("message", rows.Outbox.Find(id)?.Record, record, service.Operator.RetriedMessages.Contains(id));
            }
        }
    }

    private void CheckTimer(PendingTimer before, RowWrite write)
    {
        if (write.Value is { } value && TimerRows.ReadTimer(StoredRow.Of(write.Key.Span, value.Span)) is var after
            && after.Id == before.Id)
        {
            var isExhausted = after is { Recurrence: null, Record.Attempts: >= MaxTimerAttempts };
            Require(!isExhausted || after.Record.IsParked, "a failing timer was not parked");
            Require(isExhausted || !after.Record.IsParked || after.Record.IsFatal, "a timer was parked without a reason");
            Transfers.OnRecorded(after.Id.Number, after.Record);
            CheckParking("timer", before.Record, after.Record, service.Operator.RetriedTimers.Contains(before.Id));
        }
    }

    private void CheckParking(string kind, AttemptRecord? before, AttemptRecord after, bool wasRetried)
    {
        if (after.IsParked)
        {
            Cluster.Coverage.Add(after.IsFatal ? $"fatal {kind} parked" : $"{kind} parked");
        }
        else if (before is { IsParked: true })
        {
            Require(wasRetried && after.Attempts == 0, $"a parked {kind} was released without a retry; {before} to {after}");
        }
    }

    private void Require(bool holds, string violation)
    {
        if (!holds)
        {
            Cluster.Report(violation);
        }
    }
}
