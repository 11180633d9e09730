using System.Collections.Frozen;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Api.Json;

namespace Raft.Actors.Protocol.Serialization;

/// <summary>
/// Serializes an object as its type name followed by JSON: <c>Bank.Deposit {"Account":"ann","Amount":5}</c>. Old and new
/// releases can read each other's payloads (<see cref="JsonContract"/>). The name only selects among the listed types; no
/// other type is ever loaded.
/// </summary>
internal sealed class JsonFormat : IObjectFormat
{
    private const byte NameSeparator = (byte)' ';
    private const int MaxNameLength = 512;

    private readonly FrozenDictionary<Type, JsonType> _byType;
    private readonly FrozenDictionary<JsonMember, CarriedType> _members;
    private readonly FrozenDictionary<string, JsonType>.AlternateLookup<ReadOnlySpan<char>> _byName;

    /// <summary>Creates the format.</summary>
    /// <param name="listed">
    /// The listed types. Their derived types (<c>JsonDerivedType</c>) are included automatically.
    /// </param>
    /// <exception cref="NotSupportedException">A type cannot be serialized; the message gives the reason.</exception>
    public JsonFormat(ImmutableArray<Type> listed)
    {
        var contract = new JsonContract();
        var elements = listed.Concat(listed.SelectMany(JsonContract.DerivedTypes)).Concat(JsonContract.SimpleTypes).Distinct();
        var types = new List<JsonType>();
        var carried = new HashSet<CarriedType>();
        var shapes = new Dictionary<Type, JsonShape>();
        foreach (var element in elements)
        {
            // Simple types need no validation. Their metadata is created on first use, because it takes 400 JIT compilations.
            var isSimple = JsonContract.SimpleTypes.Contains(element);
            if (!isSimple)
            {
                contract.Require(element);
                JsonShape.Build(contract.GetTypeInfo(element), shapes);
            }

            var name = new CarriedType(NameOf(element));
            var discriminators = isSimple ? [] : contract.DiscriminatorsIn(element);
            carried.Add(name);
            carried.UnionWith(discriminators.Select(discriminator => Derived(name, discriminator)));
            foreach (var type in new[] { element, element.MakeArrayType(), typeof(List<>).MakeGenericType(element) })
            {
                types.Add(new JsonType(NameOf(type), name, type, contract, discriminators.Count > 0));
            }
        }

        if (types.GroupBy(static type => type.Name, StringComparer.Ordinal).FirstOrDefault(static group => group.Count() > 1)
            is { } duplicates)
        {
            throw new NotSupportedException(
                $"{string.Join(" and ", duplicates.Select(static type => type.Type.AssemblyQualifiedName))} have the same "
                + $"name, '{duplicates.Key}'; rename one of them with [PayloadName]");
        }

        _members = shapes.Values.SelectMany(static shape => shape.Members).Distinct()
            .ToFrozenDictionary(static member => member, ToCarried);
        Types = [.. carried.Union(_members.Values)];
        _byType = types.ToFrozenDictionary(static type => type.Type);
        _byName = types.ToFrozenDictionary(static type => type.Name, StringComparer.Ordinal)
            .GetAlternateLookup<ReadOnlySpan<char>>();
    }

    /// <inheritdoc />
    public IEnumerable<CarriedType> Types { get; }

    /// <inheritdoc />
    public byte[] Write(object value, int maxBytes)
    {
        if (!_byType.TryGetValue(value.GetType(), out var type))
        {
            throw PayloadException.NotListed(value.GetType());
        }

        byte[] json;
        try
        {
            json = JsonSerializer.SerializeToUtf8Bytes(value, type.Info);
        }
        catch (Exception cause)
        {
            throw new PayloadException($"failed to serialize an object of type '{type.Type}': {cause.Message}", cause);
        }

        var size = (long)type.Prefix.Length + json.Length;
        return size <= maxBytes ? [.. type.Prefix, .. json] : throw new PayloadException(size, maxBytes);
    }

    /// <inheritdoc />
    public object Read(ReadOnlyMemory<byte> bytes)
    {
        var name = NameIn(bytes.Span);
        var type = Find(name) ?? throw PayloadException.NotListed(Text(name));
        try
        {
            return JsonSerializer.Deserialize(bytes.Span[type.Prefix.Length..], type.Info)
                ?? throw new PayloadException("the object is null");
        }
        catch (Exception cause) when (cause is not PayloadException)
        {
            var location = (cause as JsonException)?.Path is { Length: > 1 } path ? type.Name + path[1..] : type.Name;
            throw new PayloadException(
                $"{location} does not match its type in this release ({JsonContract.ReasonOf(cause)})", cause);
        }
    }

