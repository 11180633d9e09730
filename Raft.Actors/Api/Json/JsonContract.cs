using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>
/// The JSON serialization rules that let different releases of an application read each other's objects: missing properties
/// get their default values, and <see cref="JsonUsage"/> finds the unknown ones that hold data. Types that would lose data in
/// a round trip are rejected.
/// </summary>
/// <remarks>
/// The metadata comes from reflection, not from a source generator. With generated metadata, a missing <c>init</c> property
/// loses its initializer's value, so two builds would read the same log differently.
/// </remarks>
internal sealed class JsonContract
{
    /// <summary>The name of the type discriminator property.</summary>
    public const string Discriminator = "$type";

    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, object?> ImmutableEmptyValues = new();

    private static readonly HashSet<Type> StackTypes =
        [typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>)];

    private readonly JsonSerializerOptions _options = new()
    {
        TypeInfoResolver = new DefaultJsonTypeInfoResolver
        {
            Modifiers =
            {
                AllowMissingProperties, StateDefaults, JsonRules.RejectUndeclaredDerivedTypes, JsonRules.SortStringsByOrdinal,
                JsonRules.WriteEnumsAsNumbers,
            },
        },
        Converters = { new UniversalTimeConverter(), new OffsetTimeConverter(), new EnumerationConverters() },
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,

        // The depth limit is not configurable, because all replicas must reject the same objects.
        MaxDepth = 64,
    };

    // Maps each validated type to its derived types and the types of its members and elements.
    private readonly Dictionary<Type, Type[]> _parts = [];

    public JsonContract() => _options.MakeReadOnly();

    /// <summary>The types that are allowed without being listed in <c>raft.types</c>.</summary>
    public static ImmutableArray<Type> SimpleTypes { get; } =
    [
        typeof(string), typeof(bool), typeof(char), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int),
        typeof(uint), typeof(long), typeof(ulong), typeof(float), typeof(double), typeof(decimal), typeof(Guid), typeof(DateTime),
        typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
    ];

    /// <summary>The validated types, including the types that they contain.</summary>
    public IReadOnlyCollection<Type> Types => _parts.Keys;

    /// <summary>Returns the derived types that a type declares with <c>JsonDerivedType</c>.</summary>
    public static IEnumerable<Type> DerivedTypes(Type type) =>
        type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false).Select(static derived => derived.DerivedType);

    /// <summary>Returns the message of a System.Text.Json exception without its path and position.</summary>
    public static string ReasonOf(Exception cause) => cause.Message.Split(" Path: ")[0];

    /// <summary>Returns whether a type belongs to .NET, so that no release of the application can change it.</summary>
    public static bool IsFrameworkType(Type type) => $"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    /// <summary>Returns the serialization metadata of a type.</summary>
    public JsonTypeInfo GetTypeInfo(Type type) => _options.GetTypeInfo(type);

    /// <summary>Returns the serialization metadata of a type that is not listed in the settings.</summary>
    /// <exception cref="NotSupportedException">
    /// The type would lose data in a round trip. The message gives the reason.
    /// </exception>
    public static JsonTypeInfo GetTypeInfo<T>() => OfType<T>.Info.Value;

    /// <summary>Returns the discriminators that may occur in an object of a type, at any depth.</summary>
    public IReadOnlyCollection<string> DiscriminatorsIn(Type type)
    {
        // Types may reference each other in a cycle.
        var reached = new HashSet<Type> { type };
        var pending = new Queue<Type>([type]);
        while (pending.TryDequeue(out var next))
        {
            foreach (var part in _parts[next].Where(reached.Add))
            {
                pending.Enqueue(part);
            }
        }

        return reached
            .SelectMany(part => GetTypeInfo(part).PolymorphismOptions?.DerivedTypes ?? [])
            .Select(static derived => Convert.ToString(derived.TypeDiscriminator, CultureInfo.InvariantCulture)!)
            .ToHashSet(StringComparer.Ordinal);
    }

    /// <summary>Verifies that a type, and every type that it contains, survives a round trip.</summary>
    /// <exception cref="NotSupportedException">The type would lose data. The message gives the reason.</exception>
    public void Require(Type type) => ValidateType(type, type.ToString());

    private void ValidateType(Type type, string path)
    {
        if (_parts.ContainsKey(type))
        {
            return;
        }

        if (FindTypeProblem(type) is { } reason)
        {
            throw new NotSupportedException($"'{path}' cannot be serialized: {reason}");
        }

        var info = GetTypeInfo(type);
        (Type Type, string Path)[] parts =
        [
            .. (info.PolymorphismOptions?.DerivedTypes ?? [])
                .Select(static derived => (derived.DerivedType, derived.DerivedType.ToString())),
            .. JsonDefaults.DeclaredProperties(info).Select(property => (property.PropertyType, $"{type}.{property.Name}")),
            .. new[] { info.KeyType, info.ElementType, Nullable.GetUnderlyingType(type) }.OfType<Type>()
                .Select(part => (part, path)),
        ];
        _parts[type] = [.. parts.Select(static part => part.Type)];
        foreach (var part in parts)
        {
            ValidateType(part.Type, part.Path);
        }

        if (info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary && FindCollectionProblem(info) is { } problem)
        {
            throw new NotSupportedException($"'{path}' cannot be serialized: {problem}");
        }
    }

    private string? FindTypeProblem(Type type)
    {
        if (type.ContainsGenericParameters || type.IsPointer || type.IsByRef || type.IsByRefLike)
        {
            return "it is an open generic, pointer or by-ref type";
        }

        if (type is { IsArray: true, IsSZArray: false })
        {
            return "JSON supports only one-dimensional arrays";
        }

        if (type == typeof(object) || typeof(MemberInfo).IsAssignableFrom(type) || typeof(Delegate).IsAssignableFrom(type))
        {
            return $"the receiver cannot tell which type to deserialize a '{type}' as; declare the concrete type";
        }

        var info = GetTypeInfo(type);
        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return null;
        }

        if (info.PolymorphismOptions is { } derived)
        {
            if (derived.TypeDiscriminatorPropertyName != Discriminator
                || derived.DerivedTypes.Any(static type => type.TypeDiscriminator is null))
            {
                return "each of its derived types needs a discriminator in the $type property: [JsonDerivedType(typeof(…), "
                    + "\"name\")]";
            }
        }
        else if (type.IsAbstract)
        {
            return "it is abstract; declare its derived types with [JsonDerivedType(typeof(…), \"name\")]";
        }

        return type.IsAbstract ? null : FindConstructorProblem(info) ?? FindLostMember(info);
    }

    private static string? FindConstructorProblem(JsonTypeInfo info)
    {
        if (info.CreateObject is not null)
        {
            return null;
        }

        var serialized = info.Properties.Select(static property => property.AssociatedParameter?.Name).ToHashSet();
        if (info.ConstructorAttributeProvider is not ConstructorInfo constructor)
        {
            return "it needs one public constructor, or one with [JsonConstructor]";
        }

        if (constructor.GetParameters().FirstOrDefault(parameter => !serialized.Contains(parameter.Name)) is { } unmatched)
        {
            return $"no property matches the name and type of its constructor parameter '{unmatched.Name}'";
        }

        return null;
    }

    /// <summary>
    /// Returns the reason why a collection cannot be deserialized with the same content and order, or null.
    /// </summary>
    private string? FindCollectionProblem(JsonTypeInfo info)
    {
        if (info.Type.IsGenericType && StackTypes.Contains(info.Type.GetGenericTypeDefinition()))
        {
            return "a stack would be deserialized in reverse order; use a list";
        }

        if (info.KeyType is { } key
            && (GetTypeInfo(key).Kind != JsonTypeInfoKind.None || Nullable.GetUnderlyingType(key) is not null))
        {
            return $"JSON does not support '{key}' as a key; use a list of pairs";
        }

        // Only the elements of a custom collection are serialized, so any fields that it adds would be lost.
        for (var level = info.Type; level.BaseType is { } parent && parent != typeof(object); level = parent)
        {
            if (!IsFrameworkType(level) && level.GetFields(Declared).Length > 0)
            {
                return $"only the elements of a collection are serialized, but '{level}' has additional fields; use an object "
                    + "that holds the collection in a property";
            }
        }

        try
        {
            _ = GetEmptyValue(info.Type, _options);
            return null;
        }
        catch (NotSupportedException cause)
        {
            return $"a '{info.Type}' cannot be deserialized from JSON; use a list, an array, a HashSet or a Dictionary "
                + $"({cause.Message})";
        }
    }

    /// <summary>
    /// Returns the reason why a field would be lost, or null if every field is serialized or explicitly ignored.
    /// </summary>
    private static string? FindLostMember(JsonTypeInfo info)
    {
        // The framework's pairs and tuples round-trip, although their fields and properties have different names.
        if (typeof(ITuple).IsAssignableFrom(info.Type)
            || (info.Type.IsGenericType && info.Type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>)))
        {
            return null;
        }

        var serialized = info.Properties.Select(static property => (property.AttributeProvider as MemberInfo)?.Name).ToHashSet();
        for (var level = info.Type; level is not null; level = level.BaseType)
        {
            foreach (var field in level.GetFields(Declared))
            {
                // <Name>k__BackingField backs a property. Other names that start with < are captured constructor parameters.
                var isCompilerGenerated = field.Name.StartsWith('<');
                var name = isCompilerGenerated ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)] : field.Name;
                var isCapturedParameter = isCompilerGenerated
                    && !field.Name.EndsWith("k__BackingField", StringComparison.Ordinal);
                var member = (MemberInfo?)level.GetProperty(name, Declared) ?? field;
                if (!isCapturedParameter && !serialized.Contains(name) && !member.IsDefined(typeof(JsonIgnoreAttribute)))
                {
                    return IsFrameworkType(info.Type)
                        ? "this .NET type has no JSON representation; use a string or a number instead"
                        : $"its member '{name}' would be lost, because the deserializer cannot set it; expose it as a public "
                            + "property with init, add [JsonInclude], or add [JsonIgnore] if it is not needed";
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Makes a type tolerate objects from other releases: no property is required, and a missing non-nullable string or
    /// collection becomes empty.
    /// </summary>
    private static void AllowMissingProperties(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        // Computed properties do not need to be stored in the log.
        for (var i = info.Properties.Count - 1; i >= 0; i--)
        {
            info.Properties[i].IsRequired = false;
            if (info.Properties[i] is { Set: null, AssociatedParameter: null })
            {
                info.Properties.RemoveAt(i);
            }
        }

        var nonNullable = info.Properties
            .Where(static property => property is { Get: not null, Set: not null } && !MayBeNull(property)).ToArray();
        if (nonNullable.Length == 0)
        {
            return;
        }

        var previousCallback = info.OnDeserialized;
        info.OnDeserialized = read =>
        {
            foreach (var property in nonNullable)
            {
                if (IsMissing(property.Get!(read)))
                {
                    property.Set!(read, GetEmptyValue(property.PropertyType, info.Options));
                }
            }

            previousCallback?.Invoke(read);
        };
    }

    private static void StateDefaults(JsonTypeInfo info)
    {
        if (info.Kind == JsonTypeInfoKind.Object && !IsFrameworkType(info.Type))
        {
            JsonDefaults.AddTo(info, ReplaceMissing);
        }

        static object? ReplaceMissing(JsonPropertyInfo property, object? value) =>
            !MayBeNull(property) && IsMissing(value) ? GetEmptyValue(property.PropertyType, property.Options) : value;
    }

    private static bool MayBeNull(JsonPropertyInfo property) =>
        property.PropertyType.IsValueType ? !IsImmutableArray(property.PropertyType)
        : !typeof(IEnumerable).IsAssignableFrom(property.PropertyType)
            || (property.AssociatedParameter?.IsNullable ?? property.IsSetNullable);

    private static bool IsImmutableArray(Type type) =>
        type.IsGenericType && type.GetGenericTypeDefinition() == typeof(ImmutableArray<>);

    private static bool IsMissing(object? value) =>
        value is null || (value is ValueType && value.Equals(RuntimeHelpers.GetUninitializedObject(value.GetType())));

    /// <summary>
    /// Returns an empty value of a type. A short message may omit many properties, so immutable values are cached and the
    /// others are created as cheaply as possible.
    /// </summary>
    private static object? GetEmptyValue(Type type, JsonSerializerOptions options)
    {
        if (type == typeof(string))
        {
            return string.Empty;
        }

        if (type.IsArray || type.Namespace == typeof(ImmutableArray).Namespace)
        {
            return ImmutableEmptyValues.GetOrAdd(type, static (type, options) => NewEmpty(type, options), options);
        }

        return NewEmpty(type, options);
    }

    private static object? NewEmpty(Type type, JsonSerializerOptions options)
    {
        var info = options.GetTypeInfo(type);
        return info.CreateObject is { } create ? create() : JsonSerializer.Deserialize(
            info.Kind switch
            {
                JsonTypeInfoKind.Enumerable => "[]"u8,
                JsonTypeInfoKind.Dictionary => "{}"u8,
                _ => "\"\""u8,
            },
            info);
    }

    private static class OfType<T>
    {
        public static readonly Lazy<JsonTypeInfo> Info = new(static () =>
        {
            var contract = new JsonContract();
            contract.Require(typeof(T));
            return contract.GetTypeInfo(typeof(T));
        });
    }
}
