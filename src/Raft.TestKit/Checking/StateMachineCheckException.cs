namespace Raft.TestKit;

/// <summary>
/// The exception thrown when a state machine fails a check. The message names the violated rule, where the violation
/// occurred, and the usual cause.
/// </summary>
public sealed class StateMachineCheckException : Exception
{
    internal StateMachineCheckException(string message, Exception? cause)
        : base(message, cause)
    {
    }
}
