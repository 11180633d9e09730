using Raft.Locks.Messages;

namespace Raft.Locks;

/// <summary>
/// Thrown when the coordinator rejects a command, which then has no effect. The message gives the reason and the remedy.
/// </summary>
public sealed class CoordinationException : Exception
{
    internal CoordinationException(string message)
        : base(message)
    {
    }

    /// <summary>The coordinator's rejection; null if the cause is another.</summary>
    internal Refused? Refusal { get; private init; }

    internal static CoordinationException From(CoordinationResult result) => result switch
    {
        Refused refused => new(refused.Reason) { Refusal = refused },
        Expired => new("The owner has expired in the group"),
        _ => new($"The coordinator returned the unexpected result {result}; check that all servers run the same version"),
    };
}
