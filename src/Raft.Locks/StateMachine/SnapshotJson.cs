using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Locks.StateMachine;

/// <summary>Serializes snapshot blocks as JSON, with the same options as commands.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(SavedBlock))]
internal sealed partial class SnapshotJson : JsonSerializerContext
{
    public static byte[] Write(SavedBlock block) => JsonSerializer.SerializeToUtf8Bytes(block, Default.SavedBlock);

    /// <exception cref="JsonException">The block is malformed, or was written by a later version.</exception>
    /// <exception cref="InvalidDataException">The block is the JSON value null.</exception>
    public static SavedBlock Read(ReadOnlySpan<byte> block) => JsonSerializer.Deserialize(block, Default.SavedBlock)
        ?? throw new InvalidDataException("a block of the snapshot is empty");
}
