using System.Diagnostics.CodeAnalysis;
using System.Text.Json;
using System.Text.Json.Serialization;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Backups;

/// <summary>Encodes and validates the JSON payloads of a backup's <see cref="BackupRecords"/>.</summary>
internal static class BackupFormat
{
    public const string Extension = ".raftbackup";

    /// <summary>The maximum size of a payload.</summary>
    public const int MaxPayloadBytes = 32 * 1024 * 1024;

    // Sums of the parts' sizes must not overflow.
    private const long MaxPartBytes = 1L << 44;

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    public static byte[] Write<T>(T value) => JsonSerializer.SerializeToUtf8Bytes(value, Options);

    /// <exception cref="InvalidDataException">The payload is not a valid value of this type.</exception>
    public static T Read<T>(ReadOnlyMemory<byte> payload)
    {
        try
        {
            return JsonSerializer.Deserialize<T>(payload.Span, Options) ?? throw new JsonException("it is null");
        }
        catch (JsonException malformed)
        {
            throw new InvalidDataException($"the backup has an invalid {typeof(T).Name}: {malformed.Message}", malformed);
        }
    }

    /// <exception cref="InvalidDataException">The payload is not the manifest of a complete backup.</exception>
    public static BackupManifest ReadManifest(ReadOnlyMemory<byte> payload)
    {
        var manifest = Read<BackupManifest>(payload);
        Require(!manifest.Groups.IsDefaultOrEmpty, "it lists no groups");
        var names = new HashSet<string>();
        var lastNumber = 0;
        foreach (var group in manifest.Groups)
        {
            Require(group is { Name.Length: > 0 } && names.Add(group.Name), "a group has no name of its own");
            Require(
                group.Part is { Index: >= 0, Version: >= 0, LogTime: >= 0, Bytes: >= 0 and <= MaxPartBytes }
                    && group.Part.Number > lastNumber,
                $"group '{group.Name}' has an invalid part after part {lastNumber}");
            lastNumber = group.Part.Number;
        }

        return manifest;
    }

    private static void Require([DoesNotReturnIf(false)] bool condition, string problem)
    {
        if (!condition)
        {
            throw new InvalidDataException($"the backup has an invalid manifest: {problem}; use another backup");
        }
    }
}
