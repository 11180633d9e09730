namespace Raft.Actors.StateMachine;

/// <summary>
/// A built-in state machine that wraps an application's state machine. The inner one determines the group's state machine
/// identity.
/// </summary>
internal interface IStateMachineWrapper
{
    IStateMachine Inner { get; }
}
