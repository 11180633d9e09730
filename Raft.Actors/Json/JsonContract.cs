using System.Collections;
using System.Collections.Concurrent;
using System.Globalization;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Json;

/// <summary>
/// How types become JSON, so that releases of an application read one another's objects: an unknown property is passed over, and
/// a missing one has its default value. A type of which something would be lost on the way is refused.
/// </summary>
/// <remarks>
/// Metadata come from reflection and not from a source generator: with generated ones, a property with <c>init</c> that is
/// missing loses the value that its declaration gives it, and so two builds would read two things from one log.
/// </remarks>
internal sealed class JsonContract
{
    /// <summary>The property that names a derived type.</summary>
    public const string Discriminator = "$type";

    private const BindingFlags Declared =
        BindingFlags.Instance | BindingFlags.Public | BindingFlags.NonPublic | BindingFlags.DeclaredOnly;

    private static readonly ConcurrentDictionary<Type, object?> Unchangeable = new();

    private static readonly HashSet<Type> Reversed =
        [typeof(Stack<>), typeof(ConcurrentStack<>), typeof(ImmutableStack<>), typeof(IImmutableStack<>)];

    private readonly JsonSerializerOptions _options = new()
    {
        TypeInfoResolver = new DefaultJsonTypeInfoResolver
        {
            Modifiers = { Tolerate, JsonRules.RefuseUnnamedDerivedTypes, JsonRules.SortTextsByOrdinal },
        },
        Converters = { new UniversalTimeConverter(), new OffsetTimeConverter(), new EnumerationConverters() },
        IncludeFields = true,
        NumberHandling = JsonNumberHandling.AllowReadingFromString | JsonNumberHandling.AllowNamedFloatingPointLiterals,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,

        // The same everywhere, for all replicas must refuse the same objects.
        MaxDepth = 64,
    };

    // Each type that was looked at, with the types that derive from it and those that it is made of.
    private readonly Dictionary<Type, Type[]> _parts = [];

    public JsonContract() => _options.MakeReadOnly();

    /// <summary>Types that need not be listed.</summary>
    public static ImmutableArray<Type> SimpleTypes { get; } =
    [
        typeof(string), typeof(bool), typeof(char), typeof(byte), typeof(sbyte), typeof(short), typeof(ushort), typeof(int),
        typeof(uint), typeof(long), typeof(ulong), typeof(float), typeof(double), typeof(decimal), typeof(Guid), typeof(DateTime),
        typeof(DateTimeOffset), typeof(DateOnly), typeof(TimeOnly), typeof(TimeSpan),
    ];

    /// <summary>The types that were found fit, with all that they are made of.</summary>
    public IReadOnlyCollection<Type> Types => _parts.Keys;

    /// <summary>The derived types that a type names (<c>JsonDerivedType</c>).</summary>
    public static IEnumerable<Type> DerivedTypes(Type type) =>
        type.GetCustomAttributes<JsonDerivedTypeAttribute>(inherit: false).Select(static derived => derived.DerivedType);

    /// <summary>The message of .NET about an object that does not fit, without the place in the bytes.</summary>
    public static string ReasonOf(Exception cause) => cause.Message.Split(" Path: ")[0];

    /// <summary>How a type is written and read.</summary>
    public JsonTypeInfo InfoOf(Type type) => _options.GetTypeInfo(type);

    /// <summary>How a type is written and read that no setting lists.</summary>
    /// <exception cref="NotSupportedException">It does not arrive whole; the message says what is in the way.</exception>
    public static JsonTypeInfo InfoOf<T>() => OfType<T>.Info.Value;

    /// <summary>The derived types that objects of a type may name, themselves or within.</summary>
    public IReadOnlyCollection<string> DiscriminatorsIn(Type type)
    {
        // Types may hold one another in a circle.
        var (reached, open) = (new HashSet<Type> { type }, new Queue<Type>([type]));
        while (open.TryDequeue(out var next))
        {
            foreach (var part in _parts[next].Where(reached.Add))
            {
                open.Enqueue(part);
            }
        }

        return reached
            .SelectMany(part => InfoOf(part).PolymorphismOptions?.DerivedTypes ?? [])
            .Select(static derived => Convert.ToString(derived.TypeDiscriminator, CultureInfo.InvariantCulture)!)
            .ToHashSet(StringComparer.Ordinal);
    }

