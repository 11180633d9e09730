using System.Runtime.InteropServices;
using Raft.Tables.Rows;

namespace Raft.Tables.Transactions;

/// <summary>Passes the table rows that transactions write to watchers as they are stored, with their schemas' IDs.</summary>
/// <param name="feed">The feed of the server.</param>
/// <param name="rows">The applied rows.</param>
internal sealed class TableFeed(ChangeFeed feed, AppliedRows rows)
{
    private readonly List<StoredRow> _written = [];
    private readonly List<KeyChange> _changes = [];

    /// <inheritdoc cref="ChangeFeed.Last"/>
    public long Last => feed.Last;

    /// <summary>
    /// Begins a transaction. The last one may have ended halfway, at a damaged row. A snapshot has since replaced the state, so
    /// the rows that it had added are outdated, and must not be published with this one's.
    /// </summary>
    public void Begin() => _written.Clear();

    public void Add(StoredRow row)
    {
        if (RowKeys.KindOf(row.KeySpan) == RowKind.Table)
        {
            _written.Add(row);
        }
    }

    /// <summary>Publishes the added rows together. Their transaction's schemas, which sort after them, must be applied.</summary>
    public void Publish(long revision)
    {
        foreach (var row in _written)
        {
            var value = row.IsTombstone ? default(ReadOnlyMemory<byte>?) : row.Value;
            _changes.Add(new KeyChange(revision, row.Key, value) { Schemas = rows.Schemas.FindHistory(row.KeySpan) });
        }

        feed.AppliedTogether(revision, CollectionsMarshal.AsSpan(_changes));
        _written.Clear();
        _changes.Clear();
    }
}
