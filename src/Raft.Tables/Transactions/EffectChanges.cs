using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tables.Rows;
using Raft.Tables.Tables;
using Raft.Tables.Timers;

namespace Raft.Tables.Transactions;

/// <summary>Carries out the leader's and the operator's changes to pending messages and timers, in a transaction.</summary>
internal static class EffectChanges
{
    private const long PostponementMilliseconds = 60_000;

    /// <summary>Returns whether the change had an effect.</summary>
    public static bool TryApply(Transaction transaction, EffectChange change, long logTime)
    {
        if (transaction.Seek(change.Key.Span, SeekMode.At) is not { } row)
        {
            return false;
        }

        return RowKeys.KindOf(row.KeySpan) switch
        {
            RowKind.Outbox => TryChangeMessage(transaction, change),
            RowKind.Timer => TryChangeTimer(transaction, change, TimerRows.ReadTimer(row), logTime),
            _ => false,
        };
    }

    private static bool TryChangeMessage(Transaction transaction, EffectChange change)
    {
        var id = MessageRows.MessageIdOf(change.Key.Span);
        var current = MessageRows.ReadRecord(transaction, id);
        if (change.Action == EffectAction.Remove)
        {
            transaction.Delete(change.Key.Span);
            if (current != AttemptRecord.None)
            {
                transaction.Delete(MessageRows.RecordKey(id));
            }

            return true;
        }

        if (FindNewRecord(change, current) is not { } record)
        {
            return false;
        }

        transaction.Write(MessageRows.ToRow(id, record));
        return true;
    }

    private static bool TryChangeTimer(Transaction transaction, EffectChange change, PendingTimer timer, long logTime)
    {
        var isSelected = change.Action == EffectAction.Cancel
            ? change.TimerType is null || change.TimerType == timer.Type
            : change.TimerNumber == timer.Id.Number;
        if (!isSelected)
        {
            return false;
        }

        if (change.Action == EffectAction.Postpone)
        {
            var dueAt = timer.IsWallClock ? logTime : Math.Max(timer.Due, logTime);
            transaction.Write(TimerRows.ToRow(timer.PostponeTo(dueAt + PostponementMilliseconds)));
            return true;
        }

        if (change.Action is EffectAction.Remove or EffectAction.Cancel)
        {
            transaction.Delete(change.Key.Span);
            return true;
        }

        if (FindNewRecord(change, timer.Record) is not { } record)
        {
            return false;
        }

        // A failure has postponed the timer in log time. One that never ran keeps its time, so it cannot fire early.
        if (change.Action == EffectAction.Retry && timer is { Record.Attempts: > 0, IsWallClock: false })
        {
            timer = timer with { Due = logTime };
        }

        transaction.Write(TimerRows.ToRow(timer with { Record = record }));
        return true;
    }

    private static AttemptRecord? FindNewRecord(EffectChange change, AttemptRecord current)
    {
        if (change.Action == EffectAction.Retry)
        {
            return current.LastError is null ? null : AttemptRecord.None with { Version = current.Version + 1 };
        }

        // A former leader may return with a higher version that it could not log at the time.
        return change.Record.Version > current.Version && !current.IsParked ? change.Record : null;
    }
}
