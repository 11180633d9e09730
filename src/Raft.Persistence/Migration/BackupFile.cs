using System.Security.Cryptography;
using Raft.Actors.StateMachine;
using Raft.Partitions.Model;
using Raft.Partitions.State;
using Raft.Persistence.Backups;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;
using Raft.Persistence.Store.Sqlite;

namespace Raft.Persistence.Migration;

/// <summary>Reads a backup of release 0.1.0: a copy of a server's database at one commit, in a SQLite file.</summary>
internal sealed class BackupFile : IDisposable
{
    private readonly SqliteRows _rows;

    /// <summary>
    /// Opens a backup and verifies it. Release 0.1.0 wrote no checksums, so only the structure of its files is checked.
    /// </summary>
    public BackupFile(string path)
    {
        var database = new Database(path, isReadOnly: true);
        _rows = new SqliteRows(database);
        try
        {
            database["BEGIN"].Run();
            Schema.Check(database);
            using (var verdict = database[database.HasChecksums ? "PRAGMA quick_check(1)" : "PRAGMA integrity_check(1)"])
            {
                if (verdict.Next() && verdict.Text(0) is not "ok" and var damage)
                {
                    throw database.Damage(damage);
                }
            }

            _rows.Load();
            if (_rows.Totals.IsRestoring)
            {
                throw new InvalidDataException(
                    $"{path} holds only part of a backup, because its restore never finished. Use the original backup.");
            }

            // The bookmark stored with the last commit identifies the Raft group and the applied log index, so its hash
            // identifies the backup.
            var bookmark = StateRow.ReadBookmark(database);
            (Id, Partition) = (new Guid(SHA256.HashData(bookmark).AsSpan(0, 16)), FixedPartitionMachine.PartitionOf(bookmark));
        }
        catch (StateDamagedException damage)
        {
            // Use another exception type, because the damage is in a backup and not in a server's state.
            _rows.Dispose();
            throw new InvalidDataException($"{damage.Message} Use another copy or another backup.", damage);
        }
        catch
        {
            _rows.Dispose();
            throw;
        }
    }

    public Guid Id { get; }

    /// <summary>The partition that was backed up; null for an unpartitioned group.</summary>
    public FixedPartition? Partition { get; }

    public Totals Totals => _rows.Totals;

    /// <summary>Returns the commands that restore the backup.</summary>
    public IEnumerable<RestoreItems> Commands(int maxBytes = BackupItems.CommandBytes) =>
        BackupItems.CommandsOf(_rows, maxBytes).Select(command => command with { Backup = Id });

    public void Dispose() => _rows.Dispose();
}
