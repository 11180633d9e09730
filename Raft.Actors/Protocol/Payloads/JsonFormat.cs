using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Text;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>
/// Serializes an object as its type name followed by JSON: <c>Bank.Deposit {"Account":"ann","Amount":5}</c>. Old and new
/// releases can read each other's payloads (<see cref="JsonContract"/>). The name only selects among the listed types, and for
/// a result among their collections and tuples; no other type is ever loaded.
/// </summary>
internal sealed class JsonFormat : IObjectFormat
{
    private const byte NameSeparator = (byte)' ';
    private const int MaxNameLength = 2048;

    private static readonly JsonContract Contract = JsonContract.Payloads;

    private readonly Type[] _listedBases;
    private readonly FrozenDictionary<Type, JsonType> _byType;
    private readonly FrozenDictionary<JsonMember, CarriedType> _members;
    private readonly FrozenDictionary<string, JsonType>.AlternateLookup<ReadOnlySpan<char>> _byName;

    // The types that objects of other classes are written as, and the collections and tuples that results have used.
    private readonly ConcurrentDictionary<Type, JsonType?> _byListedBase = [];
    private readonly ConcurrentDictionary<Type, JsonType?> _byComposite = [];
    private readonly ConcurrentDictionary<string, JsonType> _compositesByName = new(StringComparer.Ordinal);

    private readonly ConcurrentDictionary<string, RowVersion> _rows = new(StringComparer.Ordinal);
    private volatile ConcurrentDictionary<Type, RequestSchema?> _requests = [];

    /// <summary>Creates the format.</summary>
    /// <param name="listed">
    /// The listed types. Their derived types, and the parts of listed collections and tuples, are included automatically.
    /// </param>
    /// <exception cref="NotSupportedException">A type cannot be serialized; the message gives the reason.</exception>
    public JsonFormat(ImmutableArray<Type> listed)
    {
        Type[] elements = [.. listed.SelectMany(TypesImpliedBy).Concat(JsonContract.SimpleTypes).Distinct()];
        var types = new Dictionary<Type, JsonType>();
        var carried = new HashSet<CarriedType>();
        var shapes = new Dictionary<Type, JsonShape>();
        foreach (var element in elements)
        {
            // Simple types need no validation. Their metadata is created on first use, because it takes 400 JIT compilations.
            var isSimple = JsonContract.SimpleTypes.Contains(element);
            var discriminators = isSimple ? [] : JsonShape.Build(Contract.Require(element), shapes).FindDiscriminators();
            var name = new CarriedType(JsonContract.NameOf(element));
            carried.Add(name);
            carried.UnionWith(discriminators.Select(discriminator => Derived(name, discriminator)));
            types.TryAdd(element, new JsonType(element, name, discriminators.Count > 0));

            // A list is announced as its element even if it is listed itself, because another release may list only the element.
            foreach (var list in new[] { element.MakeArrayType(), typeof(List<>).MakeGenericType(element) })
            {
                types[list] = new JsonType(list, name, discriminators.Count > 0);
            }
        }

        RequireUsableNames(types.Values);
        _members = shapes.Values.SelectMany(static shape => shape.Members).Distinct()
            .ToFrozenDictionary(static member => member, ToCarried);
        Types = [.. carried.Union(_members.Values)];
        _listedBases = Array.FindAll(elements, static type => !type.IsSealed && IsWrittenAsDeclared(type));
        _byType = types.ToFrozenDictionary();
        _byName = types.Values.ToFrozenDictionary(static type => type.Name, StringComparer.Ordinal)
            .GetAlternateLookup<ReadOnlySpan<char>>();
    }

    /// <inheritdoc />
    public IEnumerable<CarriedType> Types { get; }

    /// <summary>Returns the stored name of a payload's type; null if it is malformed, which only its decoding reports.</summary>
    public static string? FindTypeName(ReadOnlySpan<byte> bytes) =>
        bytes.IndexOf(NameSeparator) is > 0 and <= MaxNameLength and var end ? Text(bytes[..end]) : null;

