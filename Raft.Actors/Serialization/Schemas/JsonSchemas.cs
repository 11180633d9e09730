using System.Collections.Concurrent;
using System.Collections.Frozen;
using System.Collections.ObjectModel;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;
using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Serialization.Schemas;

/// <summary>Derives a type's schema from the contract that serializes it, so that it describes what is really stored.</summary>
internal sealed class JsonSchemas
{
    public const string DecimalName = "decimal";

    private const BindingFlags Instance = BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic;

    // Hot reload replaces the shapes.
    private static readonly ConditionalWeakTable<JsonShape, TypeSchema> Schemas = [];

    // The collections of one family keep the same items, so each reads the others' values.
    private static readonly Dictionary<Type, string> Families = new()
    {
        [typeof(ImmutableList<>)] = "List",
        [typeof(ImmutableArray<>)] = "List",
        [typeof(ReadOnlyCollection<>)] = "List",
        [typeof(ImmutableHashSet<>)] = "HashSet",
        [typeof(FrozenSet<>)] = "HashSet",
        [typeof(ImmutableDictionary<,>)] = "Dictionary",
        [typeof(FrozenDictionary<,>)] = "Dictionary",
        [typeof(ConcurrentDictionary<,>)] = "Dictionary",
    };

    private readonly JsonContract _contract;
    private readonly Type _root;
    private readonly Dictionary<Type, TypeSchema> _described = [];
    private readonly ConvertedSchemas _converted = new();

    private JsonSchemas(JsonContract contract, Type root)
    {
        _contract = contract;
        _root = root;
    }

    /// <summary>Returns the schema of a type. The first call runs its constructors, to find the defaults.</summary>
    /// <exception cref="NotSupportedException">A type has a property that it declares as removed.</exception>
    public static TypeSchema Of(JsonContract contract, Type type) => Schemas.GetOrAdd(
        contract.ShapeOf(type),
        static (_, root) =>
        {
            using var culture = InvariantCultureScope.Enter();
            return new JsonSchemas(root.contract, root.type).Describe(root.type);
        },
        (contract, type));

    private static Type? FindConverter(JsonTypeInfo info)
    {
        if (PayloadConverters.Find(info.Type) is { } registered)
        {
            return registered.GetType();
        }

        // The library's converters take precedence over a type's attribute.
        var attribute = info.Type.GetCustomAttribute<JsonConverterAttribute>(inherit: false);
        return info.Type.IsEnum || JsonContract.IsFrameworkType(info.Type) ? null : ConverterOf(attribute);
    }

    private static Type? ConverterOf(JsonConverterAttribute? attribute) => attribute?.ConverterType ?? attribute?.GetType();

    private static string NameOf(CollectionModel collection)
    {
        var type = CollectionModel.Of(collection.ImpliedType)!.Definition ?? collection.Type;
        return type.IsArray ? "List" : Families.GetValueOrDefault(type) ?? ScalarSchemas.BareNameOf(type);
    }

    private static string NameOf(KeyComparer comparer) => comparer.Instance switch
    {
        null => "Default",
        StringComparer strings when StringComparer.IsWellKnownOrdinalComparer(strings, out var ignoresCase) =>
            ignoresCase ? nameof(StringComparer.OrdinalIgnoreCase) : nameof(StringComparer.Ordinal),
        StringComparer strings when StringComparer.IsWellKnownCultureAwareComparer(strings, out var culture, out var options) =>
            $"Culture/{culture.Name}/{options}",
        var custom => ScalarSchemas.BareNameOf(custom.GetType()),
    };

    private static string DescribeFormat(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        var handling = property.NumberHandling ?? owner.NumberHandling ?? JsonNumberHandling.Strict;
        var format = handling.HasFlag(JsonNumberHandling.WriteAsString) ? " with numbers as strings" : string.Empty;
        if (CollectionModel.Of(property.PropertyType) is not { CanBuild: true } model)
        {
            return format;
        }

        if (DeclaredComparers.Of(property) is { } comparer && comparer != model.ImpliedComparer)
        {
            var name = NameOf(comparer);
            format += comparer.IsSorted ? $" sorted by the comparer {name}" : $" with the comparer {name}";
        }

        return format;
    }

