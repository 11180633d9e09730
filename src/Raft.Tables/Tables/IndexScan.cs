using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>
/// A command's loop over an index. It meets a row only at the position that the row had when the loop began, and only if the row
/// is there at its turn. A row that it moves ahead is thus not met again (the Halloween problem).
/// </summary>
/// <param name="table">The table.</param>
/// <param name="index">The index.</param>
/// <param name="entries">Its entries, which follow the rows as they are saved.</param>
internal sealed class IndexScan(OpenTable table, IndexDefinition index, IRowReader entries)
{
    private readonly int _additions = table.Additions;

    // The rows that were saved during the loop, and their earlier entries. A row may return there by a change in place.
    private readonly HashSet<TrackedRow> _saved = [];
    private readonly RowTree _originalEntries = new();

    /// <summary>Lazily returns the entries of the rows that the loop meets.</summary>
    public IEnumerable<StoredRow> Read(KeyRange range) =>
        range.Read(new RowOverlay(_originalEntries, entries), index.Prefix).Where(IsMet);

    /// <summary>Remembers a row's entries, before the row is saved.</summary>
    public void OnSaving(TrackedRow row)
    {
        if (!_saved.Add(row) || row.Stored is not { } stored)
        {
            return;
        }

        foreach (var key in table.Indexes.FindSavedKeys(index, row.Key.Span, stored))
        {
            _originalEntries.Put(IndexDefinition.CreateEntry(key.Span, row.Key.Span[table.Definition.Prefix.Length..]));
        }
    }

    private bool IsMet(StoredRow entry)
    {
        if (table.FindTracked(table.Indexes.RowKeyOf(entry)) is not { } row)
        {
            // A row that was saved, and is no longer tracked, has been removed.
            return !IsOriginal(entry);
        }

        if (row.Addition > _additions || (_saved.Contains(row) && !IsOriginal(entry)))
        {
            return false;
        }

        table.SaveIfMoved(row, index);
        return entries.Seek(entry.KeySpan, SeekMode.At) is not null;
    }

    private bool IsOriginal(StoredRow entry) => _originalEntries.Seek(entry.KeySpan, SeekMode.At) is not null;
}
