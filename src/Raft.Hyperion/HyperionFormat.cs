using System.Collections.Immutable;
using System.Runtime.InteropServices;
using System.Text;
using Hyperion;
using Raft.Actors.Protocol.Payloads;

namespace Raft.Hyperion;

/// <summary>The factory of <see cref="HyperionFormat"/> instances. The core library loads it by its type name.</summary>
internal sealed class HyperionFormats : IObjectFormats
{
    /// <inheritdoc />
    public IObjectFormat Of(ImmutableArray<Type> types) => new HyperionFormat(types);
}

/// <summary>
/// Serializes objects of the types listed in <c>raft.types</c> with Hyperion. Every payload is validated before Hyperion
/// reads it. A header lists the types that a reader needs, each as a hash that covers its fields, because Hyperion writes no
/// field names and would silently assign values to the wrong fields. An object that does not survive a round trip is refused.
/// </summary>
internal sealed class HyperionFormat : IObjectFormat
{
    // Bounds the time and the memory that one object costs. A command of the default maximum size has a tenth as many.
    private const int MaxValues = 1_000_000;

    private readonly PayloadTypes _types;
    private readonly Serializer _hyperion;

    public HyperionFormat(ImmutableArray<Type> types)
    {
        _types = new PayloadTypes(types);
        _hyperion = CreateSerializer(_types);
    }

    /// <inheritdoc />
    public IEnumerable<CarriedType> Types => _types.WithFields;

    /// <inheritdoc />
    public byte[] Write(object value, int maxBytes)
    {
        if (!_types.IsAllowedAsPayload(value.GetType()))
        {
            throw PayloadException.NotListed(value.GetType());
        }

        using var stream = new PayloadStream(maxBytes);
        try
        {
            var original = ObjectGraph.Describe(value, _types, MaxValues);
            _hyperion.Serialize(value, stream);

            // Allocate the exact size, because the payload may stay in the log for a long time.
            byte[] bytes = [.. HyperionHeader.Of(PayloadInspector.Inspect(stream.Bytes.Span, _types)), .. stream.Bytes.Span];
            return ObjectGraph.FindDifference(original, ObjectGraph.Describe(Read(bytes), _types, MaxValues)) is { } changed
                ? throw new PayloadException(
                    $"Hyperion would change a '{changed}' in it (its value, order or comparer); use a list, an array, or a "
                    + "collection with the default comparer")
                : bytes;
        }
        catch (Exception) when (stream.Written > maxBytes)
        {
            throw new PayloadException(stream.Written, maxBytes);
        }
        catch (Exception cause)
        {
            throw new PayloadException($"an object of the type '{value.GetType()}' cannot be serialized: {cause.Message}", cause);
        }
    }

    /// <inheritdoc />
    public object Read(ReadOnlyMemory<byte> bytes)
    {
        var header = HyperionHeader.Read(bytes.Span);
        foreach (var type in header.Types)
        {
            if (_types.Find(type) is null)
            {
                throw UnknownType(PayloadInspector.OutermostName(bytes.Span[header.Length..]));
            }
        }

        bytes = bytes[header.Length..];
        if (!header.Types.SequenceEqual(HyperionHeader.TypesOf(PayloadInspector.Inspect(bytes.Span, _types))))
        {
            throw new PayloadException("the object's types do not match its header");
        }

        if (!MemoryMarshal.TryGetArray(bytes, out var segment))
        {
            segment = bytes.ToArray();
        }

        try
        {
            using var stream = new MemoryStream(segment.Array!, segment.Offset, segment.Count, writable: false);
            return _hyperion.Deserialize(stream) ?? throw new PayloadException("the object is null");
        }
        catch (Exception cause) when (cause is not PayloadException)
        {
            throw new PayloadException($"failed to deserialize the object: {cause.Message}", cause);
        }
    }

    /// <inheritdoc />
    public IReadOnlyList<CarriedType> TypesIn(ReadOnlySpan<byte> bytes)
    {
        var header = HyperionHeader.Read(bytes);
        var outermost = PayloadInspector.OutermostName(bytes[header.Length..]);
        return [.. header.Types.Select(type => _types.Find(type) ?? new CarriedType(outermost, type))];
    }

    private PayloadException UnknownType(string outermost) => _types.Find(outermost) is null
        ? PayloadException.NotListed(outermost)
        : new PayloadException(
            $"the type '{outermost}', or a type that it contains, is not listed here or has different properties than where "
            + "the object was written. Hyperion can read an object only with the properties that it was written with: undo "
            + "the change, put the new properties in a new type, or serialize objects as JSON (raft.object-formats)");

    private static Serializer CreateSerializer(PayloadTypes types)
    {
        // Hyperion's knownTypes option is not used. It writes a type as a list position instead of a name, so a server with a
        // longer or reordered list would read payloads, including old journals, as the wrong types. Object references are not
        // preserved, because Hyperion treats equal objects as the same instance.
        var serializer = new Serializer(new SerializerOptions(
            versionTolerance: false,
            preserveObjectReferences: false,
            surrogates: null,
            serializerFactories: null,
            knownTypes: null,
            ignoreISerializable: true,
            packageNameOverrides: null,
            disallowUnsafeTypes: true,
            typeFilter: types));

        // Hyperion generates a type's serializer on first use, and if that fails on one thread, all other threads wait
        // forever. Generate them now, so that an unsupported type is a configuration error.
        foreach (var type in types.Types)
        {
            serializer.GetSerializerByType(type).GetElementType();
            var name = Encoding.UTF8.GetBytes(PayloadShape.NameOf(type));
            using var manifest = new MemoryStream([PayloadInspector.NamedType, .. BitConverter.GetBytes(name.Length), .. name]);
            serializer.GetDeserializerByManifest(manifest, serializer.GetDeserializerSession());
        }

        return serializer;
    }
}
