using System.Buffers.Binary;
using Raft.Actors.Protocol.Primitives;
using Raft.Actors.Storage.Files;

namespace Raft.Persistence.Store.Sqlite.Checksums;

/// <summary>
/// A small file that records how much of the WAL a checkpoint has begun to copy into the database. SQLite's recovery silently
/// ends the WAL at a damaged frame. If later frames were copied already, it would mix pages of two commits, and each of them
/// would have a valid checksum.
/// </summary>
/// <param name="Salt">Identifies the WAL; it changes when the WAL restarts.</param>
/// <param name="Frames">The checkpoint copies frames up to this one. SQLite has synced them.</param>
/// <param name="IsComplete">The database holds the whole WAL and is synced, so the WAL may restart or be deleted.</param>
internal readonly record struct CheckpointMark(ulong Salt, uint Frames, bool IsComplete)
{
    public const string Suffix = "-checkpoint";

    private const int ContentBytes = 13;
    private const int FileBytes = ContentBytes + sizeof(uint);

    /// <summary>
    /// Checks a recovered WAL against the progress that the last checkpoint recorded. If that record is missing or torn, any
    /// WAL is accepted.
    /// </summary>
    /// <returns>A description of the damage, or null.</returns>
    public static string? FindDamage(string database, ulong salt, uint frames)
    {
        if (Read(database + Suffix) is not { } mark)
        {
            return null;
        }

        var found = salt == mark.Salt ? frames : 0;
        return found >= mark.Frames || (found == 0 && mark.IsComplete)
            ? null
            : $"its WAL has {found} valid frames, but a checkpoint has copied from {mark.Frames} (if another SQLite program "
                + $"has opened the file since the last crash, it is intact: delete {database}{Suffix})";
    }

    public void Write(string database)
    {
        Span<byte> bytes = stackalloc byte[FileBytes];
        BinaryPrimitives.WriteUInt64LittleEndian(bytes, Salt);
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[8..], Frames);
        bytes[12] = IsComplete ? (byte)1 : (byte)0;
        BinaryPrimitives.WriteUInt32LittleEndian(bytes[ContentBytes..], Crc32C.Of(bytes[..ContentBytes]));
        using var stream = PrivateFiles.OpenOrCreate(database + Suffix, FileShare.ReadWrite);
        var file = stream.SafeFileHandle;
        RandomAccess.Write(file, bytes, 0);

        // Fsync the record of a completed checkpoint. Otherwise a power failure could revert it to an incomplete one, and
        // recovery would demand a WAL that was legitimately deleted or restarted.
        if (IsComplete)
        {
            DurableFile.Sync(file, database + Suffix);
        }
    }

    /// <summary>Reads the file; null if it is missing or torn.</summary>
    public static CheckpointMark? Read(string path) =>
        File.Exists(path)
        && File.ReadAllBytes(path) is { Length: FileBytes } bytes
        && BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(ContentBytes)) == Crc32C.Of(bytes.AsSpan(0, ContentBytes))
            ? new CheckpointMark(
                BinaryPrimitives.ReadUInt64LittleEndian(bytes), BinaryPrimitives.ReadUInt32LittleEndian(bytes.AsSpan(8)),
                bytes[12] != 0)
            : null;
}
