namespace Raft;

/// <summary>
/// A built-in state machine that wraps an application's state machine. The group's state machine name, which all servers must
/// agree on, is taken from the wrapped one.
/// </summary>
internal interface IStateMachineWrapper
{
    IStateMachine Inner { get; }
}
