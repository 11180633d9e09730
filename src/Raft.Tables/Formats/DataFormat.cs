using System.Text.Encodings.Web;
using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Tables.Formats;

/// <summary>Encodes a <see cref="DataQuery"/> as the bytes of a <see cref="Read"/>, and its results, in JSON.</summary>
internal static class DataFormat
{
    public static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        Encoder = JavaScriptEncoder.UnsafeRelaxedJsonEscaping,

        // A row alone may be nested as deeply as the default allows.
        MaxDepth = 128,
    };

    public static byte[] WriteQuery(DataQuery query) => [.. OperatorQuery.Signature, .. Write(query)];

    public static bool IsQuery(object query) => BytesOf(query).StartsWith(OperatorQuery.Signature);

    /// <summary>Reads a query that has not been decoded; null if it is the application's.</summary>
    /// <exception cref="JsonException">The query is malformed.</exception>
    public static DataQuery? ReadQuery(object query) => IsQuery(query)
        ? JsonSerializer.Deserialize<DataQuery>(BytesOf(query)[OperatorQuery.Signature.Length..], Options)
        : null;

    public static byte[] Write(object value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <summary>Removes white space and needless escapes, and keeps the digits of numbers.</summary>
    /// <exception cref="JsonException">The JSON is malformed, too deep for a row, or repeats a property.</exception>
    public static byte[] Minify(ReadOnlySpan<byte> json, bool allowDuplicates = false) =>
        Write(JsonElement.Parse(json, new JsonDocumentOptions { AllowDuplicateProperties = allowDuplicates }));

    public static T Read<T>(object? result) => JsonSerializer.Deserialize<T>(BytesOf(result), Options)!;

    public static ReadOnlySpan<byte> BytesOf(object? payload) => payload switch
    {
        EncodedPayload { Format: PayloadFormat.Bytes } encoded => encoded.Bytes.Span,
        ReadOnlyMemory<byte> bytes => bytes.Span,
        byte[] bytes => bytes,
        _ => [],
    };
}
