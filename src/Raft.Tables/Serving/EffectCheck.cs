using Raft.Tables.Outbox;
using Raft.Tables.Releases;
using Raft.Tables.Rows;
using Raft.Tables.Timers;

namespace Raft.Tables.Serving;

/// <summary>Checks that this release can fire a pending timer, or deliver a pending message.</summary>
internal static class EffectCheck
{
    public static bool Covers(StoredRow row) => RowKeys.KindOf(row.KeySpan) is RowKind.Timer or RowKind.Outbox;

    /// <summary>Checks the row of a timer or a message. This runs the application's code, and changes nothing.</summary>
    public static RowVerdict Run(TypedStateMachine machine, StoredRow row, OutboxTarget outbox) =>
        new(RowKeys.KindOf(row.KeySpan) == RowKind.Timer
            ? CheckTimer(machine, TimerRows.ReadTimer(row))
            : CheckMessage(row, outbox));

    private static string? CheckMessage(StoredRow row, OutboxTarget outbox)
    {
        // If the sender has forgotten the handler too, a rollback would not help.
        var message = MessageRows.ReadMessage(row);
        return message.HadHandler && outbox.FindProblem(message.Payload) is { } problem
            ? $"this release cannot deliver the message {message.FormatId()}: {problem}. Roll back until such "
                + "messages are delivered, or drop them with 'raftctl outbox drop'"
            : null;
    }

    private static string? CheckTimer(TypedStateMachine machine, PendingTimer timer)
    {
        try
        {
            machine.Handlers.DecodeTimerCommand(timer);
            timer.Recurrence?.FindNext(timer.ScheduledAt);
            return null;
        }
        catch (Exception cause) when (cause is PayloadException or ArgumentException)
        {
            return $"this release cannot fire the timer '{timer.Name}': {cause.Message}. Roll back, or drop such timers with "
                + "'raftctl timer drop'";
        }
    }
}
