namespace Raft.Actors.Dispatch;

/// <summary>
/// Detects a thread that is blocked in one work item while further items are queued behind it in its <see cref="WorkChain"/>.
/// A hung disk or a slow command delays those items by 20 to 40 ms; then they move to other threads. The watchdog's thread
/// sleeps while no potentially blocking work runs.
/// </summary>
internal static class ChainWatchdog
{
    /// <summary>Work that runs longer than this is considered blocked.</summary>
    public static readonly TimeSpan BlockedThreshold = TimeSpan.FromMilliseconds(20);

    private static readonly object SyncRoot = new();
    private static readonly HashSet<WorkChain> Watched = [];
    private static bool _isAsleep;
    private static bool _hadRecentWork;

    static ChainWatchdog() =>
        new Thread(Run) { IsBackground = true, Name = "raft-chain-guard", Priority = ThreadPriority.AboveNormal }.UnsafeStart();

    /// <summary>Starts monitoring a <see cref="WorkChain"/> whose thread is about to run potentially blocking work.</summary>
    public static void Watch(WorkChain chain)
    {
        lock (SyncRoot)
        {
            Watched.Add(chain);
            _hadRecentWork = true;
            if (_isAsleep)
            {
                _isAsleep = false;
                Monitor.Pulse(SyncRoot);
            }
        }
    }

    /// <summary>Stops monitoring a <see cref="WorkChain"/> after its potentially blocking work has ended.</summary>
    public static void Unwatch(WorkChain chain)
    {
        lock (SyncRoot)
        {
            Watched.Remove(chain);
        }
    }

    private static void Run()
    {
        while (true)
        {
            // This runs outside the lock, because replacing a blocked thread can be slow on a busy machine, and other threads
            // must not wait for that.
            foreach (var chain in WaitForNextCheck())
            {
                chain.AbandonIfBlocked(BlockedThreshold);
            }
        }
    }

    private static WorkChain[] WaitForNextCheck()
    {
        lock (SyncRoot)
        {
            // Under load the watchdog's thread stays awake between journal writes, so that each write does not have to wake
            // it.
            _isAsleep = !_hadRecentWork && Watched.Count == 0;
            while (_isAsleep)
            {
                Monitor.Wait(SyncRoot);
            }

            _hadRecentWork = false;
            Monitor.Wait(SyncRoot, BlockedThreshold);
            return [.. Watched];
        }
    }
}
