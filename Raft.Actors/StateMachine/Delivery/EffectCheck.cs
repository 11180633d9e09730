using Akka.Event;
using Raft.Actors.StateMachine.Messages;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Rows;
using Raft.Actors.StateMachine.Typed;

namespace Raft.Actors.StateMachine.Delivery;

/// <summary>
/// Checks after a start that this release can read all pending timers and messages. Until it can, the server is not ready, so a
/// rolling deploy stops at its first server. A running server is not checked again: one bad message must not take all out.
/// </summary>
internal sealed class EffectCheck(ReplicaContext replica, StateCondition condition, AppliedState state)
{
    private const int RowsPerStep = 1024;

    private static readonly TimeSpan RetryInterval = TimeSpan.FromSeconds(1);

    private IEnumerator<string?>? _problems;

    /// <summary>Checks the next rows.</summary>
    /// <exception cref="StateDamagedException">A row is damaged.</exception>
    public void Continue(CheckEffects request)
    {
        // Unless this step finds otherwise, the check starts over later.
        replica.Timers.StartSingleTimer(request, request, RetryInterval);
        var problems = _problems ?? CheckAll().GetEnumerator();
        _problems = null;
        if (condition is not { Fault: null, IsUnavailable: false })
        {
            return;
        }

        for (var rows = 0; rows < RowsPerStep; rows++)
        {
            if (!problems.MoveNext())
            {
                replica.Timers.Cancel(request);
                replica.Metrics.UnreadableEffect = null;
                replica.Metrics.IsEffectCheckDue = false;
                return;
            }

            if (problems.Current is { } problem)
            {
                Report(problem);
                return;
            }
        }

        _problems = problems;
        replica.Timers.Cancel(request);
        replica.Self.Tell(request);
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

    private IEnumerable<string?> CheckAll()
    {
        foreach (var target in state.Router!.Targets.ToList())
        {
            var rows = target.Machine.Rows.Store;
            foreach (var row in KeyRange.All.Read(rows, [(byte)RowKind.Timer]))
            {
                yield return CheckTimer(target.Machine, EffectRows.ReadTimer(row));
            }

            foreach (var row in KeyRange.All.Read(rows, [(byte)RowKind.Outbox]))
            {
                yield return CheckMessage(row, target.Slot);
            }
        }
    }

    private string? CheckMessage(StoredRow row, int slot)
    {
        // If the sender has forgotten the handler too, a rollback would not help.
        var message = EffectRows.ReadMessage(row);
        return message.HadHandler && replica.Outbox.FindProblem(message.Payload) is { } problem
            ? $"this release cannot deliver the message {message.FormatId(slot)}: {problem}. Roll back until such messages are "
                + "delivered, or drop them with 'raftctl outbox drop'"
            : null;
    }

    private void Report(string problem)
    {
        if (replica.Metrics.UnreadableEffect is null)
        {
            replica.Log.Error("{Server} failed to become ready: {Reason}", replica.Settings.PersistenceId, problem);
        }

        replica.Metrics.UnreadableEffect = problem;
    }
}
