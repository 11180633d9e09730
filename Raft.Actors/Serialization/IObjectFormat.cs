using System.Text;

namespace Raft.Actors.Serialization;

/// <summary>A type whose objects are carried by name.</summary>
/// <param name="Name">Its name, as it stands in payloads.</param>
/// <param name="Hash">
/// The hash that stands for the type when servers announce their capabilities. It covers all that a reader must share with the
/// writer.
/// </param>
public record CarriedType(string Name, ulong Hash)
{
    /// <summary>A type of which a reader must know no more than the name.</summary>
    public CarriedType(string name)
        : this(name, HashOf(name))
    {
    }

    /// <summary>Hashes the description of a type. The result is the same in every process and release.</summary>
    public static ulong HashOf(string description) => Abilities.Hash(Encoding.UTF8.GetBytes(description));
}

/// <summary>The extension point through which the package Raft.Hyperion adds a format for objects.</summary>
public interface IObjectFormats
{
    /// <summary>Creates a format for these types and the built-in ones.</summary>
    /// <param name="types">The listed types, in order.</param>
    /// <exception cref="Exception">A listed type cannot be carried; the message says why.</exception>
    IObjectFormat Of(ImmutableArray<Type> types);
}

/// <summary>Turns objects of listed types into bytes and back. Safe for use by several threads at once.</summary>
public interface IObjectFormat
{
    /// <summary>The types that can be read.</summary>
    IEnumerable<CarriedType> Types { get; }

    /// <summary>Serializes an object into at most <paramref name="maxBytes"/> bytes.</summary>
    /// <exception cref="PayloadException">The object cannot be carried: an unlisted type, too large, too deep.</exception>
    byte[] Write(object value, int maxBytes);

    /// <summary>Deserializes an object.</summary>
    /// <exception cref="PayloadException">The bytes make no sense or contain a type that is not listed.</exception>
    object Read(ReadOnlyMemory<byte> bytes);

    /// <summary>The types that a reader of an object must have, also where they are not listed here.</summary>
    /// <param name="bytes">The bytes that <see cref="Write"/> made, here or on another server.</param>
    IReadOnlyList<CarriedType> TypesIn(ReadOnlySpan<byte> bytes);
}
