using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Tables.Queries;

/// <summary>Limits the threads that speed up scans, which would also end without them. Thread-safe.</summary>
/// <param name="count">The number of such threads. One on which the application's code hangs still counts.</param>
internal sealed class SpareCores(int count)
{
    private int _used;

    /// <summary>The cores of all groups in this process. The other half is left to commands and short queries.</summary>
    public static SpareCores OfProcess { get; } = new(Environment.ProcessorCount / 2);

    /// <inheritdoc cref="Tables.ScanWorkers.TryStart"/>
    public bool TryStart(Action work)
    {
        if (Interlocked.Increment(ref _used) > count)
        {
            Interlocked.Decrement(ref _used);
            return false;
        }

        HandlerThread.Start(() =>
        {
            work();
            Interlocked.Decrement(ref _used);
        });
        return true;
    }
}
