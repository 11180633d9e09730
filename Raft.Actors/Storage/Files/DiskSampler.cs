namespace Raft.Actors.Storage.Files;

/// <summary>
/// Measures a directory's disk on the thread pool, because the system call blocks on a hung volume and a node must keep
/// responding. At most one measurement runs at a time, however many nodes share the sampler.
/// </summary>
/// <param name="measure">Measures the disk. The first call is made by the constructor, so that a node starts informed.</param>
internal sealed class DiskSampler(Func<(long Free, long Total)?> measure) : IThreadPoolWorkItem
{
    private volatile Tuple<long, long>? _last = measure()?.ToTuple();
    private int _isMeasuring;

    /// <summary>Returns the last measurement without blocking, and starts the next one.</summary>
    public (long Free, long Total)? Read()
    {
        if (Interlocked.Exchange(ref _isMeasuring, 1) == 0)
        {
            ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        }

        return _last?.ToValueTuple();
    }

    void IThreadPoolWorkItem.Execute()
    {
        _last = measure()?.ToTuple();
        Volatile.Write(ref _isMeasuring, 0);
    }
}
