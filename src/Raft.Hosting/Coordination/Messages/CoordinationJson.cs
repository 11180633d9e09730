using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Coordination.Messages;

/// <summary>
/// Commands, queries and answers as bytes: JSON, with a closed list of types, so that a journal can be read by people and by
/// later versions.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(CoordinationCommand))]
[JsonSerializable(typeof(CoordinationQuery))]
[JsonSerializable(typeof(CoordinationAnswer))]
[JsonSerializable(typeof(ResourceInfo))]
internal sealed partial class CoordinationJson : JsonSerializerContext
{
    public static byte[] Write(CoordinationCommand command) =>
        JsonSerializer.SerializeToUtf8Bytes(command, Default.CoordinationCommand);

    public static byte[] Write(CoordinationQuery query) =>
        JsonSerializer.SerializeToUtf8Bytes(query, Default.CoordinationQuery);

    public static byte[] Write(CoordinationAnswer answer) =>
        JsonSerializer.SerializeToUtf8Bytes(answer, Default.CoordinationAnswer);

    /// <summary>Reads a command; null if the bytes are none.</summary>
    public static CoordinationCommand? ReadCommand(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, Default.CoordinationCommand);
        }
        catch (Exception unreadable) when (unreadable is JsonException or NotSupportedException)
        {
            // The second one is for JSON that names no type.
            return null;
        }
    }

    /// <summary>Answers a query.</summary>
    /// <param name="query">The query's bytes.</param>
    /// <param name="inspect">Finds a resource.</param>
    /// <exception cref="ArgumentException">They are no query.</exception>
    public static byte[] Answer(ReadOnlySpan<byte> query, Func<string, ResourceInfo> inspect) =>
        JsonSerializer.Deserialize(query, Default.CoordinationQuery) is Inspect asked
            ? JsonSerializer.SerializeToUtf8Bytes(inspect(asked.Name), Default.ResourceInfo)
            : throw new ArgumentException("These bytes are no query of this version", nameof(query));

    /// <summary>Reads an answer.</summary>
    /// <exception cref="JsonException">A later version has written it.</exception>
    public static CoordinationAnswer ReadAnswer(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, Default.CoordinationAnswer) ?? throw new JsonException("the answer is null");

    /// <summary>Reads what a query was answered.</summary>
    /// <exception cref="JsonException">A later version has written it.</exception>
    public static ResourceInfo ReadResource(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, Default.ResourceInfo) ?? throw new JsonException("the answer is null");
}
