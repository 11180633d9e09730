using System.Buffers.Binary;
using System.Runtime.CompilerServices;

namespace Raft.Tables.Rows;

/// <summary>The sorted rows of one node of a <see cref="RowTree"/>.</summary>
/// <remarks>
/// Each row that a search touches costs a cache miss. So the page keeps abbreviated keys side by side, as PostgreSQL's sort does:
/// the eight bytes that follow the prefix which all its keys share.
/// </remarks>
internal class SortedPage
{
    // Each further object on the way to a row costs a cache miss too, so there is no List.
    private Entry[] _entries = [];
    private byte[] _prefix = [];

    public int Count { get; private set; }

    /// <summary>Gets a row, or replaces it by one with the same key.</summary>
    public StoredRow this[int position]
    {
        get => Entries[position].Row;
        set => Entries[position].Row = value;
    }

    private Span<Entry> Entries => _entries.AsSpan(0, Count);

    /// <summary>Returns the position at which a key is, or would be inserted.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public int Search(ReadOnlySpan<byte> key, out bool isFound)
    {
        isFound = false;
        if (!key.StartsWith(_prefix))
        {
            return key.SequenceCompareTo(_prefix) < 0 ? 0 : Count;
        }

        var abbreviation = Abbreviate(key);
        var entries = Entries;
        var low = 0;
        var high = entries.Length;
        for (var middle = Interpolate(entries, abbreviation); low < high; middle = (low + high) / 2)
        {
            var order = entries[middle].Abbreviation.CompareTo(abbreviation);
            if (order == 0)
            {
                order = entries[middle].Row.KeySpan.SequenceCompareTo(key);
            }

            if (order == 0)
            {
                isFound = true;
                return middle;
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

        return low;
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    public void Insert(int position, StoredRow row)
    {
        // Doubling would leave a large table's pages half empty.
        if (Count == _entries.Length)
        {
            Array.Resize(ref _entries, Count + Math.Clamp(Count, 2, 32));
        }

        Entries[position..].CopyTo(_entries.AsSpan(position + 1));
        _entries[position] = new Entry(Abbreviate(row.KeySpan), row);
        Count++;
        if (!row.KeySpan.StartsWith(_prefix))
        {
            UpdatePrefix();
        }
    }

    public void RemoveAt(int position)
    {
        Entries[(position + 1)..].CopyTo(Entries[position..]);
        Count--;
        _entries[Count] = default;
        if (Count + 64 < _entries.Length)
        {
            Array.Resize(ref _entries, Count + 16);
        }
    }

    /// <summary>Moves the rows from a position on to the end of another page.</summary>
    public void MoveTo(SortedPage target, int from)
    {
        target._entries = [.. target.Entries, .. Entries[from..]];
        target.Count = target._entries.Length;
        target.UpdatePrefix();
        _entries = _entries[..from];
        Count = from;
        UpdatePrefix();
    }

    /// <summary>Guesses the position of a key. For consecutive numbers, the most common keys, the guess is right.</summary>
    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private static int Interpolate(ReadOnlySpan<Entry> entries, ulong abbreviation)
    {
        if (entries.IsEmpty || abbreviation <= entries[0].Abbreviation)
        {
            return 0;
        }

        var first = entries[0].Abbreviation;
        var fraction = Math.Min(1, (double)(abbreviation - first) / (entries[^1].Abbreviation - first));
        return (int)((fraction * (entries.Length - 1)) + 0.5);
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private void UpdatePrefix()
    {
        if (Count == 0)
        {
            return;
        }

        var first = this[0].KeySpan;
        _prefix = first[..first.CommonPrefixLength(this[Count - 1].KeySpan)].ToArray();
        foreach (ref var entry in Entries)
        {
            entry.Abbreviation = Abbreviate(entry.Row.KeySpan);
        }
    }

    [MethodImpl(MethodImplOptions.AggressiveOptimization)]
    private ulong Abbreviate(ReadOnlySpan<byte> key)
    {
        var rest = key[Math.Min(_prefix.Length, key.Length)..];
        if (BinaryPrimitives.TryReadUInt64BigEndian(rest, out var abbreviation))
        {
            return abbreviation;
        }

        for (var i = 0; i < rest.Length; i++)
        {
            abbreviation |= (ulong)rest[i] << (56 - (8 * i));
        }

        return abbreviation;
    }

    private record struct Entry(ulong Abbreviation, StoredRow Row);
}