    /// <summary>Returns whether the instances of a class are written as one of the listed types.</summary>
    public bool IsListed(Type actual) => FindListed(actual) is not null;

    /// <inheritdoc cref="PayloadCodec.DeclareRows"/>
    public void DeclareRows(IEnumerable<RowVersion> rows)
    {
        foreach (var row in rows)
        {
            _rows[row.Table] = row;
        }

        _requests = [];
    }

    /// <inheritdoc cref="PayloadCodec.FindSchema"/>
    public TypeSchema? FindSchema(string name) => (_byName.TryGetValue(name, out var type) ? type : FindComposite(name))?.Schema;

    /// <inheritdoc />
    public byte[] Write(object value, int maxBytes)
    {
        var actual = value.GetType();
        var type = FindListed(actual) ?? FindComposite(actual) ?? throw PayloadException.NotListed(actual);
        try
        {
            return type.ToPayload(Contract.Write(value, type.Type), maxBytes);
        }
        catch (RoundTripException cause)
        {
            throw new PayloadException(cause.Message, cause);
        }
    }

    /// <summary>Serializes an object, and verifies that it is read back as it was written.</summary>
    /// <param name="value">The object.</param>
    /// <param name="maxBytes">The maximum size of the payload.</param>
    /// <param name="isResult">Whether unlisted collections and tuples are allowed, and only the data must be kept.</param>
    /// <returns>The payload, the object that was read from it, and whether it certainly has no undeclared enum value.</returns>
    /// <exception cref="PayloadException">The object is not listed or too large, or would change.</exception>
    public (byte[] Payload, object Copy, bool IsFullyKnown) WriteVerified(object value, int maxBytes, bool isResult)
    {
        var actual = value.GetType();
        var type = isResult && !_byType.ContainsKey(actual) && CompositeTypes.IsComposite(actual)
            ? FindComposite(actual) ?? FindListed(actual)
            : FindListed(actual) ?? (isResult ? FindComposite(actual) : null);
        try
        {
            // Reading back costs several times as much as writing, and is wasted on an object that is too large.
            var direct = Contract.FindDirectCodec(type?.Type ?? throw PayloadException.NotListed(actual));
            var directJson = direct?.TryWrite(value);
            var json = directJson ?? Contract.Write(value, type.Type);
            type.RequireFits(json, maxBytes);
            var directCopy = directJson is null ? null : direct!.TryReadBack(json);
            var copy = directCopy ?? Contract.Verify(value, type.Type, json, isResult);
            var isFullyKnown = !isResult && JsonUsage.FindUnreadable(json, type.Shape) is null;
            var suffix = isResult ? null : FindRequestSchema(type.Type)?.Suffix;
            return (type.ToPayload(json, maxBytes, suffix), copy, isFullyKnown);
        }
        catch (RoundTripException cause)
        {
            throw new PayloadException(cause.Message, cause);
        }
    }

    /// <inheritdoc />
    public object Read(ReadOnlyMemory<byte> bytes)
    {
        var name = NameIn(bytes.Span);
        var type = Find(name) ?? FindComposite(Text(name)) ?? throw PayloadException.NotListed(Text(name));
        try
        {
            return Contract.Read(bytes.Span[type.Prefix.Length..], type.Type);
        }
        catch (Exception cause)
        {
            throw Mismatch(type, cause);
        }
    }

    /// <summary>Deserializes a command or a query, which must be listed and use nothing that this release lacks.</summary>
    /// <exception cref="PayloadException">It is not, or the data is malformed.</exception>
    public object ReadRequest(ReadOnlySpan<byte> payload)
    {
        var bytes = RequestSchema.RemoveFrom(payload);
        var name = NameIn(bytes);
        var type = Find(name) ?? throw PayloadException.NotListed(Text(name));
        var suffix = payload[bytes.Length..];
        var schema = suffix.IsEmpty ? null : FindRequestSchema(type.Type);
        schema?.RequireCompatible(suffix);

