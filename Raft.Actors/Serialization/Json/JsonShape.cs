using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>The kind of a JSON value.</summary>
internal enum JsonShapeKind
{
    /// <summary>A value written by an unknown converter.</summary>
    Opaque,

    /// <summary>A number, a string, a time or an enum.</summary>
    Scalar,
    Record,
    Dictionary,
    List,

    /// <summary>Any collection whose declared type does not promise an order.</summary>
    Set,
}

/// <summary>The structure of a type's JSON, without the names of CLR types. Shapes of recursive types form cycles.</summary>
internal sealed class JsonShape
{
    private readonly Lazy<JsonTypeInfo>? _converted;
    private readonly Lazy<bool> _hasEnum;
    private readonly Lazy<bool> _hasMethods;
    private readonly Lazy<bool> _hasMissingValues;
    private readonly Lazy<bool> _mayMergeItems;

    private JsonShape(JsonShapeKind kind, Lazy<JsonTypeInfo>? converted = null)
    {
        _converted = converted;
        _hasEnum = new(() => FindReachable().Any(static shape => shape.Enum is not null));
        _hasMethods = new(() => FindReachable().Any(
            static shape => shape._converted is not null || ValueModel.HasMethods(shape.Type)));
        _hasMissingValues = new(() => FindReachable().Any(static shape => shape.MissingValues.Count > 0));
        _mayMergeItems = new(() => FindReachable().Any(static shape =>
            shape.Kind is JsonShapeKind.Set or JsonShapeKind.Dictionary && CollectionModel.Of(shape.Type)?.CanBuild == false));
        Kind = kind;
        Key = Opaque ?? this;
        Element = Opaque ?? this;
    }

    public static JsonShape Opaque { get; } = new(JsonShapeKind.Opaque);

    public JsonShapeKind Kind { get; }

    /// <summary>The type that this release reads the JSON as.</summary>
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

    /// <summary>The names of those <see cref="Properties"/> that are written. A constructor may take others.</summary>
    public List<string> WrittenProperties { get; } = [];

    /// <summary>The JSON of each property's <see cref="MissingValueAttribute"/>, by the property's name.</summary>
    public Dictionary<string, string> MissingValues { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a value may contain a record that has <see cref="MissingValues"/>.</summary>
    public bool HasMissingValues => _hasMissingValues.Value;

    /// <summary>The derived types, by their discriminators.</summary>
    public Dictionary<string, JsonShape> Derived { get; } = new(StringComparer.Ordinal);

    /// <summary>Whether a value may contain an application's enum, at any depth.</summary>
    public bool HasEnum => _hasEnum.Value;

    /// <summary>Whether a value may contain an object with hand-written methods or accessors.</summary>
    public bool HasMethods => _hasMethods.Value;

    /// <summary>Whether a value may contain a set or a dictionary whose items the library does not count as it reads.</summary>
    public bool MayMergeItems => _mayMergeItems.Value;

    /// <summary>The contract of a value that the application's converter writes; null for any other.</summary>
    public JsonTypeInfo? Converted => _converted?.Value;

    private IEnumerable<JsonShape> Children => [.. Properties.Values, .. Derived.Values, Key, Element];

    /// <summary>Returns the structure of the JSON that <see cref="JsonContract"/> writes for a type.</summary>
    /// <exception cref="NotSupportedException">The contract refuses the type.</exception>
    public static JsonShape Of<T>() => JsonContract.States.ShapeOf(JsonContract.States.Require(typeof(T)).Type);

    /// <summary>Returns the shape of a type, and adds it and the shapes that it contains to those already built.</summary>
    public static JsonShape Build(JsonTypeInfo info, Dictionary<Type, JsonShape> shapes)
    {
        // An optional value is written as the value itself.
        if (JsonContract.IsFSharpOption(info.Type) || Nullable.GetUnderlyingType(info.Type) is not null)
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
                JsonRules.OwnConverterOf(property) is null ? ShapeOf(property.PropertyType) : OfConverted(property);
            if (property.Get is not null)
            {
                shape.WrittenProperties.Add(property.Name);
            }

            if (Json.MissingValues.Find(info, property) is { } missing)
            {
                shape.MissingValues[property.Name] = missing;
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
    public HashSet<string> FindDiscriminators() => [.. FindReachable().SelectMany(static shape => shape.Derived.Keys)];

    /// <summary>Returns the shapes inside this one, at any depth. A recursive shape is among them.</summary>
    public IEnumerable<JsonShape> FindNested() => FindReachable().SelectMany(static shape => shape.Children).Distinct();

    private static HashSet<string> RemovedFrom(Type type) =>
        [.. type.GetCustomAttributes<RemovedPropertyAttribute>().Select(static attribute => attribute.Name)];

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
        _ when element is not null => IsSet(info.Type) ? JsonShapeKind.Set : JsonShapeKind.List,
        _ => info.Type.IsEnum || JsonContract.SimpleTypes.Contains(info.Type) ? JsonShapeKind.Scalar : JsonShapeKind.Opaque,
    };

    private static bool IsSet(Type type) => CollectionModel.Of(type) is { CanBuild: true } known
        ? known.MayHaveComparer || known.Definition == typeof(ConcurrentBag<>)
        : !type.IsAssignableTo(typeof(IList));

    /// <summary>Returns this shape and all that it contains.</summary>
    private HashSet<JsonShape> FindReachable()
    {
        var found = new HashSet<JsonShape> { this };
        for (var pending = new Stack<JsonShape>(found); pending.TryPop(out var shape);)
        {
            foreach (var child in shape.Children.Where(found.Add))
            {
                pending.Push(child);
            }
        }

        return found;
    }
}
