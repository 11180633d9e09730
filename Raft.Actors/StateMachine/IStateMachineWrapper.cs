namespace Raft.Actors.StateMachine;

/// <summary>A state machine of the library that runs an application's. The group is identified by the application's.</summary>
internal interface IStateMachineWrapper
{
    IStateMachine Inner { get; }
}
