using System.Collections.Concurrent;
using Raft.Actors.Serialization.Schemas;

namespace Raft.Actors.Protocol.Payloads;

/// <summary>
/// The JSON codecs for timers and outbox messages. The application names their types in its code, as type
/// arguments, so they are not listed in <c>raft.types</c>.
/// </summary>
internal static class TypedPayloads
{
    private static readonly ConcurrentDictionary<string, PayloadCodec> Codecs = new(StringComparer.Ordinal);
    private static readonly ConcurrentDictionary<Type, PayloadCodec> CodecsByClass = [];

    /// <summary>Returns the shared codec of some types.</summary>
    /// <exception cref="RaftConfigurationException">A type cannot be serialized.</exception>
    public static PayloadCodec CodecOf(IEnumerable<Type> types)
    {
        Type[] listed = [.. types.Where(IsObjectType)];
        var key = string.Join('\n', listed.Select(static type => type.AssemblyQualifiedName));
        return Codecs.GetOrAdd(key, static (_, all) => new PayloadCodec(all), listed);
    }

    /// <summary>Returns whether a type must be listed. Bytes pass through a codec unchanged.</summary>
    public static bool IsObjectType(Type type) => type != typeof(byte[]) && type != typeof(ReadOnlyMemory<byte>);

    /// <summary>Serializes a copy of a value by the rules for results.</summary>
    /// <exception cref="PayloadException">The value's data would not be read back.</exception>
    public static EncodedPayload Encode<T>(T value) => EncodeWithSchema(value).Payload;

    /// <inheritdoc cref="Encode"/>
    public static (EncodedPayload Payload, TypeSchema? Schema) EncodeWithSchema<T>(T value)
    {
        var owned = OwnedBytes.TryCopy(value) ?? value!;
        if (!PayloadCodec.IsLiveObject(owned))
        {
            return (Cache<T>.Codec.EncodeRequest(owned), null);
        }

        // The declared type may be object, or a base type that does not stand for this class.
        var actual = owned.GetType();
        var codec = Cache<T>.Codec.IsListed(actual)
            ? Cache<T>.Codec
            : CodecsByClass.GetOrAdd(actual, static type => CodecOf([CompositeTypes.StoredTypeOf(type) ?? type]));
        return WithSchema(codec, codec.EncodeResult(owned).Payload);
    }

    public static (EncodedPayload Payload, TypeSchema? Schema) WithSchema(PayloadCodec codec, EncodedPayload payload) =>
        (payload, codec.FindSchema(TypeNameIn(payload)));

    /// <summary>Returns the stored name of a payload's type, or its format if it has none.</summary>
    public static string TypeNameIn(EncodedPayload payload) =>
        payload.Format == PayloadFormat.Json && JsonFormat.FindTypeName(payload.Bytes.Span) is { } name
            ? name
            : payload.Format.ToString();

    /// <summary>Deserializes a value, and ignores the properties that this release lacks.</summary>
    /// <exception cref="PayloadException">The value is not a <typeparamref name="T"/>.</exception>
    public static object? Decode<T>(EncodedPayload payload) => Cache<T>.Codec.DecodeResult(payload);

    /// <summary>Converts decoded bytes to an array if the application has declared one.</summary>
    public static object? AsDeclared(object? decoded, Type declared) =>
        decoded is ReadOnlyMemory<byte> bytes && declared == typeof(byte[]) ? bytes.ToArray() : decoded;

    private static class Cache<T>
    {
        // Not a field initializer, which would hide the reason for a refusal in a TypeInitializationException.
        public static PayloadCodec Codec => field ??= CodecOf([typeof(T)]);
    }
}
