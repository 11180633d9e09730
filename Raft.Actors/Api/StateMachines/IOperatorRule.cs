namespace Raft;

/// <summary>A built-in state machine with commands that administer the cluster, such as a new quota.</summary>
internal interface IOperatorRule
{
    /// <summary>
    /// Returns whether a command requires <see cref="Role.Operate"/>. The leader calls it on its own thread, so it must look only
    /// at its argument, and must not throw.
    /// </summary>
    bool RequiresOperator(ReadOnlySpan<byte> command);
}
