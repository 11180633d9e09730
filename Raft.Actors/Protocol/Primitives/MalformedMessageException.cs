using System.Runtime.Serialization;

namespace Raft.Actors.Protocol.Primitives;

/// <summary>
/// Thrown when bytes do not match their manifest: they are truncated, corrupt, malicious or in an unknown format. It derives
/// from <see cref="SerializationException"/> because Akka.Remote keeps the association up for that type and tears it down for
/// most others.
/// </summary>
internal sealed class MalformedMessageException : SerializationException
{
    /// <summary>Creates the exception with a message.</summary>
    public MalformedMessageException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception with a message and an inner exception.</summary>
    public MalformedMessageException(string message, Exception cause)
        : base(message, cause)
    {
    }
}
