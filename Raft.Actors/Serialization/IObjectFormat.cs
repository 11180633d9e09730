using System.Text;

namespace Raft.Actors.Serialization;

/// <summary>A type whose objects are carried by name.</summary>
/// <param name="Name">Its name, as it stands in payloads.</param>
/// <param name="Hash">
/// The hash that stands for the type in announcements (<see cref="Abilities"/>). It covers all that a reader must share with the
/// writer.
/// </param>
internal record CarriedType(string Name, ulong Hash)
{
    /// <summary>A type of which a reader must know no more than the name.</summary>
    public CarriedType(string name)
        : this(name, Abilities.Hash(Encoding.UTF8.GetBytes(name)))
    {
    }
}

/// <summary>A package's addition: another way to write objects.</summary>
internal interface IObjectFormats
{
    /// <summary>A format for these types, and what goes without saying.</summary>
    /// <param name="types">The listed types, in order.</param>
    /// <exception cref="Exception">A listed type cannot be carried; the message says why.</exception>
    IObjectFormat Of(ImmutableArray<Type> types);
}

/// <summary>Turns objects of listed types into bytes and back. Safe for use by several threads at once.</summary>
internal interface IObjectFormat
{
    /// <summary>The types that can be read.</summary>
    IEnumerable<CarriedType> Types { get; }

    /// <exception cref="PayloadException">The object cannot be carried: an unlisted type, too large, too deep.</exception>
    byte[] Write(object value, int maxBytes);

    /// <exception cref="PayloadException">The bytes make no sense or contain a type that is not listed.</exception>
    object Read(ReadOnlyMemory<byte> bytes);

    /// <summary>The types that a reader of an object must have, also where they are not listed here.</summary>
    /// <param name="bytes">The bytes that <see cref="Write"/> made, here or on another server.</param>
    IReadOnlyList<CarriedType> TypesIn(ReadOnlySpan<byte> bytes);
}
