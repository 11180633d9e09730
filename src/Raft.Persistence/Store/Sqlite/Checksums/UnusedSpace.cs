using System.Buffers.Binary;

namespace Raft.Persistence.Store.Sqlite.Checksums;

/// <summary>
/// Clears the unallocated middle of the pages that hold rows (SQLite's file format, section 1.6). When SQLite moves rows between
/// pages, copies can stay there, which <c>secure_delete</c> does not reach when the rows are deleted later.
/// </summary>
internal static class UnusedSpace
{
    /// <summary>
    /// The page limit of a database, 1.6 TiB. Other kinds of pages start with a page number, which must not look like a leaf.
    /// </summary>
    public const int MaxPages = (TableLeaf << 24) - 1;

    private const byte TableLeaf = 0x0D;
    private const int HeaderBytes = 8;
    private const int CellCountAt = 3;
    private const int ContentStartAt = 5;

    /// <summary>Clears the space between the cell pointers and the cells, if the page is a table leaf.</summary>
    public static void Clear(Span<byte> page)
    {
        var start = HeaderBytes + (sizeof(ushort) * BinaryPrimitives.ReadUInt16BigEndian(page[CellCountAt..]));
        var end = BinaryPrimitives.ReadUInt16BigEndian(page[ContentStartAt..]);
        if (page[0] == TableLeaf && start < end && end <= page.Length)
        {
            page[start..end].Clear();
        }
    }
}
