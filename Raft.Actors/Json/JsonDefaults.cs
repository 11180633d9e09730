using System.Collections;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Json;

/// <summary>
/// Lets a release that lacks a property decide whether the property holds data, which it does unless it has its default value.
/// Such a reader takes <c>null</c>, <c>false</c>, 0 and anything empty for a default. Where that would be wrong, the writer
/// states the default: <c>{"@defaults":{"Count":1},"Count":0}</c>.
/// </summary>
/// <remarks>
/// Omitting default values would be simpler, but a release that changed a default would then change stored data.
/// </remarks>
internal sealed class JsonDefaults
{
    /// <summary>The name of the property that states defaults. It precedes the properties of the type.</summary>
    public const string PropertyName = "@defaults";

    private readonly JsonTypeInfo _info;
    private readonly Func<JsonPropertyInfo, object?, object?> _replaceMissing;

    // The properties whose values a reader could misjudge. Threads that race to set this field compute equal values.
    private PropertyDefault[]? _ambiguous;

    private JsonDefaults(JsonTypeInfo info, Func<JsonPropertyInfo, object?, object?> replaceMissing)
    {
        _info = info;
        _replaceMissing = replaceMissing;
    }

    /// <summary>Adds the property that states defaults to a type's contract.</summary>
    /// <param name="info">The contract.</param>
    /// <param name="replaceMissing">Returns the value that a property has after a given value was deserialized.</param>
    public static void AddTo(JsonTypeInfo info, Func<JsonPropertyInfo, object?, object?> replaceMissing)
    {
        var property = info.CreateJsonPropertyInfo(typeof(Dictionary<string, JsonElement>), PropertyName);
        property.Get = new JsonDefaults(info, replaceMissing).DefaultsToState;
        property.ShouldSerialize = static (_, defaults) => defaults is not null;
        property.Order = int.MinValue;
        info.Properties.Insert(0, property);
    }

    /// <summary>Returns the serialized properties that the type itself declares.</summary>
    public static IEnumerable<JsonPropertyInfo> DeclaredProperties(JsonTypeInfo info) =>
        info.Properties.Where(static property => property.Name != PropertyName);

    /// <summary>Returns whether a JSON value counts as a default when none is stated.</summary>
    public static bool IsImplicitDefault(ReadOnlySpan<byte> json) =>
        json.SequenceEqual("null"u8) || json.SequenceEqual("false"u8) || json.SequenceEqual("0"u8)
        || json.SequenceEqual("\"\""u8) || json.SequenceEqual("[]"u8) || json.SequenceEqual("{}"u8);

    private static object? ZeroOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;

    private Dictionary<string, JsonElement>? DefaultsToState(object instance)
    {
        Dictionary<string, JsonElement>? stated = null;
        foreach (var known in _ambiguous ??= [.. FindAmbiguous(instance)])
        {
            var value = _replaceMissing(known.Property, known.Property.Get!(instance));
            var wouldBeMisjudged = AreEqual(known.Value, value) ? !known.IsImplicit : MayLookLikeDefault(value);
            if (wouldBeMisjudged)
            {
                stated ??= [];
                stated[known.Property.Name] = known.Json;
            }
        }

        return stated;
    }

    private IEnumerable<PropertyDefault> FindAmbiguous(object sample)
    {
        var blank = new Lazy<object>(() => CreateBlank(sample));
        foreach (var property in DeclaredProperties(_info).Where(static one => one is { Get: not null, IsExtensionData: false }))
        {
            var value = _replaceMissing(property, property.AssociatedParameter switch
            {
                null => property.Get!(blank.Value),
                { HasDefaultValue: true, DefaultValue: { } declared } => declared,
                _ => ZeroOf(property.PropertyType),
            });
            var json = Serialize(property, value);
            var isImplicit = IsImplicitDefault(json);

            // A nullable property has two values that look like a default, such as null and 0.
            if (!isImplicit || _replaceMissing(property, ZeroOf(property.PropertyType)) is null)
            {
                yield return new PropertyDefault(property, value, JsonElement.Parse(json), isImplicit);
            }
        }
    }

    private byte[] Serialize(JsonPropertyInfo property, object? value)
    {
        var options = _info.Options;
        if (property.CustomConverter is { } converter)
        {
            options = new JsonSerializerOptions(options);
            options.Converters.Insert(0, converter);
        }

        // A zeroed struct may be invalid and make its converter throw, as JsonElement does. No instance can then be written
        // with that value, so the property always holds data, and the stated default only has to match no real value.
        try
        {
            return JsonSerializer.SerializeToUtf8Bytes(value, property.PropertyType, options);
        }
        catch (Exception) when (value is ValueType)
        {
            return [.. "{\"@none\":true}"u8];
        }
    }

    /// <summary>
    /// Creates an instance to learn what the initializers assign. The constructor may validate its arguments, so it gets those
    /// of a real instance.
    /// </summary>
    private object CreateBlank(object sample)
    {
        if (_info.CreateObject is { } create)
        {
            return create();
        }

        var arguments = _info.Properties
            .Where(static property => property.AssociatedParameter is not null)
            .OrderBy(static property => property.AssociatedParameter!.Position)
            .Select(property => property.Get?.Invoke(sample));
        return ((ConstructorInfo)_info.ConstructorAttributeProvider!)
            .Invoke(BindingFlags.DoNotWrapExceptions, binder: null, [.. arguments], culture: null);
    }

    /// <summary>Compares by content, because most classes and collections do not override <c>Equals</c>.</summary>
    private bool AreEqual(object? left, object? right)
    {
        if (Equals(left, right))
        {
            return true;
        }

        if (left is null or string || right is null)
        {
            return false;
        }

        if (left is IEnumerable leftItems && right is IEnumerable rightItems)
        {
            return leftItems.Cast<object>().SequenceEqual(rightItems.Cast<object>(), EqualityComparer<object>.Create(AreEqual));
        }

        return left.GetType() == right.GetType()
            && _info.Options.GetTypeInfo(left.GetType()) is { Kind: JsonTypeInfoKind.Object } info
            && DeclaredProperties(info).All(
                one => AreEqual(_replaceMissing(one, one.Get?.Invoke(left)), _replaceMissing(one, one.Get?.Invoke(right))));
    }

    private bool MayLookLikeDefault(object? value) => value switch
    {
        null => true,
        string text => text.Length == 0,
        IEnumerable items => !items.Cast<object>().Any(),
        IConvertible or ISpanFormattable => value.Equals(ZeroOf(value.GetType())),

        // An object is empty if it omits all its properties, and a custom converter may write anything.
        _ => _info.Options.GetTypeInfo(value.GetType()).Properties.All(static one => one.ShouldSerialize is not null),
    };

    private sealed record PropertyDefault(JsonPropertyInfo Property, object? Value, JsonElement Json, bool IsImplicit);
}
