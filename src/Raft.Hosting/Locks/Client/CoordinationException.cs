using System.Globalization;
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

    // A rejection carries only a string, so IsNameRefused and MaxPermits parse the message. Every release must use the same
    // wording, which RaftLockProviderTests checks.
    internal bool IsNameRefused => Message.StartsWith("a name has ", StringComparison.Ordinal);

    /// <summary>The group's limit of permits per resource, if more were requested; otherwise null.</summary>
    internal int? MaxPermits => Message.Split(' ') is ["permits", "=", _, "use", "1", "to", var text]
        && int.TryParse(text, CultureInfo.InvariantCulture, out var limit) && limit > 0 ? limit : null;

    internal static CoordinationException From(CoordinationResult result) => new(result switch
    {
        Refused refused => refused.Reason,
        Expired => "The owner has expired in the group",
        _ => $"The coordinator returned the unexpected result {result}; check that all servers run the same version",
    });
}
