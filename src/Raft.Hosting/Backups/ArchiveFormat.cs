using System.Text.Json;
using System.Text.Json.Serialization;

namespace Raft.Backups;

/// <summary>The kinds of record in an archive. The numeric values are part of the format.</summary>
internal enum RecordKind : byte
{
    /// <summary>The first record: the backup's ID.</summary>
    Header = 1,

    /// <summary>Begins the next part. A part that the manifest does not list was interrupted, and is ignored.</summary>
    Part = 2,

    /// <summary>One block of the current part's state.</summary>
    Block = 3,

    /// <summary>A <see cref="BackupProgress"/>, which also keeps an idle connection open.</summary>
    Progress = 4,

    /// <summary>The reason why the backup failed, for a client that has already received its beginning.</summary>
    Failure = 5,

    /// <summary>The last record: the <see cref="BackupManifest"/>.</summary>
    Manifest = 6,
}

/// <summary>
/// The format of a backup archive: the magic, then records. Each has a kind (1 byte), a length (4 bytes, little-endian), a
/// payload, and the CRC-32C of all records up to there, which also detects records that are missing or out of order. ZIP and tar
/// do not fit: an archive is written and restored as a stream, and each block must be verified before it is restored.
/// </summary>
internal static class ArchiveFormat
{
    public const string Extension = ".raftbackup";
    public const int PrefixBytes = 1 + sizeof(int);

    /// <summary>The maximum size of a payload. A manifest needs about 100 KiB per partitioned group.</summary>
    public const int MaxPayloadBytes = 32 * 1024 * 1024;

    private static readonly JsonSerializerOptions Options = new(JsonSerializerDefaults.Web)
    {
        DefaultIgnoreCondition = JsonIgnoreCondition.WhenWritingNull,
        RespectNullableAnnotations = true,
        RespectRequiredConstructorParameters = true,
    };

    /// <summary>The first bytes of an archive. The last one is the format version.</summary>
    public static ReadOnlySpan<byte> Magic => "RAFTBKUP\u0001"u8;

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
            throw new InvalidDataException($"the archive has an invalid {typeof(T).Name}: {malformed.Message}", malformed);
        }
    }
}
