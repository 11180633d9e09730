namespace Raft.Actors.StateMachine.Replica;

/// <summary>
/// Ends a transaction that may succeed later, because the group's condition prevents it and not its handler. Nothing is logged,
/// so a retry runs the handler again.
/// </summary>
internal sealed class CommandRefusedException(RaftFailure refusal) : Exception(refusal.Message)
{
    public RaftFailure Refusal => refusal;
}