    private static IEnumerable<string> FindComputed(Type type) => type.GetMembers(Instance)
        .Where(static member => ValueModel.IsNotStored(member)
            || (member is PropertyInfo { GetMethod.IsPublic: true } property && !TableMembers.IsTable(property.PropertyType)))
        .Select(static member => member is FieldInfo field ? ValueModel.PropertyOf(field) ?? member : member)
        .Select(member => StoredMembers.FindAttribute<PayloadNameAttribute>(member, type)?.Name
            ?? member.GetCustomAttribute<JsonPropertyNameAttribute>()?.Name
            ?? member.Name);

    private static void AddAbsentProperties(TypeSchema schema, Type type)
    {
        var removed = type.GetCustomAttributes<RemovedPropertyAttribute>().Select(static attribute => attribute.Name);
        foreach (var name in removed.Distinct().Order(StringComparer.Ordinal))
        {
            if (schema.Find(name) is not null)
            {
                throw new NotSupportedException(
                    $"'{type.Name}.{name}' has the name of a [RemovedProperty], so it would read the values that are left; to "
                    + "keep them, delete that attribute; to start afresh, give the property another name with [PayloadName]");
            }

            schema.Add(new SchemaMember(MemberRole.RemovedProperty, name, TypeSchema.None));
        }

        foreach (var name in FindComputed(type).Order(StringComparer.Ordinal).Where(name => schema.Find(name) is null))
        {
            schema.Add(new SchemaMember(MemberRole.ComputedProperty, name, TypeSchema.None));
        }
    }

    private TypeSchema Describe(Type declared)
    {
        // Reading null into a value type fails, so its nullability matters only to a converter.
        var type = Nullable.GetUnderlyingType(declared) ?? declared;
        if (_described.TryGetValue(type, out var known))
        {
            return known;
        }

        var info = _contract.GetTypeInfo(type);
        if ((PayloadConverters.Find(declared)?.GetType() ?? FindConverter(info)) is { } converter)
        {
            return _converted.Describe(declared, converter);
        }

        if (info.Kind == JsonTypeInfoKind.Object && !JsonContract.IsFSharpType(type))
        {
            return DescribeObject(info);
        }

        var isCollection = info.Kind != JsonTypeInfoKind.None || info.Converter is ICollectionConverter;
        if (isCollection && CollectionModel.Of(type) is { } collection)
        {
            return DescribeCollection(type, collection);
        }

        var schema = _described[type] = type == typeof(decimal) ? new(SchemaKind.Integer, DecimalName) : ScalarSchemas.Of(type);
        return JsonContract.IsFSharpType(type) && type.GenericTypeArguments is [var optional]
            ? schema.AddPart(string.Empty, Describe(optional))
            : schema;
    }

    private TypeSchema DescribeCollection(Type type, CollectionModel collection)
    {
        var schema = _described[type] = new TypeSchema(SchemaKind.Exact, NameOf(collection));
        if (collection is { IsDictionary: true, ItemType.GenericTypeArguments: [var key, var value] })
        {
            // Nullable keys cannot be the names of properties, so their dictionary is stored as pairs.
            var format = Nullable.GetUnderlyingType(key) is null ? string.Empty : "?";
            schema.Add(new SchemaMember(MemberRole.Part, TypeSchema.Keys, Describe(key)) { Format = format });
            schema.Add(DescribeItems(value));
        }
        else
        {
            schema.Add(DescribeItems(collection.ItemType));
        }

        return schema;
    }

    /// <summary>Forbidding null is allowed if no item is null. It must change the schema, so that the data is checked.</summary>
    private SchemaMember DescribeItems(Type type) =>
        new(MemberRole.Part, TypeSchema.Items, Describe(type)) { AllowsNull = Nullable.GetUnderlyingType(type) is not null };

