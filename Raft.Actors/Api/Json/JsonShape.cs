using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Security.Cryptography;
using System.Text;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>
/// The kind of a JSON value, which determines how <see cref="JsonDigest"/> hashes it. The members' names are hashed into
/// <see cref="JsonShape.Fingerprint"/>.
/// </summary>
internal enum JsonShapeKind
{
    /// <summary>A value written by an unknown converter. Any array in it may be a set.</summary>
    Opaque,
    Text,
    Boolean,

    /// <summary>An integer, an enumeration or a decimal.</summary>
    Number,
    Float32,
    Float64,
    Instant,
    Record,
    Dictionary,
    List,

    /// <summary>Any collection whose declared type does not promise an order.</summary>
    Set,
}

/// <summary>The structure of a type's JSON, without the names of CLR types. Shapes of recursive types form cycles.</summary>
internal sealed class JsonShape
{
    // Matches the maximum nesting depth of JsonContract.
    private const int FingerprintDepth = 64;

    private static readonly HashSet<Type> OrderedTypes =
    [
        typeof(IList), typeof(IList<>), typeof(IReadOnlyList<>), typeof(LinkedList<>), typeof(Queue<>), typeof(ConcurrentQueue<>),
        typeof(IImmutableQueue<>), typeof(Memory<>), typeof(ReadOnlyMemory<>), typeof(Stack<>), typeof(ConcurrentStack<>),
        typeof(IImmutableStack<>),
    ];

    private static readonly HashSet<Type> SetTypes = [typeof(ISet<>), typeof(IReadOnlySet<>), typeof(IImmutableSet<>)];

