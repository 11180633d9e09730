using System.Text;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>Identifies a payload type that is serialized by name, or one of its properties or enum members.</summary>
/// <param name="Name">The type's name in serialized payloads.</param>
/// <param name="Hash">
/// The hash that represents the type when servers announce their capabilities. It covers everything on which reader and
/// writer must agree.
/// </param>
internal record CarriedType(string Name, ulong Hash)
{
    /// <summary>Creates a type whose hash covers only its name.</summary>
    /// <param name="name">The type's name in serialized payloads.</param>
    public CarriedType(string name)
        : this(name, HashOf(name))
    {
    }

    /// <summary>Hashes the description of a type.</summary>
    /// <param name="description">The type's name, plus anything else on which reader and writer must agree.</param>
    /// <returns>A hash that is the same in every process and release.</returns>
    public static ulong HashOf(string description) => Capabilities.Hash(Encoding.UTF8.GetBytes(description));
}

/// <summary>The extension point through which the Raft.Hyperion package provides an object serialization format.</summary>
internal interface IObjectFormats
{
    /// <summary>Creates a format that supports the given types and the built-in ones.</summary>
    /// <param name="types">The types listed in <c>raft.types</c>, in sorted order.</param>
    /// <returns>The format.</returns>
    /// <exception cref="Exception">A listed type is not supported; the message gives the reason.</exception>
    IObjectFormat Of(ImmutableArray<Type> types);
}

/// <summary>
/// Serializes and deserializes objects of the types listed in <c>raft.types</c>. Implementations must be thread-safe.
/// </summary>
internal interface IObjectFormat
{
    /// <summary>The types that this format can deserialize.</summary>
    IEnumerable<CarriedType> Types { get; }

    /// <summary>Serializes an object.</summary>
    /// <param name="value">The object to serialize.</param>
    /// <param name="maxBytes">The maximum size of the result in bytes.</param>
    /// <returns>The serialized object.</returns>
    /// <exception cref="PayloadException">
    /// The object's type is not listed, or the object is too large or too deeply nested.
    /// </exception>
    byte[] Write(object value, int maxBytes);

    /// <summary>Deserializes an object.</summary>
    /// <param name="bytes">The output of <see cref="Write"/>.</param>
    /// <returns>The deserialized object.</returns>
    /// <exception cref="PayloadException">The data is malformed or contains a type that is not listed.</exception>
    object Read(ReadOnlyMemory<byte> bytes);

    /// <summary>Determines the types that a reader needs in order to deserialize an object.</summary>
    /// <param name="bytes">The output of <see cref="Write"/>, from this or another server.</param>
    /// <returns>The required types, including those that are not listed on this server.</returns>
    IReadOnlyList<CarriedType> TypesIn(ReadOnlySpan<byte> bytes);
}
