namespace Raft;

/// <summary>A state machine that lists its messages for <c>RaftSystem.Create</c>, as a <c>TypedStateMachine</c> does.</summary>
public interface IMessageTypeSource
{
    /// <summary>The types of its commands, queries and results.</summary>
    ImmutableArray<Type> MessageTypes { get; }
}
