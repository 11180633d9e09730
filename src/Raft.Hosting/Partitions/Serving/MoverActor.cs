using Akka.Event;
using Raft.Partitions.Client;
using Raft.Partitions.Messages;
using Raft.Partitions.Model;

namespace Raft.Partitions.Serving;

/// <summary>To the mover: the map has a split or a merge.</summary>
internal sealed record ReshapingDue : INoSerializationVerificationNeeded;

/// <summary>
/// Carries out splits and merges, a few slots at a time: freeze, copy, decide, conclude. It remembers nothing that counts. So it
/// may die at any step, and the movers of an old and a new leader may run side by side.
/// </summary>
internal sealed class MoverActor(ServerEnvironment environment) : MapActor(environment.Groups)
{
    private bool _isBusy;
    private TimeSpan _calledAt;

    // The rest after a move: the bytes' share of the budget, or a pause after a failure. Frozen slots never wait for it.
    private TimeSpan _pause;

    protected override void OnReceive(object message)
    {
        if (message is not ReshapingDue)
        {
            base.OnReceive(message);
            return;
        }

        _calledAt = Now;
        if (!_isBusy)
        {
            _isBusy = true;
            Refresh(GoOn, Fail);
        }
    }

    private void GoOn()
    {
        var leads = Now - _calledAt < 3 * environment.Settings.Interval;
        switch (Map)
        {
            case { Move: { IsCommitted: null } move }:
                Step(move.From, new FreezeSlots(move.Id, move.Slots), () => Copy(move, 0), reason => Abort(move, reason));
                break;
            case { Move: { IsCommitted: { } isCommitted } move }:
                Conclude(move, isCommitted);
                break;
            case { Reshaping: { } rest } when leads && Map.Find(rest.To)!.IsFounded:
                // No slot is frozen for a target that does not answer.
                Query<Members>(
                    rest.To, new ReadMembers(), _ => Change(new BeginMove(environment.Settings.SlotsPerMove), GoOn, Fail), Fail);
                break;
            default:
                _isBusy = false;
                break;
        }
    }

    private void Copy(SlotMove move, int offset) => Query<Piece>(
        move.From,
        new ReadPiece(move.Id, offset, environment.PieceBytes),
        piece => Command(move.To, new TakePiece(piece), answer => OnTaken(move, piece, answer), reason => Abort(move, reason)),
        reason => Abort(move, reason));

    private void OnTaken(SlotMove move, Piece piece, StepAnswer answer)
    {
        _pause += TimeSpan.FromSeconds((double)piece.Bytes.Length / environment.Settings.MaxBytesPerSecond);
        if (answer.IsDone)
        {
            Change(new DecideMove(move.Id, Commits: true), GoOn, Fail);
        }
        else if (answer.Taken > piece.Offset)
        {
            Copy(move, answer.Taken);
        }
        else
        {
            Abort(move, "the target refuses the copy: a leader has changed, or its state machine has an older version");
        }
    }

    private void Abort(SlotMove move, string reason)
    {
        Log.Warning("{0} cannot copy slots from partition {1} to {2}, and tries again: {3}", Name, move.From, move.To, reason);
        _pause += 5 * environment.Settings.Interval;
        Change(new DecideMove(move.Id, Commits: false), GoOn, Fail);
    }

    // The partition that will serve the slots comes first: clients wait for it, and the other one drops its data.
    private void Conclude(SlotMove move, bool isCommitted)
    {
        var (owner, other) = isCommitted ? (move.To, move.From) : (move.From, move.To);
        var conclude = new ConcludeMove(move.Id, isCommitted);
        Step(owner, conclude, () => Step(other, conclude, () => Change(new EndMove(move.Id), Rest, Fail), Fail), Fail);
    }

    private void Step(int partition, PartitionCommand command, Action then, Action<string> failed) =>
        Command(partition, command, answer =>
        {
            if (answer.IsDone)
            {
                then();
            }
            else
            {
                failed($"partition {partition} refuses {command.GetType().Name}");
            }
        }, failed);

    private void Rest()
    {
        After(_pause, nameof(Rest), GoOn);
        _pause = TimeSpan.Zero;
    }

    private void Fail(string reason)
    {
        Log.Warning("A split or merge of {0} waits: {1}", Name, reason);
        _isBusy = false;
    }
}
