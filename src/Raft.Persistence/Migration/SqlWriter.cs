using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>
/// Inserts events and snapshots into Akka.Persistence.Sql's tables, as bytes. The plugin itself accepts only objects, and
/// serializing them again could change them.
/// </summary>
internal sealed class SqlWriter(SqlPlugin journal, SqlPlugin snapshots)
{
    // The plugin's replay filter discards the events of a writer that returns after another. With one writer, it discards none.
    private readonly string _writer = Guid.NewGuid().ToString();
    private readonly string _tagMode = journal.Config.GetString("tag-write-mode");
    private readonly string _separator = journal.Config.GetString("tag-separator", ";");

    /// <summary>Inserts events in one transaction, and returns their offsets.</summary>
    public long[] Insert(IEnumerable<StoredEvent> events) =>
        journal.InTransaction(SqlRows.JournalRow, transaction => events.Select(stored => Insert(transaction, stored)).ToArray());

    /// <summary>Inserts the deleted row by which the plugin remembers the highest sequence number of deleted events.</summary>
    public void InsertDeleted(string entity, long number) => journal.InTransaction(SqlRows.JournalRow, transaction =>
    {
        var empty = new EventData(number, 0, 0, string.Empty, string.Empty, new byte[1], []);
        return InsertRow(transaction, entity, empty, isDeleted: true);
    });

    public void Insert(string entity, SnapshotHeader header, byte[] bytes)
    {
        var rowType = SqlRows.SnapshotRowOf(snapshots);
        object created = rowType == SqlRows.DateTimeSnapshotRow
            ? new DateTime(header.Timestamp, DateTimeKind.Utc)
            : header.Timestamp;
        snapshots.InTransaction(rowType, transaction => transaction.Insert(
            rowType,
            ("PersistenceId", entity),
            ("SequenceNumber", header.Number),
            ("Created", created),
            ("Payload", bytes),
            ("Manifest", header.Manifest),
            ("SerializerId", header.Serializer)));
    }

    private bool HasTagMode(string mode) => _tagMode.Equals(mode, StringComparison.OrdinalIgnoreCase);

    private long Insert(SqlTransaction transaction, StoredEvent stored)
    {
        var ordering = InsertRow(transaction, stored.Entity, stored.Data, isDeleted: false);
        foreach (var tag in HasTagMode("Csv") ? [] : stored.Data.Tags)
        {
            transaction.Insert(
                SqlRows.TagRow,
                ("OrderingId", ordering),
                ("TagValue", tag),
                ("PersistenceId", stored.Entity),
                ("SequenceNumber", stored.Data.Number));
        }

        return ordering;
    }

    private long InsertRow(SqlTransaction transaction, string entity, EventData data, bool isDeleted)
    {
        var hasColumn = !HasTagMode("TagTable") && !data.Tags.IsEmpty;
        return transaction.InsertWithIdentity(
            SqlRows.JournalRow,
            ("PersistenceId", entity),
            ("SequenceNumber", data.Number),
            ("Timestamp", data.Timestamp),
            ("Deleted", isDeleted),
            ("Message", data.Payload.ToArray()),
            ("Manifest", data.SerializerManifest),
            ("Identifier", data.Serializer),
            ("Tags", hasColumn ? $"{_separator}{string.Join(_separator, data.Tags)}{_separator}" : string.Empty),
            ("WriterUuid", _writer));
    }
}
