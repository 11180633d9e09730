using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Locks.Messages;

/// <summary>
/// Serializes commands, queries and results as JSON with a closed set of types, so that both operators and later versions can
/// read a journal.
/// </summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(CoordinationCommand))]
[JsonSerializable(typeof(CoordinationQuery))]
[JsonSerializable(typeof(CoordinationResult))]
[JsonSerializable(typeof(ResourceInfo))]
[JsonSerializable(typeof(ResourcePage))]
internal sealed partial class CoordinationJson : JsonSerializerContext
{
    public static byte[] Write(CoordinationCommand command) =>
        JsonSerializer.SerializeToUtf8Bytes(command, Default.CoordinationCommand);

    public static byte[] Write(CoordinationQuery query) =>
        JsonSerializer.SerializeToUtf8Bytes(query, Default.CoordinationQuery);

    public static byte[] Write(CoordinationResult result) =>
        JsonSerializer.SerializeToUtf8Bytes(result, Default.CoordinationResult);

    /// <summary>Deserializes a command; returns null if the bytes are not a valid command.</summary>
    public static CoordinationCommand? ReadCommand(ReadOnlySpan<byte> bytes)
    {
        try
        {
            return JsonSerializer.Deserialize(bytes, Default.CoordinationCommand);
        }
        catch (Exception unreadable) when (unreadable is JsonException or NotSupportedException)
        {
            // NotSupportedException is thrown for JSON without a type discriminator.
            return null;
        }
    }

    /// <summary>Executes a serialized query and returns the serialized result.</summary>
    /// <param name="query">The serialized query.</param>
    /// <param name="inspect">Looks up a resource by name.</param>
    /// <param name="list">Lists the held resources.</param>
    /// <exception cref="ArgumentException">The bytes are not a known query.</exception>
    public static byte[] ExecuteQuery(
        ReadOnlySpan<byte> query, Func<Inspect, ResourceInfo> inspect, Func<ListResources, ResourcePage> list) =>
        JsonSerializer.Deserialize(query, Default.CoordinationQuery) switch
        {
            Inspect request => JsonSerializer.SerializeToUtf8Bytes(inspect(request), Default.ResourceInfo),
            ListResources request => JsonSerializer.SerializeToUtf8Bytes(list(request), Default.ResourcePage),
            _ => throw new ArgumentException("The bytes are not a query that this version supports", nameof(query)),
        };

    /// <summary>Deserializes the result of a command.</summary>
    /// <exception cref="JsonException">The result was written by a later version.</exception>
    public static CoordinationResult ReadResult(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, Default.CoordinationResult) ?? throw new JsonException("the result is null");

    /// <summary>Deserializes the result of a query.</summary>
    /// <exception cref="JsonException">The result was written by a later version.</exception>
    public static ResourceInfo ReadResource(ReadOnlySpan<byte> bytes) =>
        JsonSerializer.Deserialize(bytes, Default.ResourceInfo) ?? throw new JsonException("the result is null");
}
