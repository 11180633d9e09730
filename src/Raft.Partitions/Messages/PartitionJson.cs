using System.Text.Json;

namespace Raft.Partitions.Messages;

/// <summary>
/// Serializes the commands, queries, results and snapshots of partitioned groups as JSON. They need no entry in
/// <c>raft.types</c>. Only the bytes of a <see cref="SlotChunk"/> stay binary: Base64 would cost more than the rest of a move.
/// </summary>
internal static class PartitionJson
{
    // A chunk is this tag, its header as JSON, the tag again, and its bytes. The tag never occurs in UTF-8.
    private const byte ChunkTag = 0xF7;

    private static readonly JsonSerializerOptions Options = new()
    {
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static bool IsChunk(ReadOnlySpan<byte> bytes) => bytes is [ChunkTag, ..];

    public static byte[] Write<T>(T value) => value switch
    {
        SlotChunk chunk => WriteChunk(chunk),
        InstallSlotChunk install => WriteChunk(install.Chunk),
        _ => JsonSerializer.SerializeToUtf8Bytes(value, Options),
    };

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
            return SlotEnvelope.BytesOf(payload) switch
            {
                null => null,
                { Span: [ChunkTag, ..] } bytes => ReadChunk<T>(bytes),
                { } bytes => JsonSerializer.Deserialize<T>(bytes.Span, Options),
            };
        }
        catch (Exception malformed) when (malformed is JsonException or NotSupportedException)
        {
            return null;
        }
    }

    private static byte[] WriteChunk(SlotChunk chunk) =>
        [ChunkTag, .. Write(new ChunkHeader(chunk.Copy, chunk.Offset)), ChunkTag, .. chunk.Bytes.Span];

    private static T? ReadChunk<T>(ReadOnlyMemory<byte> bytes)
        where T : class
    {
        var rest = bytes[1..];
        var headerLength = rest.Span.IndexOf(ChunkTag);
        if (headerLength < 0 || JsonSerializer.Deserialize<ChunkHeader>(rest.Span[..headerLength], Options) is not { } header)
        {
            return null;
        }

        var chunk = new SlotChunk(header.Copy, header.Offset, rest[(headerLength + 1)..]);
        return chunk as T ?? new InstallSlotChunk(chunk) as T;
    }

    private sealed record ChunkHeader(SlotCopyId Copy, long Offset);
}
