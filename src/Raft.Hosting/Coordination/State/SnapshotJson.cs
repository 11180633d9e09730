using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Coordination.State;

/// <summary>The blocks of a snapshot as JSON, in the form that commands have too.</summary>
[JsonSourceGenerationOptions(
    PropertyNamingPolicy = JsonKnownNamingPolicy.CamelCase,
    DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
    RespectNullableAnnotations = true,
    RespectRequiredConstructorParameters = true)]
[JsonSerializable(typeof(SavedBlock))]
internal sealed partial class SnapshotJson : JsonSerializerContext
{
    public static byte[] Write(SavedBlock block) => JsonSerializer.SerializeToUtf8Bytes(block, Default.SavedBlock);

    /// <exception cref="JsonException">It is no block, or a later version has written it.</exception>
    /// <exception cref="InvalidDataException">It is null.</exception>
    public static SavedBlock Read(ReadOnlySpan<byte> block) => JsonSerializer.Deserialize(block, Default.SavedBlock)
        ?? throw new InvalidDataException("a block of the snapshot is empty");
}
