using Microsoft.Data.Sqlite;
using Raft.Actors.Storage.Files;

namespace Raft.Sql.Sqlite;

/// <summary>
/// Updates the <see cref="ConfirmedMark"/> of a SQLite journal, which records the last durable sequence number so that data
/// loss is detected at the next start. Once a second it reads the last committed sequence number on its own connection, which
/// sees only the fsynced part of the write-ahead log. Updates never overlap, so a hung disk blocks at most one thread of the
/// process-wide thread pool.
/// </summary>
internal sealed class SqliteMarkUpdater : IDisposable
{
    private static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly SqliteConnection _connection;
    private readonly string _persistenceId;
    private readonly ConfirmedMark _mark;
    private readonly Timer _timer;
    private bool _isDisposed;

    private SqliteMarkUpdater(SqliteConnection connection, string directory, string persistenceId)
    {
        _connection = connection;
        _persistenceId = persistenceId;
        var last = SqliteJournalCheck.LastSequenceNr(connection, persistenceId);
        _mark = ConfirmedMark.Create(LocalFileSystem.Instance, directory, persistenceId, last);
        _timer = new Timer(_ => UpdateMark(isLast: false), null, Interval, Timeout.InfiniteTimeSpan);
    }

    /// <summary>
    /// Records the journal's last committed sequence number in a <see cref="ConfirmedMark"/>, and starts updating it once a
    /// second.
    /// </summary>
    public static SqliteMarkUpdater Start(string file, string directory, string persistenceId)
    {
        var connection = SqliteDatabase.OpenReader(file);
        try
        {
            return new SqliteMarkUpdater(connection, directory, persistenceId);
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    public void Dispose()
    {
        UpdateMark(isLast: true);
        _timer.Dispose();
    }

    private void UpdateMark(bool isLast)
    {
        lock (_gate)
        {
            if (_isDisposed)
            {
                return;
            }

            try
            {
                if (!SqliteFileCheck.HasMoved(_connection))
                {
                    var last = SqliteJournalCheck.LastSequenceNr(_connection, _persistenceId);
                    if (isLast)
                    {
                        _mark.RecordAndSync(last);
                    }
                    else
                    {
                        _mark.Record(last);
                    }
                }
            }
            catch (Exception exception) when (exception is SqliteException or IOException)
            {
                // The journal uses the same disk and reports the error itself. If the recorded sequence number is stale, the
                // next start may miss some data loss, but it never raises a false alarm.
            }

            if (isLast)
            {
                _isDisposed = true;
                _mark.Dispose();
                _connection.Dispose();
            }
            else
            {
                _timer.Change(Interval, Timeout.InfiniteTimeSpan);
            }
        }
    }
}
