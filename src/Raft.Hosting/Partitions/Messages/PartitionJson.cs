using System.Text.Json;

namespace Raft.Partitions.Messages;

/// <summary>
/// Serializes the commands, queries, results and snapshots of partitioned groups as JSON. They need no entry in
/// <c>raft.types</c>.
/// </summary>
internal static class PartitionJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <exception cref="InvalidDataException">The payload is not a valid value of this type.</exception>
    public static T Read<T>(object? payload)
        where T : class =>
        TryRead<T>(payload)
        ?? throw new InvalidDataException($"the bytes are not a valid {typeof(T).Name} of a partitioned group");

    /// <summary>
    /// Deserializes a payload, or returns null if it is malformed. Any client can send a command, and a malformed one must
    /// not stop the group.
    /// </summary>
    public static T? TryRead<T>(object? payload)
        where T : class
    {
        try
        {
            return SlotEnvelope.BytesOf(payload) is { } bytes ? JsonSerializer.Deserialize<T>(bytes.Span, Options) : null;
        }
        catch (Exception malformed) when (malformed is JsonException or NotSupportedException)
        {
            return null;
        }
    }
}
