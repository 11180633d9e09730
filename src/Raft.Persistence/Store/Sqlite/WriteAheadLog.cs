using Microsoft.Win32.SafeHandles;
using Raft.Actors.StateMachine;
using Raft.Actors.Storage.Files;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>Syncs SQLite's write-ahead log, and keeps it short with little waiting for the writer.</summary>
internal sealed class WriteAheadLog : IDisposable
{
    private static readonly TimeSpan PatienceWithReaders = TimeSpan.FromMilliseconds(50);

    private readonly Database _database;
    private readonly SafeFileHandle _file;
    private readonly string _path;
    private readonly long _limit;
    private long _lengthAtFailure;
    private Task<bool>? _copying;

    /// <summary>Takes the checkpoints over from a connection that stays open longer.</summary>
    public WriteAheadLog(Database writer, long limit)
    {
        // SQLite cuts the file to the limit when it begins the log anew. So a longer file is a longer log.
        writer.Execute($"PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = {limit}");
        (_path, _limit) = (writer.Path + "-wal", limit);
        _database = new Database(writer.Path, isReadOnly: false);
        try
        {
            _database.Execute(Schema.Syncing);
            _database.WaitForLocks(PatienceWithReaders);

            // Closing a descriptor drops the process's POSIX locks on its file. SQLite has some on its other files, none on this.
            _file = File.OpenHandle(_path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Makes all commits so far durable, from any thread. Each is in this file, or in the database, which SQLite syncs before
    /// it begins the log anew. A checkpoint would not do: behind an old reader it may copy and sync nothing.
    /// </summary>
    public void Sync()
    {
        ThrowIfDamaged();
        DurableFile.Sync(_file, _path);
    }

    /// <summary>Throws the damage that the background checkpoint has found, on any thread.</summary>
    public void ThrowIfDamaged()
    {
        if (Volatile.Read(ref _copying)?.Exception?.InnerException is StateDamagedException damage)
        {
            throw new StateDamagedException(damage.Message, damage);
        }
    }

    /// <summary>
    /// Call it between two transactions. Another thread copies a long log into the database. The log begins anew only when all of
    /// it is copied, so a later call copies what has come meanwhile.
    /// </summary>
    public void Shorten()
    {
        var length = RandomAccess.GetLength(_file);
        if (_copying is { IsCompleted: true } copied)
        {
            _copying = null;
            var isDone = copied.GetAwaiter().GetResult() && _database["PRAGMA wal_checkpoint(RESTART)"].Number() == 0;
            _lengthAtFailure = isDone ? 0 : length;
        }
        else if (_copying is null && length > _limit && length > _lengthAtFailure + (_limit / 4))
        {
            _copying = Task.Factory.StartNew(
                () => Copy(length), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        else if (length <= _limit)
        {
            _lengthAtFailure = 0;
        }
    }

    public void Dispose()
    {
        // A copy that has failed loses nothing: the log stays, and the next one meets the same error.
        ((Task?)_copying)?.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        _file.Dispose();
        _database.Dispose();
    }

    /// <returns>Whether little is left. A long reader, such as a transfer or a backup, holds the copying up.</returns>
    private bool Copy(long length)
    {
        using (var pages = _database["PRAGMA wal_checkpoint(PASSIVE)"])
        {
            pages.Expect("the result of a checkpoint");
            if ((pages[1] - pages[2]) * Schema.PageBytes > _limit)
            {
                return false;
            }
        }

        if (length > 4 * _limit)
        {
            // After a transfer the log is as large as the state, and in a quiet group no commit follows.
            _database["PRAGMA wal_checkpoint(TRUNCATE)"].Run();
        }

        return true;
    }
}
