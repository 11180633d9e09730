using System.Data.Common;
using Raft.Actors.Storage.Files;

namespace Raft.Sql.Tables;

/// <summary>
/// The journal's event table. It has a non-default name to avoid colliding with an application's own journal table.
/// </summary>
internal static class JournalTable
{
    public const string Name = "raft_journal";

    /// <summary>Streams the rows of a persistence ID in sequence number order.</summary>
    public static IEnumerable<JournalRow> Read(DbConnection connection, string persistenceId)
    {
        using var command = connection.CreateCommand();
        command.CommandText =
            $"SELECT sequence_number, identifier, manifest, message, deleted, writer_uuid FROM {Name} "
            + "WHERE persistence_id = @id ORDER BY sequence_number";
        var id = command.CreateParameter();
        id.ParameterName = "@id";
        id.Value = persistenceId;
        command.Parameters.Add(id);
        using var reader = command.ExecuteReader();
        while (reader.Read())
        {
            // A row marked as deleted exists only to preserve the highest sequence number.
            if (!reader.GetBoolean(4))
            {
                yield return new JournalRow(
                    reader.GetInt64(0),
                    reader.IsDBNull(1) ? null : reader.GetInt32(1),
                    reader.IsDBNull(2) ? string.Empty : reader.GetString(2),
                    reader.GetFieldValue<byte[]>(3),
                    reader.IsDBNull(5) ? string.Empty : reader.GetString(5));
            }
        }
    }
}

/// <summary>The table in PostgreSQL that records which process has opened each journal last.</summary>
internal static class JournalOwnerTable
{
    public const string Name = "raft_owners";
}

/// <summary>The table that stores snapshot chunks.</summary>
internal static class SnapshotTable
{
    public const string Name = "raft_snapshots";
}