        object value;
        try
        {
            value = Contract.Read(bytes[type.Prefix.Length..], type.Type);
        }
        catch (Exception cause)
        {
            throw Mismatch(type, cause);
        }

        RequireKnownMembers(bytes);
        if (schema is not null && !suffix.SequenceEqual(schema.Suffix))
        {
            RequireNullsKept(bytes);
        }

        return value;
    }

    /// <summary>Verifies that another release's command has no null that this one would read as empty.</summary>
    /// <exception cref="PayloadException">It has one; the message names it.</exception>
    public void RequireNullsKept(ReadOnlySpan<byte> bytes)
    {
        var type = Find(NameIn(bytes))!;
        string? replaced;
        try
        {
            replaced = SchemaObject.FindReplacedNull(bytes[type.Prefix.Length..], type.Schema);
        }
        catch (Exception cause) when (cause is JsonException or ArgumentException or InvalidOperationException)
        {
            // The deserializer accepts a repeated property.
            throw new PayloadException($"{type.Name} is not valid JSON ({cause.Message})", cause);
        }

        if (replaced is not null)
        {
            throw new PayloadException($"{type.Name} cannot be read: {replaced}; send null only once all servers allow it");
        }
    }

    /// <summary>Returns whether a payload names a listed type that fits the copy which another codec has read.</summary>
    public bool ReadsAs(ReadOnlySpan<byte> bytes, object copy) => Find(NameIn(bytes))?.Type.IsInstanceOfType(copy) == true;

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
        new($"{JsonContract.NameOf(member.Owner)}{(member.Owner.IsEnum ? " = " : ".")}{member.Name}");

    private static IEnumerable<Type> TypesImpliedBy(Type type)
    {
        // Listing object allows nothing more, because every value is written as one of the other types.
        if (type == typeof(object))
        {
            return [];
        }

        if (Nullable.GetUnderlyingType(type) is { } underlying)
        {
            return TypesImpliedBy(underlying);
        }

        // A converter of the base type also writes the derived types.
        var parts = PayloadConverters.Exists(type) ? [] : CompositeTypes.PartsOf(type).Concat(JsonContract.DerivedTypes(type));
        return parts.Where(part => part != type).SelectMany(TypesImpliedBy).Prepend(type);
    }

    /// <summary>Returns whether a type's contract can write the instances of classes that it does not name.</summary>
    private static bool IsWrittenAsDeclared(Type type) =>
        JsonContract.IsFrameworkType(type) || Contract.GetTypeInfo(type).Kind == JsonTypeInfoKind.None;

    private static void RequireUsableNames(IEnumerable<JsonType> types)
    {
        foreach (var named in types.GroupBy(static type => type.Name, StringComparer.Ordinal))
        {
            if (named.Count() > 1)
            {
                throw new NotSupportedException(
                    $"{string.Join(" and ", named.Select(static type => type.Type.AssemblyQualifiedName))} have the same "
                    + $"name, '{named.Key}'; rename one of them with [PayloadName]");
            }

            if (named.First().Prefix.Length > MaxNameLength)
            {
                throw new NotSupportedException(
                    $"the name '{named.Key}' is longer than {MaxNameLength} bytes; shorten its parts with [PayloadName]");
            }
        }
    }

