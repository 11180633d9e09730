using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Keeps an object that several members refer to as one object, while this thread writes or reads one value. Every occurrence
/// is written in full, with the same id, so that a release that removes one of the members can still read the others.
/// Objects that are shared with static members are resolved here too (<see cref="StaticInstances"/>).
/// </summary>
/// <remarks>
/// <c>ReferenceHandler.Preserve</c> supports neither constructor parameters, nor arrays, nor immutable collections. The scope
/// belongs to the thread, because System.Text.Json gives a converter no state per call.
/// </remarks>
internal sealed class SharedObjects : IDisposable
{
    // The occurrences of an object differ a little if their members have different declared types.
    private const int MaxOmittedPerByte = 4;

    [ThreadStatic]
    private static SharedObjects? _current;

    private readonly SharedObjects? _outer = _current;
    private readonly HashSet<object>? _shared;
    private readonly Dictionary<object, int> _ids = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<int, (object? Value, long Length)> _objects = [];
    private readonly long _maxOmitted;

    // The bytes by which the JSON that was read is shorter than with every occurrence in full.
    private long _omitted;

    /// <summary>Begins a scope on this thread.</summary>
    /// <param name="shared">The objects to write with an id; null for reading.</param>
    /// <param name="length">The length of the JSON to read.</param>
    public SharedObjects(HashSet<object>? shared, int length = 0)
    {
        _maxOmitted = (long)MaxOmittedPerByte * length;
        _shared = shared;
        _current = this;
    }

    private interface ISharingConverter;

    /// <summary>A contract modifier that lets the properties of a type hold shared objects.</summary>
    public static void AllowInProperties(JsonTypeInfo info)
    {
        foreach (var property in info.Properties)
        {
            if (property.CustomConverter is null && CanBeShared(property.PropertyType))
            {
                var converter = typeof(PropertyConverter<>).MakeGenericType(property.PropertyType);
                property.CustomConverter = (JsonConverter)Activator.CreateInstance(converter, info.Options)!;
            }
        }
    }

    /// <summary>Returns the converter that the application gave a property, or null.</summary>
    public static JsonConverter? OwnConverterOf(JsonPropertyInfo property) =>
        property.CustomConverter is ISharingConverter ? null : property.CustomConverter;

    public static void Write<T>(Utf8JsonWriter writer, T value, JsonTypeInfo<T> info)
    {
        if (_current is not { _shared: { } shared } scope || value is null || !shared.Contains(value) || !CanBeShared(typeof(T)))
        {
            JsonSerializer.Serialize(writer, value, info);
            return;
        }

        scope._ids.TryAdd(value, scope._ids.Count + 1);
        writer.WriteStartObject();
        writer.WriteNumber(JsonEnvelope.Shared, scope._ids[value]);
        writer.WritePropertyName(JsonEnvelope.Value);
        JsonSerializer.Serialize(writer, value, info);
        writer.WriteEndObject();
    }

    public static T Read<T>(ref Utf8JsonReader reader, JsonTypeInfo<T> info)
    {
        if (_current is not { } scope || !CanBeShared(typeof(T)) || !JsonEnvelope.TryOpen(ref reader, JsonEnvelope.Shared))
        {
            return ReadNested(ref reader, info);
        }

        var id = reader.GetInt32();
        JsonEnvelope.MoveToValue(ref reader);
        var start = reader.TokenStartIndex;
        if (scope._objects.GetValueOrDefault(id) is (T value, var length))
        {
            reader.TrySkip();
            scope.CountOmitted(length - (reader.BytesConsumed - start));
        }
        else
        {
            var omittedBefore = scope._omitted;
            value = ReadNested(ref reader, info);
            scope._objects.TryAdd(id, (value, reader.BytesConsumed - start + scope._omitted - omittedBefore));
        }

        JsonEnvelope.Close(ref reader);
        return value;
    }

    public void Dispose() => _current = _outer;

    /// <summary>Arbitrary JSON is left alone, because it may look like an envelope.</summary>
    public static bool CanBeShared(Type type) => !type.IsValueType && type != typeof(object) && !ValueModel.Of(type).IsScalar
        && !CollectionConverters.MayBeExtensionData(type);

    private static T ReadNested<T>(ref Utf8JsonReader reader, JsonTypeInfo<T> info)
    {
        try
        {
            var value = JsonSerializer.Deserialize(ref reader, info)!;
            return typeof(T).IsValueType || value is null || _current is null ? value : (T)StaticInstances.Resolve(value);
        }
        catch (JsonException cause)
        {
            // The path of a nested call starts at the nested value. Without a path, the outer call adds its own.
            var member = cause.Path is { Length: > 2 } path ? $"{path[1..].TrimStart('.')}: " : null;
            throw new JsonException(member + JsonContract.ReasonOf(cause), cause);
        }
    }

    /// <summary>Refuses a short text that stands for a huge value, which would cost whoever traverses it.</summary>
    private void CountOmitted(long bytes)
    {
        _omitted += Math.Max(bytes, 0);
        if (_omitted > _maxOmitted)
        {
            throw new JsonException("a shared object is abbreviated; write each of its occurrences in full");
        }
    }

    private sealed class PropertyConverter<T>(JsonSerializerOptions contract) : JsonConverter<T>, ISharingConverter
    {
        private JsonTypeInfo<T> Info => field ??= (JsonTypeInfo<T>)contract.GetTypeInfo(typeof(T));

        public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
            SharedObjects.Read(ref reader, Info);

        public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
            SharedObjects.Write(writer, value, Info);
    }
}
