namespace Raft;

/// <summary>A state machine of the library. The group's level keeps its behavior the same in every release.</summary>
internal interface IBuiltInStateMachine;
