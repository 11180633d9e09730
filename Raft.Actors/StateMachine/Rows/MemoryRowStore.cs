namespace Raft.Actors.StateMachine.Rows;

/// <summary>
/// Keeps rows in memory, in a sorted list of sorted pages. A view shares the pages, and a shared page is copied before it
/// changes, so a snapshot costs one reference per page and pauses nothing.
/// </summary>
internal sealed class MemoryRowStore : IRowStore
{
    private const int MaxRowsPerPage = 256;

    // No page is empty.
    private readonly List<SortedPage> _pages = [];

    // The pages of earlier generations may belong to a view.
    private long _generation;

    public long Bytes { get; private set; }

    public bool IsEmpty => _pages.Count == 0;

    public StoredRow? Seek(ReadOnlySpan<byte> key, SeekMode mode)
    {
        var (page, position, isFound) = Locate(key);
        var row = mode switch
        {
            SeekMode.At when !isFound => null,
            SeekMode.After when isFound => RowAt(page, position + 1),
            SeekMode.Before => RowAt(page, position - 1),
            _ => RowAt(page, position),
        };
        return row?.Verify();
    }

    public StoredRow? Put(StoredRow row)
    {
        var (page, position, isFound) = Locate(row.KeySpan);
        if (!isFound)
        {
            Insert(page, position, row);
            return null;
        }

        var rows = GetWritable(page);
        var replaced = rows[position];
        rows[position] = row;
        Bytes += row.MemoryBytes - replaced.MemoryBytes;
        return replaced;
    }

    /// <summary>Adds a row of a snapshot, without a search.</summary>
    /// <exception cref="InvalidDataException">The row's key is not above all others.</exception>
    public void Append(StoredRow row)
    {
        if (IsEmpty)
        {
            Insert(page: 0, position: 0, row);
            return;
        }

        var last = _pages[^1].Rows;
        if (last[^1].KeySpan.SequenceCompareTo(row.KeySpan) >= 0)
        {
            throw new InvalidDataException("the rows of the snapshot are out of order");
        }

        Insert(_pages.Count - 1, last.Count, row);
    }

    public StoredRow? Delete(ReadOnlySpan<byte> key)
    {
        var (page, position, isFound) = Locate(key);
        if (!isFound)
        {
            return null;
        }

        var rows = GetWritable(page);
        var deleted = rows[position];
        rows.RemoveAt(position);
        Bytes -= deleted.MemoryBytes;
        if (rows.Count == 0)
        {
            _pages.RemoveAt(page);
        }
        else if (page > 0 && _pages[page - 1].Rows.Count + rows.Count <= MaxRowsPerPage / 2)
        {
            GetWritable(page - 1).AddRange(rows);
            _pages.RemoveAt(page);
        }
        else if (rows.Count < rows.Capacity / 4)
        {
            rows.Capacity /= 2;
        }

        return deleted;
    }

    public IEnumerable<StoredRow> TakeView()
    {
        _generation++;
        return _pages.ToArray().SelectMany(static page => page.Rows);
    }

    private void Insert(int page, int position, StoredRow row)
    {
        Bytes += row.MemoryBytes;
        if (IsEmpty)
        {
            _pages.Add(new SortedPage([row], _generation));
            return;
        }

        var rows = GetWritable(page);
        rows.Insert(position, row);
        if (rows.Count < MaxRowsPerPage)
        {
            return;
        }

        // Ascending keys never return to this page, so it stays full for them.
        var kept = position == rows.Count - 1 ? position : rows.Count / 2;
        _pages.Insert(page + 1, new SortedPage(rows[kept..], _generation));
        rows.RemoveRange(kept, rows.Count - kept);
    }

    private List<StoredRow> GetWritable(int page)
    {
        if (_pages[page].Generation != _generation)
        {
            _pages[page] = new SortedPage([.. _pages[page].Rows], _generation);
        }

        return _pages[page].Rows;
    }

    /// <summary>Returns the position at which a key is, or would be inserted.</summary>
    private (int Page, int Position, bool IsFound) Locate(ReadOnlySpan<byte> key)
    {
        if (IsEmpty)
        {
            return default;
        }

        var page = FindPage(key);
        var rows = _pages[page].Rows;
        var low = 0;
        var high = rows.Count;
        while (low < high)
        {
            var middle = (low + high) / 2;
            var order = rows[middle].KeySpan.SequenceCompareTo(key);
            if (order == 0)
            {
                rows[middle].VerifyKey();
                return (page, middle, true);
            }

            if (order < 0)
            {
                low = middle + 1;
            }
            else
            {
                high = middle;
            }
        }

        // A search that a damaged key has misled ends next to that key. Between two intact keys, the row is truly absent.
        RowAt(page, low - 1)?.VerifyKey();
        RowAt(page, low)?.VerifyKey();
        return (page, low, false);
    }

    /// <summary>Returns the last page that begins at or before a key, or else the first page.</summary>
    private int FindPage(ReadOnlySpan<byte> key)
    {
        var low = 0;
        var high = _pages.Count - 1;
        while (low < high)
        {
            var middle = (low + high + 1) / 2;
            if (_pages[middle].Rows[0].KeySpan.SequenceCompareTo(key) <= 0)
            {
                low = middle;
            }
            else
            {
                high = middle - 1;
            }
        }

        return low;
    }

    /// <summary>Returns the row at a position, which may be one step outside of its page.</summary>
    private StoredRow? RowAt(int page, int position)
    {
        if (IsEmpty)
        {
            return null;
        }

        if (position < 0)
        {
            return page > 0 ? _pages[page - 1].Rows[^1] : null;
        }

        if (position < _pages[page].Rows.Count)
        {
            return _pages[page].Rows[position];
        }

        return page + 1 < _pages.Count ? _pages[page + 1].Rows[0] : null;
    }

    private readonly record struct SortedPage(List<StoredRow> Rows, long Generation);
}
