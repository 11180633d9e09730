namespace Raft;

/// <summary>Lets a built-in state machine delay snapshots while it receives a state through the log.</summary>
internal interface IStagingStateMachine
{
    /// <summary>Whether it holds bytes that every snapshot would have to repeat, until they are installed or dropped.</summary>
    bool IsStaging { get; }
}
