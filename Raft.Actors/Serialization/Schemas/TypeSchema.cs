using System.IO.Hashing;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>The rule by which two <see cref="TypeSchema"/>s are compared. The values are stored.</summary>
internal enum SchemaKind : byte
{
    /// <summary>A type whose name must not change: a scalar, a collection or a composite key.</summary>
    Exact = 0,

    /// <summary>An integer of any width, or a decimal in JSON. Decoding fails for a value that does not fit.</summary>
    Integer = 1,

    Enum = 2,

    /// <summary>An object with properties. It has a name only if it is a typed ID.</summary>
    Object = 3,

    /// <summary>A typed ID in a key, which has the bytes of its only part.</summary>
    KeyWrapper = 4,

    /// <summary>A converter's value, whose name must not change. Its part describes the converter's input.</summary>
    Converted = 5,
}

/// <summary>The role of a <see cref="SchemaMember"/> in its type. The values are stored.</summary>
internal enum MemberRole : byte
{
    /// <summary>A part that every type of this name has, such as a list's items.</summary>
    Part = 0,

    Property = 1,

    RemovedProperty = 3,

    /// <summary>A property that is computed, or marked as not stored.</summary>
    ComputedProperty = 4,

    DerivedType = 5,
    EnumMember = 6,
}

/// <summary>An edge of a <see cref="TypeSchema"/>.</summary>
/// <param name="Role">What it stands for.</param>
/// <param name="Name">Its stored name, or a derived type's discriminator.</param>
/// <param name="Type">Its type; <see cref="TypeSchema.None"/> if it holds no data.</param>
internal sealed record SchemaMember(MemberRole Role, string Name, TypeSchema Type)
{
    /// <summary>An enum member's number, a class's name, or the position of a converter's field.</summary>
    public string Value { get; init; } = string.Empty;

    /// <summary>The options that decide a property's value besides its type, such as its comparer.</summary>
    public string Format { get; init; } = string.Empty;

    /// <summary>Whether it is a nullable struct.</summary>
    public bool AllowsNull { get; init; }

    /// <summary>Whether a stored null is read as an empty string or collection.</summary>
    public bool ReplacesNull { get; init; }

    /// <summary>The names of the elements of all tuples in its type, which are stored by position.</summary>
    public ImmutableArray<string> TupleNames { get; init; } = [];

    /// <summary>The <see cref="PropertyDefault.Text"/> of a row's property. Only a declared one is part of the ID.</summary>
    public string Default { get; init; } = string.Empty;

    /// <summary>The source of <see cref="Default"/>; null in another release's schema.</summary>
    public PropertyDefault? Initializer { get; init; }

    /// <summary>Whether the name comes from <see cref="PayloadNameAttribute"/>, and so means the stored values.</summary>
    public bool IsNameDeclared { get; init; }

    public bool IsStored => Role == MemberRole.Property;
}

/// <summary>
/// Describes how a declared type is stored, without referring to it, so that another release can compare its own. Recursive types
/// form cycles. A schema does not change once its creator has returned it.
/// </summary>
internal sealed class TypeSchema(SchemaKind kind, string name)
{
    /// <summary>The name of the part that describes a collection's items, or a dictionary's values.</summary>
    public const string Items = "[]";

    /// <summary>The name of the part that describes a dictionary's keys.</summary>
    public const string Keys = "[key]";

    private readonly List<SchemaMember> _members = [];
    private readonly Dictionary<string, SchemaMember> _byName = new(StringComparer.Ordinal);

    public static TypeSchema None { get; } = new(SchemaKind.Exact, string.Empty);

    public SchemaKind Kind => kind;

    public string Name => name;

    public IReadOnlyList<SchemaMember> Members => _members;

    /// <summary>The serialized schema without its defaults. It is the same in every process with these types.</summary>
    public ReadOnlyMemory<byte> Bytes => Structure.Bytes;

    /// <summary>The hash of <see cref="Bytes"/>.</summary>
    public ulong Id => Structure.Id;

    /// <summary>The serialized schema with its defaults, and the hash under which a state stores it.</summary>
    public EncodedSchema Stored => field ??= Encode(withDefaults: true);

    private EncodedSchema Structure => field ??= Encode(withDefaults: false);