    /// <inheritdoc />
    public IReadOnlyList<CarriedType> TypesIn(ReadOnlySpan<byte> bytes)
    {
        var name = NameIn(bytes);
        if (Find(name) is not { } type)
        {
            return [new CarriedType(Text(name))];
        }

        var json = bytes[type.Prefix.Length..];
        var discriminators = type.HasDerived ? DiscriminatorsIn(json) : [];
        return
        [
            type.Element,
            .. discriminators.Select(found => Derived(type.Element, found)),
            .. JsonUsage.FindAll(json, type.Shape).Select(member => _members.GetValueOrDefault(member) ?? ToCarried(member)),
        ];
    }

    /// <summary>Verifies that this release has every property and enum member that a readable object uses.</summary>
    /// <exception cref="PayloadException">It lacks one; the message names it.</exception>
    public void RequireKnownMembers(ReadOnlySpan<byte> bytes)
    {
        var type = Find(NameIn(bytes))!;
        JsonMember? unknown;
        try
        {
            unknown = JsonUsage.FindUnknown(bytes[type.Prefix.Length..], type.Shape);
        }
        catch (Exception cause) when (cause is JsonException or InvalidOperationException)
        {
            // The deserializer skips unknown properties without decoding their names.
            throw new PayloadException($"{type.Name} is not valid JSON ({cause.Message})", cause);
        }

        if (unknown is { } member)
        {
            throw new PayloadException(member.DescribeUnknown());
        }
    }

    private static CarriedType ToCarried(JsonMember member) =>
        new($"{NameOf(member.Owner)}{(member.Owner.IsEnum ? " = " : ".")}{member.Name}");

    /// <summary>Returns a type's payload name. It omits the assembly, so that the type can move to another one.</summary>
    private static string NameOf(Type type)
    {
        if (type.IsSZArray)
        {
            return NameOf(type.GetElementType()!) + "[]";
        }

        if (type.IsGenericType)
        {
            return $"{type.GetGenericTypeDefinition().FullName}<{string.Join(',', type.GetGenericArguments().Select(NameOf))}>";
        }

        var nameAttributes = type.GetCustomAttributes(typeof(PayloadNameAttribute), inherit: false).Cast<PayloadNameAttribute>();
        var name = nameAttributes.FirstOrDefault()?.Name ?? type.FullName!;
        return name.Length is > 0 and <= MaxNameLength / 2 && !name.Any(char.IsWhiteSpace)
            ? name
            : throw new NotSupportedException(
                $"'{name}' is not a valid payload name for the type '{type}'; use [PayloadName] to give it a name without "
                + $"spaces and of at most {MaxNameLength / 2} characters");
    }

    private static CarriedType Derived(CarriedType element, string discriminator) => new($"{element.Name}:{discriminator}");

    private static ReadOnlySpan<byte> NameIn(ReadOnlySpan<byte> bytes)
    {
        var end = bytes.IndexOf(NameSeparator);
        return end is > 0 and <= MaxNameLength ? bytes[..end] : throw new PayloadException("the payload has no type name");
    }

    private static string Text(ReadOnlySpan<byte> name) => Encoding.UTF8.GetString(name);

    // The JSON was already validated when the object was received.
    private static HashSet<string> DiscriminatorsIn(ReadOnlySpan<byte> json)
    {
        var found = new HashSet<string>(StringComparer.Ordinal);
        var reader = new Utf8JsonReader(json);
        while (reader.Read())
        {
            if (reader.TokenType == JsonTokenType.PropertyName && reader.ValueTextEquals(JsonContract.Discriminator)
                && reader.Read() && reader.TokenType is JsonTokenType.String or JsonTokenType.Number)
            {
                found.Add(Text(reader.ValueSpan));
            }
        }

        return found;
    }

    private JsonType? Find(ReadOnlySpan<byte> name)
    {
        Span<char> characters = stackalloc char[MaxNameLength];
        return _byName.TryGetValue(characters[..Encoding.UTF8.GetChars(name, characters)], out var type) ? type : null;
    }

    /// <summary>The serialization metadata of one type.</summary>
    /// <param name="Name">The type's name in payloads.</param>
    /// <param name="Element">The type announced to peers: the type itself, or the element type of a list or array.</param>
    /// <param name="Type">The type.</param>
    /// <param name="Contract">The JSON serialization rules.</param>
    /// <param name="HasDerived">Whether instances may contain a type discriminator.</param>
    private sealed record JsonType(string Name, CarriedType Element, Type Type, JsonContract Contract, bool HasDerived)
    {
        public JsonTypeInfo Info => field ??= Contract.GetTypeInfo(Type);

        public byte[] Prefix { get; } = [.. Encoding.UTF8.GetBytes(Name), NameSeparator];

        public JsonShape Shape => field ??= JsonShape.Build(Info, []);
    }
}
