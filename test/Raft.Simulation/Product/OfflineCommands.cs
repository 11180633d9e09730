using Raft.Commands.Offline;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Product;

/// <summary>Runs the logic of <c>raftctl offline</c> on a simulated disk.</summary>
internal static class OfflineCommands
{
    /// <summary>Reads the journal of a stopped server.</summary>
    public static JournalReport Audit(this SimulatedDisk disk)
    {
        var audit = new JournalAudit();
        foreach (var row in disk.ReadRows())
        {
            audit.Add(row);
        }

        return audit.Report();
    }

    /// <summary>Forces a new configuration on a stopped server, at a wall time since the simulation's start.</summary>
    public static void Recover(this SimulatedDisk disk, RecoveryPlan plan, TimeSpan wallTime) =>
        disk.Preload(plan.Events((SimulatedScheduler.Epoch + wallTime).ToUnixTimeMilliseconds()));
}
