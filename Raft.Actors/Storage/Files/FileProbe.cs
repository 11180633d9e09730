namespace Raft.Actors.Storage.Files;

/// <summary>The result of a <see cref="FileProbe"/>. The default means that the files are in place.</summary>
/// <param name="Loss">Describes a file that is gone.</param>
/// <param name="Failure">Describes why it is unknown whether the files are in place.</param>
internal sealed record FileProbeResult(string? Loss = null, string? Failure = null);

/// <summary>
/// Looks for a server's files on the thread pool, because the system call blocks on a hung volume. At most one look-up runs at a
/// time. Only one actor may call it.
/// </summary>
/// <param name="findLoss">See <see cref="FilesInUse.FindLoss"/>.</param>
internal sealed class FileProbe(Func<string?> findLoss) : IThreadPoolWorkItem
{
    public static readonly TimeSpan Interval = TimeSpan.FromSeconds(1);

    private const int MaxPollsPerLookUp = 10;

    private volatile FileProbeResult _last = new();
    private volatile bool _isRunning;
    private volatile bool _hasStarted;
    private int _polls;

    /// <summary>Returns the last result without blocking, and starts the next look-up.</summary>
    public FileProbeResult Poll()
    {
        if (_isRunning)
        {
            // A look-up that waits for a thread says nothing about the file system.
            return !_hasStarted || ++_polls < MaxPollsPerLookUp
                ? _last
                : _last with { Failure = "the file system does not respond" };
        }

        var last = _last;
        _polls = 0;
        _hasStarted = false;
        _isRunning = true;
        ThreadPool.UnsafeQueueUserWorkItem(this, preferLocal: false);
        return last;
    }

    /// <summary>Looks for the files on the calling thread.</summary>
    public static FileProbeResult Run(Func<string?> findLoss)
    {
        try
        {
            return new FileProbeResult(Loss: findLoss());
        }
        catch (IOException failure)
        {
            return new FileProbeResult(Failure: failure.Message);
        }
    }

    void IThreadPoolWorkItem.Execute()
    {
        _hasStarted = true;
        _last = Run(findLoss);
        _isRunning = false;
    }
}
