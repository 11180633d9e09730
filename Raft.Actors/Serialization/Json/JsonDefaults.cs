using System.Collections;
using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using System.Text.Json;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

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

    private const int MaxStatedBytes = 1024;

    // Stated for a property that always holds data, because its default is unknown. It matches no real value.
    private static readonly JsonElement NoDefault = JsonElement.Parse("""{"@none":true}""");

    // The types whose defaults this thread is serializing. A default may contain an object of the same type, and the
    // recursion passes through System.Text.Json, whose getters take no argument that could end it.
    [ThreadStatic]
    private static HashSet<JsonDefaults>? _inProgress;

    private readonly ConcurrentDictionary<JsonPropertyInfo, JsonTypeInfo> _contracts = [];
    private readonly JsonTypeInfo _info;
    private readonly Func<JsonPropertyInfo, object?, object?> _replaceMissing;

    // Threads that race to set these fields compute equal values.
    private PropertyDefault[]? _constant;
    private JsonPropertyInfo[]? _dependent;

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
        info.Properties.Where(static property => property.Name is not (PropertyName or MissingProperties.Nulls));

    /// <summary>Returns whether a JSON value counts as a default when none is stated.</summary>
    public static bool IsImplicitDefault(ReadOnlySpan<byte> json) =>
        json.SequenceEqual("null"u8) || json.SequenceEqual("false"u8) || json.SequenceEqual("0"u8)
        || json.SequenceEqual("\"\""u8) || json.SequenceEqual("[]"u8) || json.SequenceEqual("{}"u8);

    public static object? ZeroOf(Type type) =>
        type.IsValueType && Nullable.GetUnderlyingType(type) is null ? RuntimeHelpers.GetUninitializedObject(type) : null;

    private Dictionary<string, JsonElement>? DefaultsToState(object instance)
    {
        Dictionary<string, JsonElement>? stated = null;
        foreach (var known in _constant is { } constant && _dependent is [] ? constant : FindAmbiguous(instance))
        {
            var value = _replaceMissing(known.Property, known.Property.Get!(instance));
            var isDefault = known.Json is not null && AreEqual(known.Value, value);
            if (isDefault ? !known.IsImplicit : MayLookLikeDefault(known.Property, value))
            {
                stated ??= [];
                stated[known.Property.Name] = known.Json ?? NoDefault;
            }
        }

        return stated;
    }

    /// <summary>Returns the defaults of the properties whose values a reader could misjudge.</summary>
    private PropertyDefault[] FindAmbiguous(object instance)
    {
        _inProgress ??= [];
        if (!_inProgress.Add(this))
        {
            return [];
        }

        try
        {
            // An initializer may use the constructor's arguments, so that each object has its own default.
            var blank = new Lazy<object>(() => _info.CreateObject?.Invoke() ?? ConstructLike(instance));
            var all = DeclaredProperties(_info).Where(static property => property is { Get: not null, IsExtensionData: false });
            _dependent ??= _info.CreateObject is null
                ? [.. all.Where(property => property.AssociatedParameter is null && MissingValues.Find(_info, property) is null)]
                : [];
            _constant ??= [.. all.Except(_dependent).Select(property => Describe(property, blank)).OfType<PropertyDefault>()];
            return [.. _constant, .. _dependent.Select(property => Describe(property, blank)).OfType<PropertyDefault>()];
        }
        finally
        {
            _inProgress.Remove(this);
        }
    }

    /// <summary>Returns a property's default, or null if a reader cannot misjudge its values.</summary>
    private PropertyDefault? Describe(JsonPropertyInfo property, Lazy<object> blank)
    {
        var unknown = new PropertyDefault(property, Value: null, Json: null, IsImplicit: false);
        try
        {
            var value = _replaceMissing(property, property.AssociatedParameter switch
            {
                _ when MissingValues.Find(_info, property) is { } own => JsonSerializer.Deserialize(own, ContractOf(property)),
                null => property.Get!(blank.Value),
                { HasDefaultValue: true, DefaultValue: { } declared } => declared,
                _ => ZeroOf(property.PropertyType),
            });
            var json = Serialize(property, value);
            if (json.Length > MaxStatedBytes || value?.Equals(value) == false)
            {
                return unknown;
            }

            // A nullable property has two values that look like a default, such as null and 0. So may a struct such as an option.
            var isImplicit = IsImplicitDefault(json);
            var isWrapper = ValueModel.Of(property.PropertyType) is { IsPrimitiveValue: false, Collection: null };
            var isAmbiguous = !isImplicit || isWrapper || _replaceMissing(property, ZeroOf(property.PropertyType)) is null;
            return isAmbiguous ? new PropertyDefault(property, value, JsonElement.Parse(json), isImplicit) : null;
        }
        catch (Exception failure) when (failure is not OutOfMemoryException)
        {
            // The application's constructor, converter or Equals rejects the default, as many do with a zeroed struct.
            return unknown;
        }
    }

    private byte[] Serialize(JsonPropertyInfo property, object? value) =>
        JsonSerializer.SerializeToUtf8Bytes(value, _contracts.GetOrAdd(property, ContractOf));

    /// <summary>Returns the contract of a property's values, with the property's own converter.</summary>
    public static JsonTypeInfo ContractOf(JsonPropertyInfo property)
    {
        var options = property.Options;
        if (JsonRules.OwnConverterOf(property) is { } converter)
        {
            options = new JsonSerializerOptions(options);
            options.Converters.Insert(0, converter);
        }

        return options.GetTypeInfo(property.PropertyType);
    }

    /// <summary>Calls the constructor with an object's own arguments, as a reader would.</summary>
    private object ConstructLike(object sample)
    {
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
        // The Equals of a mutable object may fill a lazy property.
        var isMutable = left is not (null or ValueType or string)
            && ValueModel.Of(left.GetType()) is { IsFramework: false, IsImmutable: false, HasConverter: false };
        if (isMutable ? ReferenceEquals(left, right) : Equals(left, right))
        {
            return true;
        }

        return left is not (null or string) && right is not null && HaveEqualParts(left, right);
    }

    private bool HaveEqualParts(object left, object right)
    {
        if (left is IEnumerable leftItems && right is IEnumerable rightItems)
        {
            return leftItems.Cast<object>().SequenceEqual(rightItems.Cast<object>(), EqualityComparer<object>.Create(AreEqual));
        }

        return left.GetType() == right.GetType()
            && _info.Options.GetTypeInfo(left.GetType()) is { Kind: JsonTypeInfoKind.Object } info
            && DeclaredProperties(info).All(
                property => AreEqual(
                    _replaceMissing(property, property.Get?.Invoke(left)),
                    _replaceMissing(property, property.Get?.Invoke(right))));
    }

    private bool MayLookLikeDefault(JsonPropertyInfo property, object? value) => value switch
    {
        _ when JsonRules.OwnConverterOf(property) is not null => IsWrittenAsDefault(property, value),
        null => true,
        string text => text.Length == 0,
        ValueType and IEnumerable when !JsonContract.IsFrameworkType(value.GetType()) => IsWrittenAsDefault(property, value),
        IEnumerable items => !items.Cast<object>().Any(),
        Guid or DateTime or DateTimeOffset or TimeSpan => false,
        _ when _info.Options.GetTypeInfo(value.GetType()) is { Kind: JsonTypeInfoKind.Object } info => IsEmpty(info, value),
        _ => IsWrittenAsDefault(property, value),
    };

    /// <summary>An object is empty if it omits all its properties.</summary>
    private static bool IsEmpty(JsonTypeInfo info, object value) =>
        DeclaredProperties(info).All(property => property.ShouldSerialize?.Invoke(value, property.Get?.Invoke(value)) == false);

    private bool IsWrittenAsDefault(JsonPropertyInfo property, object? value)
    {
        try
        {
            return IsImplicitDefault(Serialize(property, value));
        }
        catch (Exception cause) when (cause is not OutOfMemoryException)
        {
            // Either the property is omitted, or writing it fails again, and then the error names it.
            return false;
        }
    }

    /// <summary>A property's default, whose JSON is null if it is unknown.</summary>
    private sealed record PropertyDefault(JsonPropertyInfo Property, object? Value, JsonElement? Json, bool IsImplicit);
}
