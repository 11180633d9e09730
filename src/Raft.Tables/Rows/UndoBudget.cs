namespace Raft.Tables.Rows;

/// <summary>
/// Limits the undo logs of all open views. A write that is committed cannot be refused, so the oldest views expire instead, as
/// with Oracle's "snapshot too old". Thread-safe.
/// </summary>
internal sealed class UndoBudget(long maxBytes)
{
    private const int MinViewsPerSweep = 64;

    private readonly Lock _lock = new();

    // The oldest comes first. A view may be lost without being disposed, so nothing is released until a sweep counts anew.
    private readonly List<WeakReference<StoreView>> _views = [];
    private int _sweepAtCount = MinViewsPerSweep;
    private long _bytes;

    public static UndoBudget OfProcess { get; } = new(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes / 4);

    public void Register(StoreView view)
    {
        lock (_lock)
        {
            _views.Add(new WeakReference<StoreView>(view));
            if (_views.Count >= _sweepAtCount)
            {
                Sweep();
            }
        }
    }

    /// <summary>Records that an undo log has grown or shrunk.</summary>
    public void Add(long bytes)
    {
        lock (_lock)
        {
            _bytes += bytes;
            if (_bytes > maxBytes)
            {
                Sweep();
            }
        }
    }

    private void Sweep()
    {
        _views.RemoveAll(static weak => StoreView.GetOpen(weak) is null);
        _sweepAtCount = (2 * _views.Count) + MinViewsPerSweep;
        var holders = _views.Select(StoreView.GetOpen).OfType<StoreView>().Where(static view => view.UndoBytes > 0).ToList();
        _bytes = holders.Sum(static view => view.UndoBytes);
        foreach (var view in holders.TakeWhile(_ => _bytes > maxBytes))
        {
            _bytes -= view.UndoBytes;
            view.Expire();
        }
    }
}
