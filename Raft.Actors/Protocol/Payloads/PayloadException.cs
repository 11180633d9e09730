using System.Runtime.Serialization;
using Raft.Actors.Protocol.Payloads;

namespace Raft;

/// <summary>
/// The exception thrown when a command, query or result cannot be serialized or deserialized: its type is not listed in
/// <c>raft.types</c>, it is too large or too deeply nested, or its data is malformed.
/// </summary>
/// <remarks>
/// It derives from <see cref="SerializationException"/> because Akka.Remote keeps the association up for that type and tears
/// it down for most others.
/// </remarks>
internal sealed class PayloadException : SerializationException
{
    /// <summary>Creates the exception with a message.</summary>
    /// <param name="message">The error message.</param>
    public PayloadException(string message)
        : base(message)
    {
    }

    /// <summary>Creates the exception with a message and an inner exception.</summary>
    /// <param name="message">The error message.</param>
    /// <param name="cause">The exception that caused this one.</param>
    public PayloadException(string message, Exception cause)
        : base(message, cause)
    {
    }

    /// <summary>Creates the exception for an object whose encoded form is too large.</summary>
    /// <param name="size">The encoded size in bytes.</param>
    /// <param name="limit">The maximum size in bytes.</param>
    public PayloadException(long size, long limit)
        : base($"the encoded object is {size} bytes, which exceeds the limit of {limit}")
    {
        Size = size;
    }

    /// <summary>
    /// Creates the exception for an object that cannot be serialized because its type is not listed in <c>raft.types</c>.
    /// </summary>
    /// <param name="type">The object's type.</param>
    /// <returns>An exception whose message gives the entry to add.</returns>
    public static PayloadException NotListed(Type type)
    {
        var listing = $"add '{type.FullName}, {type.Assembly.GetName().Name}' to raft.types on every server and client";
        return new(Contracts.IsTypedRequest(type)
            ? $"the type '{type}' is not listed; add a handler for it to the state machine, or, if this process does not know "
                + $"the state machine's class, {listing}"
            : $"the type '{type}' is not listed; {listing}");
    }

    /// <summary>Creates the exception for a received object whose type is not listed in <c>raft.types</c>.</summary>
    /// <param name="name">The type's name in the payload.</param>
    /// <returns>An exception whose message names the type.</returns>
    public static PayloadException NotListed(string name) => new(
        $"the type '{name}' is not listed in raft.types; if it was renamed, specify its old name with [PayloadName]")
    {
        UnlistedName = name,
    };

    /// <summary>The name in a received payload, if its type is not listed; otherwise <see langword="null"/>.</summary>
    public string? UnlistedName { get; private init; }

    /// <summary>The encoded size in bytes if the object was too large; otherwise <see langword="null"/>.</summary>
    public long? Size { get; }
}