    /// <summary>Makes sure that a type arrives as it was sent, with all that it is made of.</summary>
    /// <exception cref="NotSupportedException">It does not; the message says what is in the way.</exception>
    public void Require(Type type) => Look(type, type.ToString());

    private void Look(Type type, string place)
    {
        if (_parts.ContainsKey(type))
        {
            return;
        }

        if (WhyNot(type) is { } reason)
        {
            throw new NotSupportedException($"'{place}' cannot be carried: {reason}");
        }

        var info = InfoOf(type);
        (Type Type, string Place)[] parts =
        [
            .. (info.PolymorphismOptions?.DerivedTypes ?? []).Select(static one => (one.DerivedType, one.DerivedType.ToString())),
            .. info.Properties.Select(property => (property.PropertyType, $"{type}.{property.Name}")),
            .. new[] { info.KeyType, info.ElementType, Nullable.GetUnderlyingType(type) }.OfType<Type>()
                .Select(part => (part, place)),
        ];
        _parts[type] = [.. parts.Select(static part => part.Type)];
        foreach (var part in parts)
        {
            Look(part.Type, part.Place);
        }

        if (info.Kind is JsonTypeInfoKind.Enumerable or JsonTypeInfoKind.Dictionary && WhyNotFilled(info) is { } flaw)
        {
            throw new NotSupportedException($"'{place}' cannot be carried: {flaw}");
        }
    }

    private string? WhyNot(Type type)
    {
        if (type.ContainsGenericParameters || type.IsPointer || type.IsByRef || type.IsByRefLike)
        {
            return "it has no objects";
        }

        if (type is { IsArray: true, IsSZArray: false })
        {
            return "JSON has arrays of one dimension";
        }

        if (type == typeof(object) || typeof(MemberInfo).IsAssignableFrom(type) || typeof(Delegate).IsAssignableFrom(type))
        {
            return $"nobody knows what a '{type}' is to become where it arrives; declare the type that it has";
        }

        var info = InfoOf(type);
        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return null;
        }

        if (info.PolymorphismOptions is { } derived)
        {
            if (derived.TypeDiscriminatorPropertyName != Discriminator
                || derived.DerivedTypes.Any(static type => type.TypeDiscriminator is null))
            {
                return "each of its derived types needs a name, in the property $type: [JsonDerivedType(typeof(…), \"name\")]";
            }
        }
        else if (type.IsAbstract)
        {
            return "it has no objects of its own; name the types that derive from it by [JsonDerivedType(typeof(…), \"name\")]";
        }

