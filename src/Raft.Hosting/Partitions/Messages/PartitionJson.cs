using System.Text.Json;

namespace Raft.Partitions.Messages;

/// <summary>The bytes of this package's own commands, queries, answers and snapshots. They need no line in raft.types.</summary>
internal static class PartitionJson
{
    private static readonly JsonSerializerOptions Options = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <exception cref="InvalidDataException">The bytes are something else.</exception>
    public static T Read<T>(object? payload)
        where T : class =>
        TryRead<T>(payload) ?? throw new InvalidDataException($"the bytes are no {typeof(T).Name} of a partitioned state");

    /// <summary>Null if the bytes are something else. Anybody may send a command, and that must not stop a group.</summary>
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
