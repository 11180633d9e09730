using Akka.Configuration;
using Microsoft.Data.Sqlite;
using Raft.Actors.Protocol.Wire;
using Raft.Actors.Storage.Files;
using Raft.Actors.Storage.Segments;
using Raft.Collections.StateMachine;

namespace Raft.Tests.Processes;

/// <summary>A key-value write, as recorded in the log.</summary>
internal sealed record JournalWrite(long Index, long Term, string Key);

/// <summary>Reads the journal of a stopped host.</summary>
internal sealed class JournalFile(HostProcess host)
{
    private string Directory => Path.Combine(host.Options.DataDirectory, "kv", host.Id);

    private string Database => Path.Combine(Directory, "journal.db");

    /// <summary>Replays the journal's events, and returns the log's puts and deletes in order.</summary>
    public IReadOnlyList<JournalWrite> Writes()
    {
        using var system = ActorSystem.Create(
            "reader",
            ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }")
                .WithFallback(RaftSettings.DefaultConfig()));
        var log = new SortedDictionary<long, LogEntry>();
        foreach (var persisted in Events((ExtendedActorSystem)system))
        {
            if (persisted is EntriesAppended appended)
            {
                foreach (var replaced in log.Keys.Where(index => index >= appended.FirstIndex).ToArray())
                {
                    log.Remove(replaced);
                }

                foreach (var entry in appended.Entries)
                {
                    log.Add(entry.Index, entry);
                }
            }
        }

        var writes = new List<JournalWrite>();
        foreach (var entry in log.Values.Where(static entry => entry.Kind == EntryKind.Command))
        {
            if (KeyValueCommandCodec.TryDecode(entry.Data.Bytes, out var command, out _))
            {
                writes.Add(new JournalWrite(entry.Index, entry.Term, Utf8.Text(command.Key)));
            }
        }

        return writes;
    }

    private List<object> Events(ExtendedActorSystem system)
    {
        if (File.Exists(Database))
        {
            var serializer = new RaftMessageSerializer(system);
            return Query(
                "SELECT message, manifest FROM raft_journal ORDER BY sequence_number",
                row => serializer.FromBinary((byte[])row.GetValue(0), row.GetString(1)));
        }

        var persistenceId = $"raft/kv/{host.Id}";
        var codec = new EventCodec(system);
        using var segments = SegmentedLog.OpenReadOnly(LocalFileSystem.Instance, Directory, persistenceId, confirmed: 0);
        return [.. segments.Read(1, long.MaxValue).Select(
            record => codec.Decode(persistenceId, record.SequenceNr, record.Body).Payload)];
    }

    private List<T> Query<T>(string sql, Func<SqliteDataReader, T> read)
    {
        using var connection = new SqliteConnection($"Data Source={Database};Pooling=false");
        connection.Open();
        using var command = connection.CreateCommand();
#pragma warning disable CA2100 // The statements are constants of this class.
        command.CommandText = sql;
#pragma warning restore CA2100
        using var reader = command.ExecuteReader();
        var rows = new List<T>();
        while (reader.Read())
        {
            rows.Add(read(reader));
        }

        return rows;
    }
}
