using System.Buffers.Binary;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Detects whether SQLite's write-ahead log has lost committed transactions. SQLite reads the log up to the first damaged
/// frame and silently drops the rest, so one flipped bit would discard all later commits. Each commit is fsynced before the
/// next frame is written, so a valid frame after a commit proves that the commit, and everything before it, was once intact
/// (https://www.sqlite.org/fileformat2.html, section 4).
/// </summary>
internal static class WriteAheadLogCheck
{
    private const int HeaderBytes = 32;
    private const int FrameHeaderBytes = 24;
    private const uint LittleEndianMagic = 0x377f0682;
    private const uint BigEndianMagic = 0x377f0683;

    /// <summary>Checks a write-ahead log for damaged committed frames.</summary>
    /// <param name="path">The path of the write-ahead log. No connection of this process may have it open.</param>
    /// <returns>A description of the damage, or null if the file is intact or does not exist.</returns>
    public static string? FindDamage(string path)
    {
        if (!File.Exists(path))
        {
            return null;
        }

        using var file = new FileStream(path, FileMode.Open, FileAccess.Read, FileShare.ReadWrite | FileShare.Delete);
        return FindDamage(file) is { } problem ? $"{path}: {problem}" : null;
    }

    /// <inheritdoc cref="FindDamage(string)"/>
    public static string? FindDamage(Stream file)
    {
        var header = new byte[HeaderBytes];
        if (file.ReadAtLeast(header, header.Length, throwOnEndOfStream: false) < header.Length)
        {
            return null;
        }

        var magic = BinaryPrimitives.ReadUInt32BigEndian(header);
        var isBigEndian = magic == BigEndianMagic;
        var sum = Checksum(header.AsSpan(0, 24), default, isBigEndian);
        if (magic is not (LittleEndianMagic or BigEndianMagic)
            || sum != ReadChecksum(header.AsSpan(24))
            || PageBytes(header) is not { } pageBytes)
        {
            // SQLite fsyncs the header before it writes the first frame.
            return file.Length > HeaderBytes
                ? "its header is damaged, so SQLite would discard every transaction committed to it"
                : null;
        }

        var frame = new byte[FrameHeaderBytes + pageBytes];
        var number = 0L;
        var firstDamagedFrame = 0L;
        var isCommitted = false;
        while (file.ReadAtLeast(frame, frame.Length, throwOnEndOfStream: false) == frame.Length)
        {
            number++;
            var hasCurrentSalt = frame.AsSpan(8, 8).SequenceEqual(header.AsSpan(16, 8));
            var next = Checksum(frame.AsSpan(FrameHeaderBytes), Checksum(frame.AsSpan(0, 8), sum, isBigEndian), isBigEndian);
            var isIntact = hasCurrentSalt && next == ReadChecksum(frame.AsSpan(16));
            if (isIntact && firstDamagedFrame > 0 && isCommitted)
            {
                return $"frame {firstDamagedFrame} is damaged, and frame {number} was written after it had been committed";
            }

            firstDamagedFrame = firstDamagedFrame == 0 && !isIntact ? number : firstDamagedFrame;
            isCommitted |= firstDamagedFrame > 0 && hasCurrentSalt && BinaryPrimitives.ReadUInt32BigEndian(frame.AsSpan(4)) != 0;

            // Continue from the checksum stored in this frame rather than the computed one, so that frames after a damaged
            // one can still be verified.
            sum = ReadChecksum(frame.AsSpan(16));
        }

        return null;
    }

    private static int? PageBytes(ReadOnlySpan<byte> header) =>
        BinaryPrimitives.ReadUInt32BigEndian(header[8..]) is >= 512 and <= 65536 and var bytes && uint.IsPow2(bytes)
            ? (int)bytes
            : null;

    private static (uint, uint) ReadChecksum(ReadOnlySpan<byte> bytes) =>
        (BinaryPrimitives.ReadUInt32BigEndian(bytes), BinaryPrimitives.ReadUInt32BigEndian(bytes[4..]));

    private static (uint, uint) Checksum(ReadOnlySpan<byte> bytes, (uint First, uint Second) sum, bool isBigEndian)
    {
        var (first, second) = sum;
        for (; bytes.Length >= 8; bytes = bytes[8..])
        {
            first = unchecked(first + Word(bytes, isBigEndian) + second);
            second = unchecked(second + Word(bytes[4..], isBigEndian) + first);
        }

        return (first, second);
    }

    private static uint Word(ReadOnlySpan<byte> bytes, bool isBigEndian) =>
        isBigEndian ? BinaryPrimitives.ReadUInt32BigEndian(bytes) : BinaryPrimitives.ReadUInt32LittleEndian(bytes);
}
