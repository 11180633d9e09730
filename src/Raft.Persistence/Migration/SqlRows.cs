using Akka.Actor;
using Akka.Serialization;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>
/// Reads events and snapshots from Akka.Persistence.Sql's tables, as they are stored. The plugin itself returns only
/// deserialized objects, and in version 1.5.73 it splits a tag at each semicolon, and its replay filter discards valid events.
/// </summary>
internal sealed class SqlRows(ActorSystem system, SqlPlugin journal, SqlPlugin? snapshots)
{
    public const string JournalRow = "Journal.Types.JournalRow";
    public const string TagRow = "Journal.Types.JournalTagRow";
    public const string DateTimeSnapshotRow = "Snapshot.DateTimeSnapshotRow";

    /// <summary>Returns the name of the row type of a snapshot store.</summary>
    public static string SnapshotRowOf(SqlPlugin store) =>
        store.Config.GetString("provider-name").Contains("sqlserver", StringComparison.OrdinalIgnoreCase)
            ? DateTimeSnapshotRow
            : "Snapshot.LongSnapshotRow";

    /// <summary>Returns the first undeleted events after a sequence number; empty if there are none up to the other.</summary>
    public StoredEvent[] ReadEvents(string entity, long after, long to, int count)
    {
        while (journal.ReadRows(JournalRow, entity, after + 1, to, count) is [.., var last] page)
        {
            var rows = Array.FindAll(page, static row => !row.Get<bool>("Deleted"));
            if (rows.Length > 0)
            {
                var tags = ReadTagTable(entity, rows[0].Number, last.Number);
                return Array.ConvertAll(rows, row => ToEvent(entity, row, tags[row.Get<long>("Ordering")]));
            }

            after = last.Number;
        }

        return [];
    }

    /// <summary>Returns the stored form of the snapshot with a sequence number.</summary>
    public (int Serializer, string Manifest, byte[] Bytes) ReadSnapshot(string entity, long number, object state)
    {
        if (snapshots!.ReadRows(SnapshotRowOf(snapshots), entity, number, number, count: 1) is not [var row])
        {
            throw new InvalidDataException($"Its snapshot {number} was deleted while it was read. Stop the source's writers.");
        }

        var manifest = row.Get<string>("Manifest") ?? string.Empty;
        var bytes = row.Get<byte[]>("Payload")!;
        if (row.Get<int?>("SerializerId") is { } id)
        {
            return (id, manifest, bytes);
        }

        var serializer = LegacySerializer(snapshots, manifest);
        return (serializer.Identifier, ManifestOf(serializer, manifest, () => state), bytes);
    }

    private static string ManifestOf(Serializer serializer, string typeName, Func<object> payload) =>
        serializer is SerializerWithStringManifest named ? named.Manifest(payload()) : typeName;

    // The plugins before Akka.NET 1.3 stored no serializer ID, and the payload's type name as its manifest.
    private Serializer LegacySerializer(SqlPlugin plugin, string typeName) => system.Serialization.FindSerializerForType(
        Type.GetType(typeName, throwOnError: true), plugin.Config.GetString("serializer"));

    private ILookup<long, string> ReadTagTable(string entity, long from, long to)
    {
        var hasTable = !journal.Config.GetString("tag-write-mode").Equals("Csv", StringComparison.OrdinalIgnoreCase);
        var rows = hasTable ? journal.ReadRows(TagRow, entity, from, to, int.MaxValue) : [];
        return rows.ToLookup(static row => row.Get<long>("OrderingId"), static row => row.Get<string>("TagValue")!);
    }

    private StoredEvent ToEvent(string entity, SqlRow row, IEnumerable<string> tags)
    {
        // During a migration to the tag table, older events have their tags only in the column.
        if (!tags.Any() && row.Get<string>("Tags") is { } column)
        {
            tags = column.Split(journal.Config.GetString("tag-separator", ";"), StringSplitOptions.RemoveEmptyEntries);
        }

        var stored = row.Get<string>("Manifest") ?? string.Empty;
        var bytes = row.Get<byte[]>("Message")!;
        var id = row.Get<int?>("Identifier");
        var manifest = stored;
        if (id is null)
        {
            var serializer = LegacySerializer(journal, stored);
            id = serializer.Identifier;
            manifest = ManifestOf(serializer, stored, () => serializer.FromBinary(bytes, Type.GetType(stored)));
        }

        var data = new EventData(
            row.Number,
            row.Get<long>("Timestamp"),
            id.Value,
            manifest,
            row.Get<string>("EventManifest") ?? stored,
            bytes,
            [.. tags.Distinct().Order(StringComparer.Ordinal)]);
        return new StoredEvent(0, entity, row.Get<string>("WriterUuid") ?? string.Empty, data);
    }
}
