using System.Globalization;
using System.Text.Json;
using System.Text.Json.Serialization;
using System.Text.Json.Serialization.Metadata;

namespace Raft.Actors.Serialization.Json;

/// <summary>Converts local times to UTC, so that servers in different time zones read the same value.</summary>
internal sealed class UniversalTimeConverter : JsonConverter<DateTime>
{
    public override DateTime Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.GetDateTime() is { Kind: not DateTimeKind.Local } time ? time : reader.GetDateTimeOffset().UtcDateTime;

    public override void Write(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        writer.WriteStringValue(Universal(value));

    public override DateTime ReadAsPropertyName(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Universal(DateTime.Parse(reader.GetString()!, CultureInfo.InvariantCulture, DateTimeStyles.RoundtripKind));

    public override void WriteAsPropertyName(Utf8JsonWriter writer, DateTime value, JsonSerializerOptions options) =>
        writer.WritePropertyName(Universal(value).ToString("O", CultureInfo.InvariantCulture));

    private static DateTime Universal(DateTime time) => time.Kind == DateTimeKind.Local ? time.ToUniversalTime() : time;
}

/// <summary>Reads a time without an offset as UTC, so that servers in different time zones read the same value.</summary>
internal sealed class OffsetTimeConverter : JsonConverter<DateTimeOffset>
{
    public override DateTimeOffset Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TryGetDateTime(out var time) && time.Kind == DateTimeKind.Unspecified
            ? new DateTimeOffset(time, TimeSpan.Zero)
            : reader.GetDateTimeOffset();

    public override void Write(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WriteStringValue(value);

    public override DateTimeOffset ReadAsPropertyName(
        ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        DateTimeOffset.Parse(reader.GetString()!, CultureInfo.InvariantCulture, DateTimeStyles.AssumeUniversal);

    public override void WriteAsPropertyName(Utf8JsonWriter writer, DateTimeOffset value, JsonSerializerOptions options) =>
        writer.WritePropertyName(value.ToString("O", CultureInfo.InvariantCulture));
}

/// <summary>
/// Writes enums as numbers, even as dictionary keys or when an attribute asks for names, so that a release that lacks a
/// member can still read it. Names are accepted on input.
/// </summary>
internal sealed class EnumerationConverters : JsonConverterFactory
{
    public override bool CanConvert(Type typeToConvert) => typeToConvert.IsEnum;

    public override JsonConverter CreateConverter(Type typeToConvert, JsonSerializerOptions options) =>
        (JsonConverter)Activator.CreateInstance(typeof(EnumerationConverter<>).MakeGenericType(typeToConvert), options)!;
}

internal sealed class EnumerationConverter<T>(JsonSerializerOptions options) : JsonConverter<T>
    where T : struct, Enum
{
    private readonly JsonConverter<T> _numbers = JsonMetadataServices.GetEnumConverter<T>(options);

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        reader.TokenType == JsonTokenType.String
            ? ReadAsPropertyName(ref reader, typeToConvert, options)
            : _numbers.Read(ref reader, typeToConvert, options);

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        _numbers.Write(writer, value, options);

    public override T ReadAsPropertyName(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options) =>
        Enum.TryParse<T>(reader.GetString(), out var value)
            ? value
            : throw new JsonException($"a string is not a member of {typeToConvert}");

    public override void WriteAsPropertyName(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        writer.WritePropertyName(value.ToString("D"));
}

/// <summary>Converts an item of a collection with its type's contract.</summary>
internal sealed class NestedConverter<T>(JsonSerializerOptions contract) : JsonConverter<T>
{
    // The contract is resolved on first use, because a type may contain itself.
    private JsonTypeInfo<T> Info => field ??= (JsonTypeInfo<T>)contract.GetTypeInfo(typeof(T));

    public override T Read(ref Utf8JsonReader reader, Type typeToConvert, JsonSerializerOptions options)
    {
        try
        {
            return JsonSerializer.Deserialize(ref reader, Info)!;
        }
        catch (JsonException failure)
        {
            // The path of a nested call starts at the nested value. Without a path, the outer call adds its own.
            var cause = JsonPaths.WithoutKeys(failure, typeof(T));
            var member = cause.Path is { Length: > 2 } path ? $"{path[1..].TrimStart('.')}: " : null;
            throw new JsonException(member + JsonContract.ReasonOf(cause), cause);
        }
    }

    public override void Write(Utf8JsonWriter writer, T value, JsonSerializerOptions options) =>
        JsonSerializer.Serialize(writer, value, Info);
}