    /// <exception cref="InvalidDataException">The bytes are not a schema.</exception>
    public static TypeSchema Decode(ReadOnlySpan<byte> bytes)
    {
        using var reader = new BinaryReader(new MemoryStream(bytes.ToArray()));
        try
        {
            var types = ReadList(reader, () => new TypeSchema((SchemaKind)reader.ReadByte(), reader.ReadString()));
            foreach (var type in types)
            {
                ReadList(reader, () => ReadMember(reader, types)).ForEach(member => type.Add(member));
            }

            return types[0];
        }
        catch (Exception cause) when (cause is IOException or FormatException or ArgumentOutOfRangeException)
        {
            throw new InvalidDataException($"a schema is malformed: {cause.Message}", cause);
        }
    }

    public TypeSchema Add(SchemaMember member)
    {
        _members.Add(member);
        _byName.TryAdd(member.Name, member);
        return this;
    }

    public TypeSchema AddPart(string part, TypeSchema type) => Add(new SchemaMember(MemberRole.Part, part, type));

    public SchemaMember? Find(string member) => _byName.GetValueOrDefault(member);

    /// <summary>Returns this schema and all within it, each with its position in the encoding.</summary>
    public OrderedDictionary<TypeSchema, int> FindReachable()
    {
        var types = new OrderedDictionary<TypeSchema, int> { [this] = 0 };
        for (var i = 0; i < types.Count; i++)
        {
            types.GetAt(i).Key._members.ForEach(member => types.TryAdd(member.Type, types.Count));
        }

        return types;
    }

    public override string ToString() => kind switch
    {
        SchemaKind.Enum => "an enum",
        SchemaKind.Object when name.Length == 0 => "an object",
        _ => name,
    };

    private static List<T> ReadList<T>(BinaryReader reader, Func<T> read)
    {
        // The count may be forged, so it does not size the list.
        var items = new List<T>();
        for (var remaining = reader.Read7BitEncodedInt(); remaining > 0; remaining--)
        {
            items.Add(read());
        }

        return items;
    }

    private static SchemaMember ReadMember(BinaryReader reader, List<TypeSchema> types) =>
        new((MemberRole)reader.ReadByte(), reader.ReadString(), types[reader.Read7BitEncodedInt()])
        {
            Value = reader.ReadString(),
            Format = reader.ReadString(),
            Default = reader.ReadString(),
            AllowsNull = reader.ReadBoolean(),
            ReplacesNull = reader.ReadBoolean(),
            TupleNames = [.. ReadList(reader, reader.ReadString)],
        };

    private static void WriteMember(BinaryWriter writer, SchemaMember member, int typePosition, bool withDefault)
    {
        writer.Write((byte)member.Role);
        writer.Write(member.Name);
        writer.Write7BitEncodedInt(typePosition);
        writer.Write(member.Value);
        writer.Write(member.Format);
        var isStructural = member.Default is PropertyDefault.Required or [PropertyDefault.DeclaredMark, ..];
        writer.Write(withDefault || isStructural ? member.Default : string.Empty);
        writer.Write(member.AllowsNull);
        writer.Write(member.ReplacesNull);
        writer.Write7BitEncodedInt(member.TupleNames.Length);
        foreach (var element in member.TupleNames)
        {
            writer.Write(element);
        }
    }

    private EncodedSchema Encode(bool withDefaults)
    {
        var types = FindReachable();
        using var stream = new MemoryStream();
        using var writer = new BinaryWriter(stream);
        writer.Write7BitEncodedInt(types.Count);
        foreach (var type in types.Keys)
        {
            writer.Write((byte)type.Kind);
            writer.Write(type.Name);
        }

        foreach (var type in types.Keys)
        {
            writer.Write7BitEncodedInt(type._members.Count);
            type._members.ForEach(member => WriteMember(writer, member, types[member.Type], withDefaults));
        }

        var bytes = stream.ToArray();
        return new EncodedSchema(bytes, XxHash64.HashToUInt64(bytes));
    }
}

/// <summary>A serialized <see cref="TypeSchema"/>, and its hash.</summary>
internal sealed record EncodedSchema(byte[] Bytes, ulong Id);
