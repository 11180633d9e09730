namespace Raft.Actors.Storage.Log;

/// <summary>Counts the entries that all logs of a process hold in memory. Each node evicts its own. Thread-safe.</summary>
internal sealed class LogCache
{
    private long _bytes;
    private int _logs;

    public long Bytes => Volatile.Read(ref _bytes);

    public int Logs => Volatile.Read(ref _logs);

    public void AddBytes(long bytes) => Interlocked.Add(ref _bytes, bytes);

    public void AddLogs(int count) => Interlocked.Add(ref _logs, count);
}
