using System.Text;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.Tables.Releases;

/// <summary>
/// Collects the findings of one state's data check. A <i>finding</i> is stored data that this build cannot use: a row, a timer,
/// an outbox message, or a value that occurs twice in a unique index. Each finding is kept under the key of that data, so it can
/// be cleared when a command repairs or deletes the data.
/// </summary>
internal sealed class Findings(StateSchema schema)
{
    // Only a few findings keep their description. A release may fail on every row, and a description is larger than most rows.
    private const int MaxTexts = 16;
    private const int MaxTextLength = 1024;

    private readonly RowSet _all = new();
    private readonly RowSet _texts = new();
    private readonly RowSet _unreadable = new();
    private readonly Dictionary<IndexDefinition, RowSet> _unindexed = [];

    public long Count => _all.Count;

    public long Bytes => _all.IsEmpty ? 0 : _all.Bytes + _unreadable.Bytes + _unindexed.Values.Sum(static rows => rows.Bytes);

    /// <summary>Whether any concerns the root row or a table. Timers and messages are checked at every start.</summary>
    public bool ConcernRows => Has(RowKind.Root) || Has(RowKind.Table) || Has(RowKind.Index);

    /// <summary>Describes one finding; null if there is none.</summary>
    public string? Example => (_texts.First ?? _all.First) is { } first ? Describe(first.KeySpan) : null;

    /// <summary>The descriptions that were kept.</summary>
    public IEnumerable<string> Texts
    {
        get
        {
            for (var row = _texts.First; row is { } text; row = _texts.Seek(text.KeySpan, SeekMode.After))
            {
                yield return Describe(text.KeySpan);
            }
        }
    }

    /// <summary>
    /// A finding that must be checked again to get its description, because all findings that had one were repaired. Null if a
    /// description is left, or if there are no findings.
    /// </summary>
    public StoredRow? Undescribed => _texts.IsEmpty ? _all.First : null;

    public bool Contains(ReadOnlySpan<byte> key) => _all.Contains(key);

    /// <summary>Opens a view of the findings' keys; null if there are none.</summary>
    public IStoreView? TakeView() => _all.IsEmpty ? null : _all.TakeView();

    /// <summary>Returns the finding of a duplicate value, given that value's key or the key of one of its entries.</summary>
    public StoredRow? FindDuplicate(ReadOnlySpan<byte> key)
    {
        var nearest = _all.Seek(key, SeekMode.At) ?? _all.Seek(key, SeekMode.Before);
        return nearest is { } finding && key.StartsWith(finding.KeySpan) ? finding : null;
    }

    public string? FindUnreadable(TableDefinition table) =>
        _unreadable.FindFirst(table.Prefix) is { } row ? Describe(row.KeySpan) : null;

    public string? FindUnindexed(IndexDefinition index) =>
        _unindexed.GetValueOrDefault(index)?.First is { } row ? Describe(row.KeySpan) : null;

    public void Set(ReadOnlySpan<byte> key, RowVerdict verdict)
    {
        Remove(key);
        if (verdict.Finding is not { } text)
        {
            return;
        }

        _all.Add(key);
        if (_texts.Count < MaxTexts)
        {
            _texts.Put(StoredRow.Of(key, Encoding.UTF8.GetBytes(text[..Math.Min(text.Length, MaxTextLength)])));
        }

        if (verdict.IsUnreadable)
        {
            _unreadable.Add(key);
        }

        foreach (var index in verdict.FailedIndexes ?? [])
        {
            _unindexed.TryAdd(index, new RowSet());
            _unindexed[index].Add(key);
        }
    }

    public void Remove(ReadOnlySpan<byte> key)
    {
        if (!Contains(key))
        {
            return;
        }

        _all.Remove(key);
        _texts.Remove(key);
        _unreadable.Remove(key);
        foreach (var rows in _unindexed.Values)
        {
            rows.Remove(key);
        }
    }

    /// <summary>Forgets the duplicate values, which a new scan finds again.</summary>
    public void RemoveDuplicates()
    {
        while (_all.FindFirst([(byte)RowKind.Index]) is { } duplicate)
        {
            Remove(duplicate.KeySpan);
        }
    }

    private bool Has(RowKind kind) => _all.FindFirst([(byte)kind]) is not null;

    private string Describe(ReadOnlySpan<byte> key) => _texts.Seek(key, SeekMode.At) is { } text
        ? Encoding.UTF8.GetString(text.Value.Span)
        : $"this release cannot use {schema.FindTable(key)?.DescribeRow(key) ?? "some data"}. Roll back, or repair it";
}