        return type.IsAbstract ? null : WhyNotMade(info) ?? WhyNotWhole(info);
    }

    private static string? WhyNotMade(JsonTypeInfo info)
    {
        if (info.CreateObject is not null)
        {
            return null;
        }

        var arrive = info.Properties.Select(static property => property.AssociatedParameter?.Name).ToHashSet();
        return info.ConstructorAttributeProvider is not ConstructorInfo constructor
            ? "it needs one public constructor, or one with [JsonConstructor]"
            : constructor.GetParameters().FirstOrDefault(parameter => !arrive.Contains(parameter.Name)) is { } lost
                ? $"no property has the name and the type of its constructor's parameter '{lost.Name}'"
                : null;
    }

    /// <summary>A collection must be made again, with all that is in it and in the same order.</summary>
    private string? WhyNotFilled(JsonTypeInfo info)
    {
        if (info.Type.IsGenericType && Reversed.Contains(info.Type.GetGenericTypeDefinition()))
        {
            return "a stack would arrive upside down; use a list";
        }

        if (info.KeyType is { } key && (InfoOf(key).Kind != JsonTypeInfoKind.None || Nullable.GetUnderlyingType(key) is not null))
        {
            return $"JSON has no '{key}' as a key; use a list of pairs";
        }

        // A collection of one's own that derives from one of .NET's has its elements there. All else in it would be lost.
        for (var level = info.Type; level.BaseType is { } parent && parent != typeof(object); level = parent)
        {
            if (!IsOfNet(level) && level.GetFields(Declared).Length > 0)
            {
                return $"a collection arrives with its elements alone, and '{level}' has more; "
                    + "make it an object that has the collection in a property";
            }
        }

        try
        {
            _ = Empty(info.Type, _options);
            return null;
        }
        catch (NotSupportedException cause)
        {
            return $"a '{info.Type}' cannot be made from JSON; use a list, an array, a HashSet or a Dictionary ({cause.Message})";
        }
    }

    private static bool IsOfNet(Type type) => $"{type.Namespace}.".StartsWith("System.", StringComparison.Ordinal);

    /// <summary>Each field must come with a property, or be marked as one that need not come.</summary>
    private static string? WhyNotWhole(JsonTypeInfo info)
    {
        // .NET's own pairs and tuples are whole, although their fields have other names.
        if (typeof(ITuple).IsAssignableFrom(info.Type)
            || (info.Type.IsGenericType && info.Type.GetGenericTypeDefinition() == typeof(KeyValuePair<,>)))
        {
            return null;
        }

        var arrive = info.Properties.Select(static property => (property.AttributeProvider as MemberInfo)?.Name).ToHashSet();
        for (var level = info.Type; level is not null; level = level.BaseType)
        {
            foreach (var field in level.GetFields(Declared))
            {
                // <Name>k__BackingField holds a property. Other names with < are parameters that a class has kept.
                var isMade = field.Name.StartsWith('<');
                var name = isMade ? field.Name[1..field.Name.IndexOf('>', StringComparison.Ordinal)] : field.Name;
                var isKept = isMade && !field.Name.EndsWith("k__BackingField", StringComparison.Ordinal);
                var member = (MemberInfo?)level.GetProperty(name, Declared) ?? field;
                if (!isKept && !arrive.Contains(name) && !member.IsDefined(typeof(JsonIgnoreAttribute)))
                {
                    return IsOfNet(info.Type)
                        ? "JSON has no form for this type of .NET; use a text or a number in its place"
                        : $"its '{name}' would be lost, for it cannot be set from outside; give it a public property with init, "
                            + "[JsonInclude], or [JsonIgnore] if it need not arrive";
                }
            }
        }

        return null;
    }

    /// <summary>
    /// Has objects of other releases read: no property is required, and a text or a collection that is never null is empty where
    /// it is missing.
    /// </summary>
    private static void Tolerate(JsonTypeInfo info)
    {
        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        // A property that is only computed from the rest need not be in the log.
        for (var i = info.Properties.Count - 1; i >= 0; i--)
        {
            info.Properties[i].IsRequired = false;
            if (info.Properties[i] is { Set: null, AssociatedParameter: null })
            {
                info.Properties.RemoveAt(i);
            }
        }

        var never = info.Properties
            .Where(static property => property is { Get: not null, Set: not null } && !MayBeNull(property)).ToArray();
        if (never.Length == 0)
        {
            return;
        }

        var then = info.OnDeserialized;
        info.OnDeserialized = read =>
        {
            foreach (var property in never)
            {
                if (IsMissing(property.Get!(read)))
                {
                    property.Set!(read, Empty(property.PropertyType, info.Options));
                }
            }

            then?.Invoke(read);
        };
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
    /// A short message may lack much. So what nobody can change is made once, and the rest in the cheapest way.
    /// </summary>
    private static object? Empty(Type type, JsonSerializerOptions options) =>
        type == typeof(string) ? string.Empty
        : type.IsArray || type.Namespace == typeof(ImmutableArray).Namespace
            ? Unchangeable.GetOrAdd(type, static (type, options) => NewEmpty(type, options), options)
            : NewEmpty(type, options);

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
            return contract.InfoOf(typeof(T));
        });
    }
}
