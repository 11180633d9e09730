using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Nodes;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>
/// Makes a type tolerate objects from other releases: no property is required, and a missing non-nullable string or collection
/// becomes empty.
/// </summary>
internal static class MissingProperties
{
    /// <summary>The name of the property that lists the non-nullable properties that were null nevertheless.</summary>
    public const string Nulls = "@nulls";

    private static readonly ConcurrentDictionary<Type, object?> ImmutableEmptyValues = new();

    private static readonly ConditionalWeakTable<JsonPropertyInfo, object> NonNullable = [];

    // The value of the property Nulls in each object that is being read.
    private static readonly ConditionalWeakTable<object, string[]> StatedNulls = [];

    /// <summary>Modifies the contract of a type.</summary>
    /// <param name="info">The contract.</param>
    /// <param name="keepsNulls">Whether a null in a non-nullable property is read back as null, rather than as empty.</param>
    public static void Allow(JsonTypeInfo info, bool keepsNulls)
    {
        if (info.Kind != JsonTypeInfoKind.Object)
        {
            return;
        }

        // An attribute that makes HTTP strict must not end a rollback.
        info.UnmappedMemberHandling = JsonUnmappedMemberHandling.Skip;

        // Computed properties do not need to be stored in the log.
        for (var i = info.Properties.Count - 1; i >= 0; i--)
        {
            info.Properties[i].IsRequired = false;
            if (info.Properties[i] is { Set: null, AssociatedParameter: null })
            {
                info.Properties.RemoveAt(i);
            }
        }

        foreach (var property in info.Properties.Where(MayRejectZero))
        {
            var zero = JsonDefaults.ZeroOf(property.PropertyType);
            var isStorable = new Lazy<bool>(() => IsReadBack(property, zero), LazyThreadSafetyMode.PublicationOnly);
            OmitIf(property, (_, value) => RuntimeHelpers.Equals(value, zero) && !isStorable.Value);
        }

        var nonNullable = info.Properties
            .Where(static property => property is { Get: not null, Set: not null } && !MayBeNull(property)).ToArray();
        if (nonNullable.Length > 0)
        {
            ReplaceOnRead(info, nonNullable);
        }

        if (nonNullable.Length > 0 && keepsNulls)
        {
            StateNulls(info, nonNullable);
        }

        if (!JsonContract.IsFrameworkType(info.Type))
        {
            JsonDefaults.AddTo(info, Replace);
        }
    }

    /// <summary>Returns the names in an object's property <see cref="Nulls"/>.</summary>
    public static IEnumerable<string> NullsOf(JsonObject owner) => (owner[Nulls] as JsonArray)?.GetValues<string>() ?? [];

    /// <summary>Returns whether an object lacks a property. A default ImmutableArray is named only among the nulls.</summary>
    public static bool IsAbsent(JsonObject owner, string name) => !owner.ContainsKey(name) && !NullsOf(owner).Contains(name);

    /// <summary>Adds a condition, on the object and the value, under which a property is not written.</summary>
    private static void OmitIf(JsonPropertyInfo property, Func<object, object?, bool> condition)
    {
        var shouldSerialize = property.ShouldSerialize;
        property.ShouldSerialize = (owner, value) => !condition(owner, value) && shouldSerialize?.Invoke(owner, value) != false;
    }

    /// <summary>A missing struct is read as zeros, which a value object such as Vogen's rejects. It then stays missing.</summary>
    private static bool MayRejectZero(JsonPropertyInfo property) => property.Get is not null
        && property.PropertyType is { IsValueType: true, IsEnum: false } type
        && (!JsonContract.IsFrameworkType(type) || type == typeof(JsonElement) || property.CustomConverter is not null);

    private static bool IsReadBack(JsonPropertyInfo property, object? value)
    {
        try
        {
            var contract = JsonDefaults.ContractOf(property);
            var copy = JsonSerializer.Deserialize(JsonSerializer.SerializeToUtf8Bytes(value, contract), contract);
            return contract.Kind == JsonTypeInfoKind.Object || RuntimeHelpers.Equals(value, copy);
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            return false;
        }
    }

