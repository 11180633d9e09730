using System.Text.Json;

namespace Raft.Actors.Api.Json;

/// <summary>
/// Adds to a JSON value what JSON cannot express: <c>{"@comparer":"OrdinalIgnoreCase","@value":["a"]}</c> or
/// <c>{"@shared":1,"@value":{…}}</c>. A value that needs neither is written without an envelope.
/// </summary>
internal static class JsonEnvelope
{
    public const string Comparer = "@comparer";
    public const string Shared = "@shared";
    public const string Value = "@value";

    /// <summary>The property in which System.Text.Json puts the items of a collection that has a type discriminator.</summary>
    public const string Items = "$values";

    private static ReadOnlySpan<byte> ComparerStart => "{\"@comparer\":"u8;

    private static ReadOnlySpan<byte> SharedStart => "{\"@shared\":"u8;

    /// <summary>Returns whether JSON that the library wrote starts with an envelope.</summary>
    public static bool IsAtStartOf(ReadOnlySpan<byte> json) => json.StartsWith(ComparerStart) || json.StartsWith(SharedStart);

    public static bool HasSharedValue(ReadOnlySpan<byte> json) => json.IndexOf(SharedStart) >= 0;

    /// <summary>If the reader is at an envelope with the given first property, moves it to that property's value.</summary>
    public static bool TryOpen(ref Utf8JsonReader reader, string name)
    {
        if (reader.TokenType != JsonTokenType.StartObject)
        {
            return false;
        }

        var ahead = reader;
        if (!ahead.Read() || ahead.TokenType != JsonTokenType.PropertyName || !ahead.ValueTextEquals(name))
        {
            return false;
        }

        reader = ahead;
        return reader.Read();
    }

    public static void MoveToValue(ref Utf8JsonReader reader)
    {
        if (!reader.Read() || reader.TokenType != JsonTokenType.PropertyName || !reader.ValueTextEquals(Value) || !reader.Read())
        {
            throw new JsonException($"expected the property '{Value}'");
        }
    }

    public static void Close(ref Utf8JsonReader reader)
    {
        if (!reader.Read() || reader.TokenType != JsonTokenType.EndObject)
        {
            throw new JsonException($"expected no property after '{Value}'");
        }
    }
}
