using System.Buffers.Binary;
using System.Text;

namespace Raft.Hyperion;

/// <summary>
/// Validates a payload in Hyperion 0.12.2's wire format without deserializing it, and rejects input that is unsafe to pass to
/// Hyperion.
/// </summary>
/// <remarks>
/// Hyperion allocates an array of whatever length a message declares (seven bytes can cost 1.9 GB), and loads types by the
/// names that it finds. It recurses for each level of nesting, so 100 KB of nested objects crash the process with a stack
/// overflow. None of this can be caught or bounded from outside, because a stream cannot distinguish a length from any other
/// number. The inspector therefore runs first: every type must be allowed, every length and count must fit in the remaining
/// bytes, the nesting depth is limited, and the object must end exactly where the bytes do.
/// <para>It also runs after serialization, so that a command with an unsupported type, or with an unlisted object in a field,
/// is rejected at the sender instead of on each replica.</para>
/// </remarks>
internal ref struct PayloadInspector
{
    /// <summary>The maximum nesting depth. It is a constant, because all replicas must reject the same payloads.</summary>
    public const int MaxDepth = 100;

    /// <summary>The manifest byte that precedes a type name.</summary>
    public const byte NamedType = 255;

    private const byte Null = 0;
    private const byte EmptyObject = 1;
    private const byte ByteArray = 9;
    private const byte TypeValue = 16;
    private const byte PrimitiveArray = 252;
    private const byte TypeIndex = 254;
    private const byte LongString = 255;
    private const int MaxNameLength = 1024;

    private static readonly PayloadPrimitive?[] Primitives =
        [.. Enumerable.Range(0, 256).Select(static manifest => PayloadPrimitive.Of((byte)manifest))];

    private readonly ReadOnlySpan<byte> _bytes;
    private readonly PayloadTypes _types;
    private List<PayloadShape>? _named;
    private int _position;

    private PayloadInspector(ReadOnlySpan<byte> bytes, PayloadTypes types)
    {
        _bytes = bytes;
        _types = types;
    }

    private readonly int Remaining => _bytes.Length - _position;

    /// <summary>Validates one serialized object.</summary>
    /// <returns>The types that the payload names, at any depth.</returns>
    /// <exception cref="PayloadException">The payload is unsafe or malformed.</exception>
    public static IReadOnlyList<PayloadShape> Inspect(ReadOnlySpan<byte> bytes, PayloadTypes types)
    {
        var inspector = new PayloadInspector(bytes, types);
        inspector.InspectRoot();
        if (inspector.Remaining > 0)
        {
            throw new PayloadException($"{inspector.Remaining} bytes are left over after the object");
        }

        return inspector._named is { } named ? named : [];
    }

    /// <summary>
    /// Returns the name of the root object's type, whether it is listed or not; empty if the payload has none.
    /// </summary>
    public static string OutermostName(ReadOnlySpan<byte> bytes)
    {
        const int Start = 1 + sizeof(int);
        if (bytes.Length < Start || bytes[0] != NamedType)
        {
            return string.Empty;
        }

        var length = BinaryPrimitives.ReadInt32LittleEndian(bytes[1..]);
        return length >= 0 && length <= Math.Min(bytes.Length - Start, MaxNameLength)
            ? Encoding.UTF8.GetString(bytes.Slice(Start, length))
            : string.Empty;
    }

    private void InspectRoot()
    {
        if (Remaining > 0 && Primitives[_bytes[0]] is { } primitive && !_types.IsAllowedAsPayload(primitive.Type))
        {
            throw new PayloadException($"the type '{primitive.Type}' is not listed in raft.types");
        }

        // An instance of System.Object itself is allowed in a field, but not as the whole payload.
        if (Remaining > 0 && _bytes[0] == EmptyObject)
        {
            throw new PayloadException($"the type '{typeof(object)}' is not listed in raft.types");
        }

        InspectValue(0);
    }

    private void InspectValue(int depth)
    {
        if (depth > MaxDepth)
        {
            throw new PayloadException($"objects are nested more than {MaxDepth} deep");
        }

        var manifest = ReadByte();
        if (Primitives[manifest] is { } primitive)
        {
            InspectContent(primitive);
            return;
        }

        switch (manifest)
        {
            case Null or EmptyObject:
                break;
            case ByteArray:
                Skip(ReadInt32());
                break;
            case PrimitiveArray:
                InspectArray();
                break;
            case NamedType:
                InspectContent(ReadTypeName(), depth);
                break;
            case TypeIndex:
                InspectContent(ReadTypeIndex(), depth);
                break;
            case TypeValue:
                throw new PayloadException("the type 'System.Type' cannot be serialized");
            default:
                throw new PayloadException($"the manifest {manifest} is unknown");
        }
    }

    private void InspectContent(PayloadShape shape, int depth)
    {
        if (shape.IsCounted)
        {
            // Each value takes at least one byte, for its manifest.
            var count = ReadInt32();
            if (count < 0 || count > Remaining)
            {
                throw new PayloadException($"a collection declares {count} elements, but only {Remaining} bytes remain");
            }

            for (var i = 0; i < count; i++)
            {
                InspectValue(depth + 1);
            }

            return;
        }

        foreach (var field in shape.Fields)
        {
            if (field is null)
            {
                InspectValue(depth + 1);
            }
            else
            {
                InspectContent(field);
            }
        }
    }

    private void InspectContent(PayloadPrimitive primitive) => Skip(primitive.Size > 0 ? primitive.Size : ReadStringLength());

    private void InspectArray()
    {
        var element = Primitives[ReadByte()] ?? throw new PayloadException("an array has an unknown element type");
        var count = ReadInt32();
        if (count < 0 || count > Remaining)
        {
            throw new PayloadException($"a collection declares {count} elements, but only {Remaining} bytes remain");
        }

        if (element.Size > 0)
        {
            Skip((long)count * element.Size);
            return;
        }

        for (var i = 0; i < count; i++)
        {
            Skip(ReadStringLength());
        }
    }

    private PayloadShape ReadTypeName()
    {
        var length = ReadInt32();
        if (length < 0 || length > Math.Min(Remaining, MaxNameLength))
        {
            throw new PayloadException($"a type name has the invalid length {length}");
        }

        Span<char> characters = stackalloc char[MaxNameLength];
        var bytes = _bytes.Slice(_position, length);
        var name = characters[..Encoding.UTF8.GetChars(bytes, characters)];
        _position += length;
        var shape = _types.Find(name) ?? throw new PayloadException($"the type '{name}' is not listed in raft.types");
        (_named ??= []).Add(shape);
        return shape;
    }

    private PayloadShape ReadTypeIndex()
    {
        var index = BinaryPrimitives.ReadUInt16LittleEndian(Skip(sizeof(ushort)));
        return _named is not null && index < _named.Count
            ? _named[index]
            : throw new PayloadException("a type index refers to a type that was not named earlier");
    }

    private int ReadStringLength() => ReadByte() switch
    {
        0 => 0,
        LongString => ReadInt32(),
        var length => length - 1,
    };

    private byte ReadByte() => Skip(1)[0];

    private int ReadInt32() => BinaryPrimitives.ReadInt32LittleEndian(Skip(sizeof(int)));

    private ReadOnlySpan<byte> Skip(long count)
    {
        if (count < 0 || count > Remaining)
        {
            throw new PayloadException("the bytes end in the middle of an object");
        }

        var span = _bytes.Slice(_position, (int)count);
        _position += (int)count;
        return span;
    }
}
