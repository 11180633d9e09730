using System.Collections.Concurrent;
using Raft.Tables.Releases;
using Raft.Tables.Tables;

namespace Raft.Tables.Serving;

/// <summary>
/// Puts spare threads to work on a data check. Like a query's worker, each has its own instance of the state machine, so index
/// functions and migrations need no locks. Thread-safe.
/// </summary>
internal sealed class CheckWorkers(ScanWorkers workers, Func<TypedStateMachine> createMachine)
{
    private readonly ConcurrentStack<StateSchema> _idle = new();

    public int MaxRowsPerBlock => workers.RowsPerPart;

    public void Start(CheckBlock block)
    {
        while (block is { IsFull: true, HasUnclaimedRows: true } && workers.TryStart(() => Run(block)))
        {
        }
    }

    /// <summary>Frees the instances, which are not needed before the next scan.</summary>
    public void Release() => _idle.Clear();

    private void Run(CheckBlock block)
    {
        try
        {
            var schema = _idle.TryPop(out var idle) ? idle : createMachine().Schema;
            block.CheckFromEnd(schema);
            _idle.Push(schema);
        }
        catch (Exception)
        {
            // The factory has failed, or memory is short. The scan checks these rows itself, and reports what concerns them.
            block.Close();
        }
    }
}
