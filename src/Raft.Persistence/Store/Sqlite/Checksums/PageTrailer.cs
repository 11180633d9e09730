using System.Buffers.Binary;
using System.IO.Hashing;
using System.Runtime.InteropServices;

namespace Raft.Persistence.Store.Sqlite.Checksums;

/// <summary>
/// The bytes that SQLite reserves at the end of each page: the page number, a checksum of the content and that number, and
/// two 32-bit words that cancel the trailer's effect on SQLite's WAL checksum. Later file formats must keep this layout, or
/// this version would report their files as corrupt.
/// </summary>
internal static class PageTrailer
{
    public const int PageBytes = 8192;
    public const int Bytes = 16;

    private const int Start = PageBytes - Bytes;

    public static void Write(Span<byte> page, uint number)
    {
        BinaryPrimitives.WriteUInt32LittleEndian(page[Start..], number);
        BinaryPrimitives.WriteUInt32LittleEndian(page[(Start + 4)..], ChecksumOf(page, number));

        // SQLite computes its own checksum of a WAL frame before the trailer is written, and recovery would drop a frame that
        // no longer matches. That checksum is linear in native words (s0 += x0 + s1; s1 += x1 + s0), so these two words make
        // the trailer contribute the same as all zeros. The WAL therefore stays valid, even for a SQLite without our VFS.
        var words = MemoryMarshal.Cast<byte, uint>(page[Start..]);
        words[2] = 0 - (2 * words[0]) - words[1];
        words[3] = 0 - words[0] - words[1];
    }

    /// <summary>
    /// Verifies a page and zeroes its trailer, so that corrupt compensation words cannot affect a WAL checksum.
    /// </summary>
    /// <returns>The page number, or 0 if the checksum does not match.</returns>
    public static uint VerifyAndClear(Span<byte> page)
    {
        var number = BinaryPrimitives.ReadUInt32LittleEndian(page[Start..]);
        var isIntact = BinaryPrimitives.ReadUInt32LittleEndian(page[(Start + 4)..]) == ChecksumOf(page, number);
        page[Start..].Clear();
        return isIntact ? number : 0;
    }

    private static uint ChecksumOf(ReadOnlySpan<byte> page, uint number) => (uint)XxHash3.HashToUInt64(page[..Start], number);
}
