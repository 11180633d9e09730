namespace Raft.Actors.Transport.Sockets;

/// <summary>
/// Counts the results that wait in Akka.Remote's unbounded buffer for one connection. That buffer is a queue, so whatever
/// Akka.Remote writes counts as progress. Thread-safe.
/// </summary>
/// <param name="ownBytes">What may wait even if other connections have used up the budget.</param>
/// <param name="budget">Limits the rest.</param>
internal sealed class ResultBacklog(long ownBytes, ResultBudget budget)
{
    private readonly Lock _lock = new();
    private long _bytes;
    private bool _isClosed;

    public bool TryAdd(long bytes)
    {
        lock (_lock)
        {
            var needed = ExcessOf(_bytes + bytes) - ExcessOf(_bytes);
            if (needed > 0 && (_isClosed || !budget.TryReserve(needed)))
            {
                return false;
            }

            _bytes += bytes;
            return true;
        }
    }

    public void OnWritten(long bytes)
    {
        lock (_lock)
        {
            ShrinkTo(Math.Max(0, _bytes - bytes));
        }
    }

    public void Close()
    {
        lock (_lock)
        {
            _isClosed = true;
            ShrinkTo(0);
        }
    }

    private long ExcessOf(long bytes) => Math.Max(0, bytes - ownBytes);

    private void ShrinkTo(long bytes)
    {
        budget.Release(ExcessOf(_bytes) - ExcessOf(bytes));
        _bytes = bytes;
    }
}
