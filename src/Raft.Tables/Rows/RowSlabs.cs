using System.Runtime.CompilerServices;

namespace Raft.Tables.Rows;

/// <summary>
/// A stack of cells for rows of about one size, in a few large arrays (Bonwick, The Slab Allocator). It cannot fragment, because
/// its owner fills each gap with the last row.
/// </summary>
/// <param name="cellBytes">The size of a cell.</param>
internal sealed class RowSlabs(int cellBytes)
{
    private const int MaxSlabBytes = 256 * 1024;

    // Many stores hold only a few rows, so slabs begin small, and grow by this fraction of what is stored.
    private const int GrowthDivisor = 16;

    private readonly List<byte[]> _slabs = [];

    // Without it, a row that comes and goes at the end of a slab would allocate a slab each time.
    private byte[]? _spare;
    private int _usedOfLast;
    private long _count;

    /// <summary>The last cell. Only its key can be read, because its value ends with padding.</summary>
    public StoredRow Last => new(_slabs[^1], _usedOfLast - cellBytes, cellBytes);

    /// <summary>Copies a row to a new last cell, and returns that copy.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public StoredRow Push(StoredRow row)
    {
        if (_count == 0 || _usedOfLast == _slabs[^1].Length)
        {
            _slabs.Add(_spare ?? new byte[Math.Clamp(_count / GrowthDivisor, 1, MaxSlabBytes / cellBytes) * cellBytes]);
            _spare = null;
            _usedOfLast = 0;
        }

        _count++;
        _usedOfLast += cellBytes;
        return row.CopyOver(Last);
    }

    /// <summary>Frees the last cell.</summary>
    public void Pop()
    {
        _count--;
        _usedOfLast -= cellBytes;
        if (_usedOfLast == 0)
        {
            _spare = _slabs[^1];
            _slabs.RemoveAt(_slabs.Count - 1);
            _usedOfLast = _count == 0 ? 0 : _slabs[^1].Length;
        }
    }
}
