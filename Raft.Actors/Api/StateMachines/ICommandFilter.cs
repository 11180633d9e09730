namespace Raft;

/// <summary>A state machine that knows which commands it cannot apply, so that the leader keeps them out of the log.</summary>
internal interface ICommandFilter
{
    /// <summary>
    /// Returns the reason why a command must be refused, or null. The leader calls it on its own thread, so it must not read the
    /// state, and must not throw.
    /// </summary>
    /// <param name="command">A <c>ReadOnlyMemory&lt;byte&gt;</c> if the command was sent as bytes, else the object.</param>
    string? GetRejection(object command);
}