    private static PayloadException Mismatch(JsonType type, Exception cause)
    {
        var location = (cause as JsonException)?.Path is { Length: > 1 } path ? type.Name + path[1..] : type.Name;
        return new($"{location} does not match its type in this release ({JsonContract.ReasonOf(cause)})", cause);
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
                found.Add(reader.TokenType == JsonTokenType.String ? reader.GetString()! : Text(reader.ValueSpan));
            }
        }

        return found;
    }

    private JsonType? Find(ReadOnlySpan<byte> name)
    {
        Span<char> characters = stackalloc char[name.Length];
        return _byName.TryGetValue(characters[..Encoding.UTF8.GetChars(name, characters)], out var type) ? type : null;
    }

    private RequestSchema? FindRequestSchema(Type type) =>
        _requests.GetOrAdd(type, static (type, format) => format.CreateRequestSchema(type), this);

    private RequestSchema? CreateRequestSchema(Type type)
    {
        var results = Contracts.ResultsOf(type).Select(static result => Nullable.GetUnderlyingType(result) ?? result);
        var rows = _rows.Values.OrderBy(static row => row.Table, StringComparer.Ordinal);
        try
        {
            return Contracts.IsTypedRequest(type) ? new(type, results.FirstOrDefault(_byType.ContainsKey), rows) : null;
        }
        catch (NotSupportedException cause)
        {
            throw new PayloadException(cause.Message, cause);
        }
    }

    private JsonType? FindListed(Type actual) => _byType.GetValueOrDefault(actual)
        ?? _byListedBase.GetOrAdd(actual, static (actual, format) => format.FindListedBase(actual), this);

    /// <summary>
    /// Returns the listed type to write an instance of another class as, such as <c>IReadOnlyList&lt;Item&gt;</c> for
    /// <c>[.. items]</c>. The receiver may expect any listed type that fits, so what it reads should fit them all.
    /// </summary>
    private JsonType? FindListedBase(Type actual)
    {
        var fitting = Array.FindAll(_listedBases, actual.IsAssignableTo);
        var best = fitting.MaxBy(
            candidate => fitting.Count((CollectionModel.Of(candidate)?.ImpliedType ?? candidate).IsAssignableTo));
        return best is null ? null : _byType[best];
    }

    private JsonType? FindComposite(Type actual) => _byComposite.GetOrAdd(
        actual,
        static (actual, format) => CompositeTypes.StoredTypeOf(actual) is { } stored
            && format.FindComposite(JsonContract.NameOf(stored)) is { } type && type.Type == stored
                ? type
                : null,
        this);

    private JsonType? FindComposite(string name)
    {
        if (_compositesByName.TryGetValue(name, out var known))
        {
            return known;
        }

        var parsed = CompositeTypes.Parse(name, part => _byName.TryGetValue(part, out var listed) ? listed.Type : null);
        var type = parsed is null ? null : new JsonType(parsed, new CarriedType(name), HasDerived: false);
        return type is { Prefix.Length: <= MaxNameLength } ? _compositesByName.GetOrAdd(name, type) : null;
    }

    /// <summary>The serialization metadata of one type.</summary>
    /// <param name="Type">The type.</param>
    /// <param name="Element">The type announced to peers: the type itself, or the element type of a list or array.</param>
    /// <param name="HasDerived">Whether instances may contain a type discriminator.</param>
    private sealed record JsonType(Type Type, CarriedType Element, bool HasDerived)
    {
        /// <summary>The type's name in payloads.</summary>
        public string Name { get; } = JsonContract.NameOf(Type);

        public byte[] Prefix => field ??= [.. Encoding.UTF8.GetBytes(Name), NameSeparator];

        public JsonShape Shape => Contract.ShapeOf(Type);

        public TypeSchema Schema =>
            field ??= new TypeSchema(SchemaKind.Exact, Name).AddPart(string.Empty, JsonSchemas.Of(Contract, Type));

        public byte[] ToPayload(byte[] json, int maxBytes, ReadOnlySpan<byte> suffix = default)
        {
            RequireFits(json, maxBytes);
            return [.. Prefix, .. json, .. suffix];
        }

        public void RequireFits(byte[] json, int maxBytes)
        {
            var size = (long)Prefix.Length + json.Length;
            if (size > maxBytes)
            {
                throw new PayloadException(size, maxBytes);
            }
        }
    }
}