    private static readonly HashSet<Type> StringTypes =
    [
        typeof(string), typeof(char), typeof(Guid), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan), typeof(Uri),
        typeof(Version), typeof(byte[]), typeof(Memory<byte>), typeof(ReadOnlyMemory<byte>),
    ];

    // The properties that may be omitted at their default value. Omitting one yields different JSON for the same state, so
    // this set is part of the fingerprint.
    private readonly HashSet<string> _omittable = [];
    private readonly Lazy<JsonTypeInfo>? _converted;
    private readonly Lazy<bool> _hasEnum;
    private readonly Lazy<bool> _hasStaticInstances;

    private JsonShape(JsonShapeKind kind, Lazy<JsonTypeInfo>? converted = null)
    {
        _converted = converted;
        _hasEnum = new(() => FindReachable().Keys.Any(static shape => shape.Enum is not null));
        _hasStaticInstances = new(
            () => FindReachable().Keys.Any(static shape => ValueModel.Of(shape.Type).StaticInstances.CanResolve),
            LazyThreadSafetyMode.PublicationOnly);
        Kind = kind;
        Key = Opaque ?? this;
        Element = Opaque ?? this;
    }

    public static JsonShape Opaque { get; } = new(JsonShapeKind.Opaque);

    public JsonShapeKind Kind { get; }

    /// <summary>The type that this release reads the JSON as. It is not part of the fingerprint.</summary>
    public Type Type { get; private init; } = typeof(object);

    /// <summary>The members of an application's enum; null for other types, and for an enum that is a bare number.</summary>
    public EnumShape? Enum { get; private init; }

    /// <summary>The names that a record declares with <see cref="RemovedPropertyAttribute"/>.</summary>
    public HashSet<string> RemovedProperties { get; private init; } = [];

    /// <summary>Whether a record keeps the properties that it does not know, with <c>JsonExtensionData</c>.</summary>
    public bool KeepsUnknownProperties { get; private init; }

    /// <summary>The properties and enum members of this type that this release accepts.</summary>
    public IEnumerable<JsonMember> Members =>
        Enum?.Members ?? Properties.Keys.Concat(RemovedProperties).Select(name => new JsonMember(Type, name));

    /// <summary>The shape of a dictionary's keys; otherwise <see cref="Opaque"/>.</summary>
    public JsonShape Key { get; private set; }

    /// <summary>The shape of a collection's elements or a dictionary's values; otherwise <see cref="Opaque"/>.</summary>
    public JsonShape Element { get; private set; }

    /// <summary>The shape of a dictionary that is written as an array of pairs; null for other kinds.</summary>
    public JsonShape? Entries { get; private set; }

    /// <summary>Whether this is one pair of <see cref="Entries"/>, whose properties every release has.</summary>
    public bool IsPair { get; private init; }

    /// <summary>The properties of a record, by their names in JSON.</summary>
    public Dictionary<string, JsonShape> Properties { get; } = new(StringComparer.Ordinal);

    /// <summary>The derived types, by their discriminators.</summary>
    public Dictionary<string, JsonShape> Derived { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a value may contain an application's enum, at any depth.</summary>
    public bool HasEnum => _hasEnum.Value;

    /// <summary>Whether a value may contain an object that is read as one of its <see cref="StaticInstances"/>.</summary>
    public bool HasStaticInstances => _hasStaticInstances.Value;

    /// <summary>The contract of a value that the application's converter writes; null for any other.</summary>
    public JsonTypeInfo? Converted => _converted?.Value;

    private IEnumerable<(string Label, JsonShape Shape)> Children => Properties
        .Select(property => ($"{(_omittable.Contains(property.Key) ? '?' : '.')}{property.Key}", property.Value))
        .Concat(Derived.Select(static derived => ($"${derived.Key}", derived.Value)))
        .Concat([("key", Key), ("element", Element)])
        .OrderBy(static child => child.Item1, StringComparer.Ordinal);

    /// <summary>Returns the structure of the JSON that <see cref="JsonContract"/> writes for a type.</summary>
    /// <exception cref="NotSupportedException">The contract refuses the type.</exception>
    public static JsonShape Of<T>() => JsonContract.States.ShapeOf(OfType<T>.Storable.Value);

    /// <summary>
    /// Returns 16 hexadecimal digits that are equal for types with the same property names and kinds at every depth, in any
    /// build and on any runtime.
    /// </summary>
    public static string Fingerprint<T>() => OfType<T>.Fingerprint.Value;

    /// <summary>Returns the shape of a type, and adds it and the shapes that it contains to those already built.</summary>
    public static JsonShape Build(JsonTypeInfo info, Dictionary<Type, JsonShape> shapes)
    {
        // An optional value is written as the value itself.
        var isOption = JsonContract.IsFSharpType(info.Type) && info.Type.Name is "FSharpOption`1" or "FSharpValueOption`1";
        if (isOption || Nullable.GetUnderlyingType(info.Type) is not null)
        {
            return ShapeOf(info.Type.GenericTypeArguments[0]);
        }

        if (shapes.TryGetValue(info.Type, out var shape))
        {
            return shape;
        }

        var hasMembers = info.Type.IsEnum && !JsonContract.IsFrameworkType(info.Type) && info.Type.GetEnumNames().Length > 0;
        var (key, element) = (info.Converter as ICollectionConverter)?.Model switch
        {
            null => (info.KeyType, info.ElementType),
            { IsDictionary: true, ItemType.GenericTypeArguments: var pair } => (pair[0], pair[1]),
            var sequence => (null, sequence.ItemType),
        };
        var isConverted = info.Kind == JsonTypeInfoKind.None && ValueModel.Of(info.Type).HasConverter;
        shape = shapes[info.Type] = new JsonShape(KindOf(info, key, element), isConverted ? new(info) : null)
        {
            Type = info.Type,
            Enum = hasMembers ? new EnumShape(info.Type) : null,
            RemovedProperties = RemovedFrom(info.Type),
            KeepsUnknownProperties = info.Properties.Any(static property => property.IsExtensionData),
        };
        shape.Key = key is null ? Opaque : ShapeOf(key);
        shape.Element = element is null ? Opaque : ShapeOf(element);
        if (key is not null)
        {
            var entry = new JsonShape(JsonShapeKind.Record) { IsPair = true };
            entry.Properties[nameof(KeyValuePair<,>.Key)] = shape.Key;
            entry.Properties[nameof(KeyValuePair<,>.Value)] = shape.Element;
            shape.Entries = new JsonShape(JsonShapeKind.Set) { Element = entry };
        }

        // Extension data is left out: a replica has it only if it restored a snapshot of another release.
        foreach (var property in JsonDefaults.DeclaredProperties(info).Where(static property => !property.IsExtensionData))
        {
            shape.Properties[property.Name] =
                property.CustomConverter is null ? ShapeOf(property.PropertyType) : OfConverted(property);
            if (property.AttributeProvider?.IsDefined(typeof(JsonIgnoreAttribute), inherit: true) == true)
            {
                shape._omittable.Add(property.Name);
            }
        }

        foreach (var derived in info.PolymorphismOptions?.DerivedTypes ?? [])
        {
            var discriminator = Convert.ToString(derived.TypeDiscriminator, CultureInfo.InvariantCulture)!;
            shape.Derived[discriminator] = ShapeOf(derived.DerivedType);
        }

        return shape;

        JsonShape ShapeOf(Type type) => Build(info.Options.GetTypeInfo(type), shapes);
    }

    /// <summary>Returns the discriminators that may occur in a value of this shape, at any depth.</summary>
    public HashSet<string> FindDiscriminators() => [.. FindReachable().Keys.SelectMany(static shape => shape.Derived.Keys)];

    /// <summary>Returns the shapes inside this one, at any depth. A recursive shape is among them.</summary>
    public IEnumerable<JsonShape> FindNested() =>
        FindReachable().Values.SelectMany(static children => children).Select(static child => child.Shape).Distinct();

    private static HashSet<string> RemovedFrom(Type type) =>
        [.. type.GetCustomAttributes<RemovedPropertyAttribute>().Select(static one => one.Name)];

    private static JsonShape OfConverted(JsonPropertyInfo property) =>
        new(JsonShapeKind.Opaque, new(() => JsonDefaults.ContractOf(property)))
        {
            Type = property.PropertyType,
            RemovedProperties = RemovedFrom(property.PropertyType),
        };

    private static JsonShapeKind KindOf(JsonTypeInfo info, Type? key, Type? element) => info.Kind switch
    {
        JsonTypeInfoKind.Object => JsonShapeKind.Record,
        _ when key is not null => JsonShapeKind.Dictionary,
        _ when element is not null => IsOrdered(info.Type, element) ? JsonShapeKind.List : JsonShapeKind.Set,
        _ when StringTypes.Contains(info.Type) => JsonShapeKind.Text,
        _ when info.Type == typeof(DateTimeOffset) => JsonShapeKind.Instant,
        _ => Type.GetTypeCode(info.Type) switch
        {
            TypeCode.Boolean => JsonShapeKind.Boolean,
            TypeCode.Single => JsonShapeKind.Float32,
            TypeCode.Double => JsonShapeKind.Float64,
            TypeCode.DateTime => JsonShapeKind.Instant,
            TypeCode.Decimal or (>= TypeCode.SByte and <= TypeCode.UInt64) => JsonShapeKind.Number,
            _ => JsonShapeKind.Opaque,
        },
    };

    /// <summary>
    /// Returns whether the order of a collection's elements is significant. It is not for ImmutableSortedSet, which
    /// implements IList but sorts strings by the server's culture. Nor is it for a list of KeyValuePair, which is how a
    /// dictionary with composite keys is stored, in arbitrary order.
    /// </summary>
    private static bool IsOrdered(Type collection, Type element)
    {
        Type[] types = [.. collection.GetInterfaces().Append(collection).Select(DefinitionOf)];
        return OrderedTypes.Overlaps(types) && !SetTypes.Overlaps(types)
            && DefinitionOf(element) != typeof(KeyValuePair<,>);

        static Type DefinitionOf(Type type) => type.IsGenericType ? type.GetGenericTypeDefinition() : type;
    }

    /// <summary>Returns this shape and all that it contains, each with its children.</summary>
    private Dictionary<JsonShape, (string Label, JsonShape Shape)[]> FindReachable()
    {
        var children = new Dictionary<JsonShape, (string Label, JsonShape Shape)[]>();
        for (var pending = new Stack<JsonShape>([this]); pending.TryPop(out var shape);)
        {
            if (children.TryAdd(shape, [.. shape.Children]))
            {
                Array.ForEach(children[shape], child => pending.Push(child.Shape));
            }
        }

        return children;
    }

    /// <summary>
    /// Computes the fingerprint in rounds, each of which hashes every shape with its children's hashes from the previous
    /// round. This unrolls cycles, and makes the result independent of whether two properties share a CLR type.
    /// </summary>
    private string ComputeFingerprint()
    {
        var children = FindReachable();
        var hashes = children.Keys.ToDictionary(static shape => shape, static _ => string.Empty);
        for (var round = 0; round < FingerprintDepth; round++)
        {
            var previousHashes = hashes;
            hashes = children.ToDictionary(
                static shape => shape.Key,
                shape => Hash(
                    $"{shape.Key.Kind}"
                    + $"{string.Concat(shape.Value.Select(child => $"\n{child.Label}={previousHashes[child.Shape]}"))}"));
        }

        return hashes[this];

        static string Hash(string text) => Convert.ToHexStringLower(SHA256.HashData(Encoding.UTF8.GetBytes(text)), 0, 8);
    }

    private static class OfType<T>
    {
        public static readonly Lazy<Type> Storable = new(static () => JsonContract.States.Require(typeof(T)).Type);
        public static readonly Lazy<string> Fingerprint = new(static () => Of<T>().ComputeFingerprint());
    }
}
