using Microsoft.Win32.SafeHandles;
using Raft.Actors.Storage.Files;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// Fsyncs SQLite's write-ahead log (WAL), and checkpoints it in the background so that the writer is rarely blocked.
/// </summary>
internal sealed class WriteAheadLog : IDisposable
{
    private static readonly TimeSpan ReaderWaitTimeout = TimeSpan.FromMilliseconds(50);

    private readonly Database _database;
    private readonly SafeFileHandle _file;
    private readonly string _path;
    private readonly long _limit;
    private long _lengthAtFailure;
    private Task<bool>? _checkpointTask;
    private bool _isStopped;

    /// <summary>Disables automatic checkpoints on the writing connection, which must outlive this instance.</summary>
    public WriteAheadLog(Database writer, long limit)
    {
        // SQLite truncates the file to the limit when it restarts the WAL, so a file above the limit means that the WAL
        // itself is that long.
        writer.Execute($"PRAGMA wal_autocheckpoint = 0; PRAGMA journal_size_limit = {limit}");
        _path = writer.Path + "-wal";
        _limit = limit;
        _database = new Database(writer.Path, isReadOnly: false);
        try
        {
            _database.Execute(Schema.SyncPragmas);
            _database.SetBusyTimeout(ReaderWaitTimeout);

            // Closing any descriptor releases all of the process's POSIX locks on that file. Opening this one is safe: SQLite
            // locks its other files, but not the WAL.
            _file = File.OpenHandle(_path, FileMode.Open, FileAccess.ReadWrite, FileShare.ReadWrite | FileShare.Delete);
        }
        catch
        {
            _database.Dispose();
            throw;
        }
    }

    /// <summary>
    /// Makes all commits so far durable. Thread-safe. Each commit is either in the WAL or in the database, which SQLite
    /// fsyncs before it restarts the WAL. A checkpoint would not be enough: while an old reader is active, it may copy and
    /// fsync nothing.
    /// </summary>
    public void Sync()
    {
        ThrowIfDamaged();
        DurableFile.Sync(_file, _path);
    }

    /// <summary>Throws if the background checkpoint has detected corruption. Thread-safe.</summary>
    public void ThrowIfDamaged()
    {
        if (Volatile.Read(ref _checkpointTask)?.Exception?.InnerException is StateDamagedException damage)
        {
            throw new StateDamagedException(damage.Message, damage);
        }
    }

    /// <summary>
    /// Starts a background checkpoint if the WAL is too long, or finishes one that has completed. Call it between
    /// transactions. The WAL restarts only once it is fully copied, so the finishing call copies the frames written in the
    /// meantime.
    /// </summary>
    public void CheckpointIfNeeded()
    {
        var length = RandomAccess.GetLength(_file);
        if (_checkpointTask is { IsCompleted: true } copied)
        {
            _checkpointTask = null;
            var isDone = copied.GetAwaiter().GetResult() && _database["PRAGMA wal_checkpoint(RESTART)"].Scalar() == 0;
            _lengthAtFailure = isDone ? 0 : length;
        }
        else if (_checkpointTask is null && !_isStopped && length > _limit && length > _lengthAtFailure + (_limit / 4))
        {
            _checkpointTask = Task.Factory.StartNew(
                () => RunCheckpoint(length), CancellationToken.None, TaskCreationOptions.LongRunning, TaskScheduler.Default);
        }
        else if (length <= _limit)
        {
            _lengthAtFailure = 0;
        }
    }

    /// <summary>Starts no more background checkpoints.</summary>
    public void StopCheckpoints() => _isStopped = true;

    /// <summary>
    /// Copies the whole WAL into the database and empties it. Call it between transactions.
    /// </summary>
    /// <returns>False if a reader or the background checkpoint prevented it.</returns>
    public bool TryTruncate()
    {
        if (_checkpointTask is { IsCompleted: true })
        {
            CheckpointIfNeeded();
        }

        return _checkpointTask is null
            && (RandomAccess.GetLength(_file) == 0 || _database["PRAGMA wal_checkpoint(TRUNCATE)"].Scalar() == 0);
    }

    public void Dispose()
    {
        // A failed checkpoint can be ignored: the WAL is kept, and the next checkpoint reports the same error.
        ((Task?)_checkpointTask)?.ConfigureAwait(ConfigureAwaitOptions.SuppressThrowing).GetAwaiter().GetResult();
        _file.Dispose();
        _database.Dispose();
    }

    /// <summary>
    /// Runs a passive checkpoint. A long-running reader, such as a state transfer or a backup, can block its progress.
    /// </summary>
    /// <returns>Whether the part of the WAL that remains uncopied is within the size limit.</returns>
    private bool RunCheckpoint(long length)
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
            // After a state transfer the WAL is as large as the state, and in an idle group no later commit would truncate
            // it.
            _database["PRAGMA wal_checkpoint(TRUNCATE)"].Run();
        }

        return true;
    }
}
