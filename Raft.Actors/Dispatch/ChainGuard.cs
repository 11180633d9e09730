namespace Raft.Actors.Dispatch;

/// <summary>
/// Watches the chains of this process while they do work that may block. A hanging disk or a user's slow command holds up the
/// work behind it for 20 to 40 ms; then other threads do that. The guard's thread sleeps while there is no such work.
/// </summary>
internal static class ChainGuard
{
    /// <summary>Work that takes longer counts as blocked.</summary>
    public static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(20);

    private static readonly object Gate = new();
    private static readonly HashSet<WorkChain> Watched = [];
    private static bool _isAsleep;
    private static bool _wasNeeded;

    static ChainGuard() =>
        new Thread(Run) { IsBackground = true, Name = "raft-chain-guard", Priority = ThreadPriority.AboveNormal }.UnsafeStart();

    /// <summary>A chain begins work that may block.</summary>
    public static void Watch(WorkChain chain)
    {
        lock (Gate)
        {
            Watched.Add(chain);
            _wasNeeded = true;
            if (_isAsleep)
            {
                _isAsleep = false;
                Monitor.Pulse(Gate);
            }
        }
    }

    /// <summary>That work has ended.</summary>
    public static void Unwatch(WorkChain chain)
    {
        lock (Gate)
        {
            Watched.Remove(chain);
        }
    }

    private static void Run()
    {
        while (true)
        {
            // Outside of the lock: on a busy machine a thread takes long to start, and no other chain is to wait for that.
            foreach (var chain in WaitForNextLook())
            {
                chain.DissolveAfter(Patience);
            }
        }
    }

    private static WorkChain[] WaitForNextLook()
    {
        lock (Gate)
        {
            // Under load it stays awake between two writes, or each of them would have to wake it.
            _isAsleep = !_wasNeeded && Watched.Count == 0;
            while (_isAsleep)
            {
                Monitor.Wait(Gate);
            }

            _wasNeeded = false;
            Monitor.Wait(Gate, Patience);
            return [.. Watched];
        }
    }
}