    private TypeSchema DescribeObject(JsonTypeInfo info)
    {
        if (info.Type.IsAbstract)
        {
            _described[info.Type] = new TypeSchema(SchemaKind.Exact, "an abstract type");
            return AddDerivedTypes(_described[info.Type], info);
        }

        var properties = JsonDefaults.DeclaredProperties(info)
            .Where(static property => property.Get is not null)
            .OrderBy(static property => property.Name, StringComparer.Ordinal)
            .ToList();
        var schema = _described[info.Type] = info.Type switch
        {
            // A tuple's elements have only their positions, so none can be added or removed.
            _ when info.Type.IsAssignableTo(typeof(ITuple)) && JsonContract.IsFrameworkType(info.Type) =>
                new TypeSchema(SchemaKind.Exact, $"a tuple of {properties.Count}"),
            _ when IsTypedId(info.Type, properties) => new TypeSchema(SchemaKind.Object, ScalarSchemas.NameOf(info.Type)),
            _ => new TypeSchema(SchemaKind.Object, string.Empty),
        };
        foreach (var property in properties)
        {
            schema.Add(DescribeProperty(info, property));
        }

        AddAbsentProperties(schema, info.Type);
        return AddDerivedTypes(schema, info);
    }

    /// <summary>
    /// Returns whether a type is a typed ID, such as <c>OrderId</c>. Such a type wraps one value, so only its name distinguishes
    /// it from other IDs. A row's own class counts only if its name ends in <c>Id</c>: its table's name identifies it, and a
    /// migration renames the class.
    /// </summary>
    private bool IsTypedId(Type type, List<JsonPropertyInfo> properties) =>
        properties is [var only] && JsonContract.SimpleTypes.Contains(only.PropertyType)
        && (ScalarSchemas.BareNameOf(type).EndsWith("Id", StringComparison.Ordinal)
            || (type != _root && (type.IsValueType || only.Name is "Value" or "Id")));

    private SchemaMember DescribeProperty(JsonTypeInfo owner, JsonPropertyInfo property)
    {
        var attribute = StoredMembers.FindAttribute<JsonConverterAttribute>(owner, property);
        var converter = JsonRules.OwnConverterOf(property) is null ? null : ConverterOf(attribute);
        var type = converter is null ? Describe(property.PropertyType) : _converted.Describe(property.PropertyType, converter);
        var name = property.IsExtensionData ? "[JsonExtensionData]" : property.Name;
        var hasDefault = !property.IsExtensionData && !JsonContract.IsFrameworkType(owner.Type);
        var initializer = hasDefault ? new PropertyDefault(owner, property) : null;
        return new SchemaMember(MemberRole.Property, name, type)
        {
            Initializer = initializer,
            Default = _contract.IsForState ? initializer?.Text ?? string.Empty : string.Empty,
            IsNameDeclared = StoredMembers.FindAttribute<PayloadNameAttribute>(owner, property) is not null,
            Format = DescribeFormat(owner, property),
            AllowsNull = Nullable.GetUnderlyingType(property.PropertyType) is not null,
            ReplacesNull = property.Set is not null && !MissingProperties.MayBeNull(property),
            TupleNames = ScalarSchemas.TupleNamesOf(property.AttributeProvider as MemberInfo),
        };
    }

    private TypeSchema AddDerivedTypes(TypeSchema schema, JsonTypeInfo info)
    {
        var derived = (info.PolymorphismOptions?.DerivedTypes ?? [])
            .Select(static subtype =>
                (Name: FormattableString.Invariant($"({subtype.TypeDiscriminator})"), Type: subtype.DerivedType));
        foreach (var (name, type) in derived.OrderBy(static subtype => subtype.Name, StringComparer.Ordinal))
        {
            schema.Add(new SchemaMember(MemberRole.DerivedType, name, Describe(type)) { Value = ScalarSchemas.NameOf(type) });
        }

        return schema;
    }
}