    private static void ReplaceOnRead(JsonTypeInfo info, JsonPropertyInfo[] nonNullable)
    {
        // The serializer throws on a default ImmutableArray, which is the null of its type.
        foreach (var property in nonNullable.Where(static property => property.PropertyType.IsValueType))
        {
            OmitIf(property, static (_, value) => IsMissing(value));
        }

        var previousCallback = info.OnDeserialized;
        info.OnDeserialized = read =>
        {
            foreach (var property in nonNullable)
            {
                if (IsMissing(property.Get!(read)) && !IsStatedNull(read, property))
                {
                    property.Set!(read, GetEmptyValue(property.PropertyType, info.Options));
                }
            }

            previousCallback?.Invoke(read);
        };
    }

    private static void StateNulls(JsonTypeInfo info, JsonPropertyInfo[] nonNullable)
    {
        var stated = info.CreateJsonPropertyInfo(typeof(string[]), Nulls);
        stated.Get = owner =>
        {
            string[]? names = null;
            foreach (var property in nonNullable)
            {
                names = IsMissing(property.Get!(owner)) ? [.. names ?? [], property.Name] : names;
            }

            return names;
        };
        stated.Set = static (owner, names) => StatedNulls.AddOrUpdate(owner, (string[]?)names ?? []);
        stated.ShouldSerialize = static (_, names) => names is not null;
        info.Properties.Add(stated);
    }

    private static bool IsStatedNull(object owner, JsonPropertyInfo property) =>
        StatedNulls.TryGetValue(owner, out var names) && names.Contains(property.Name);

    /// <summary>Returns the value that a property has after a given value was deserialized.</summary>
    public static object? Replace(JsonPropertyInfo property, object? value) =>
        IsMissing(value) && ReplacesNull(property) ? GetEmptyValue(property.PropertyType, property.Options) : value;

    // Each null that is written asks this.
    private static bool ReplacesNull(JsonPropertyInfo property) =>
        (bool)NonNullable.GetValue(property, static property => !MayBeNull(property));

    /// <summary>Only the application's converter knows whether its type has an empty value.</summary>
    public static bool MayBeNull(JsonPropertyInfo property)
    {
        var type = property.PropertyType;
        if (type.IsValueType)
        {
            return !JsonContract.IsImmutableArray(type);
        }

        var model = ValueModel.Of(type);
        var isConverted = model.HasConverter || JsonRules.OwnConverterOf(property) is not null;
        var isCreatable = JsonContract.IsFSharpType(type) || (!type.IsAbstract && type.GetConstructor([]) is not null);
        var hasEmptyValue = type == typeof(string) || model.Collection is { CanBuild: true }
            || (model.Collection is not null && isCreatable && !isConverted);
        return !hasEmptyValue || IsDeclaredNullable(property);
    }

    private static bool IsDeclaredNullable(JsonPropertyInfo property)
    {
        // C# without annotations allows null, but a field of an F# record does not.
        var member = property.AttributeProvider as PropertyInfo;
        if (member is not null && ValueModel.BackingFieldOf(member)?.Name.EndsWith('@') == true)
        {
            return new NullabilityInfoContext().Create(member).ReadState == NullabilityState.Nullable;
        }

        return property.AssociatedParameter?.IsNullable
            ?? (member?.CanWrite == false ? property.IsGetNullable : property.IsSetNullable);
    }

    private static bool IsMissing(object? value) => value is null || JsonContract.IsDefaultImmutableArray(value);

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
                _ when info.Converter is ICollectionConverter => "[]"u8,
                JsonTypeInfoKind.Enumerable => "[]"u8,
                JsonTypeInfoKind.Dictionary => "{}"u8,
                _ => "\"\""u8,
            },
            info);
    }
}
