using Raft.Actors.StateMachine;
using Raft.TestKit.Journal;
using Raft.TestKit.World;

namespace Raft.Simulation.Corruption;

/// <summary>
/// A <see cref="ChainMachine"/> whose state is stored on a simulated disk. Any call may detect damage to that state.
/// </summary>
internal sealed class DurableChainMachine(Replica replica, CorruptionRules rules, SeededRandom random)
    : ChainMachine(replica, rules, random), IDurableStateMachine
{
    private SimulatedState Disk => Replica.Server.Disk.State;

    public ReadOnlyMemory<byte> Open(string directory)
    {
        MayHitDamage(0.3);
        var commit = Disk.Open();
        State = commit?.Content as Chain ?? Chain.Empty;
        return commit?.Bookmark ?? default;
    }

    public void Commit(ReadOnlyMemory<byte> bookmark)
    {
        MayHitDamage(0.02);
        Disk.Commit(new StateCommit(bookmark, State));
    }

    public void Sync()
    {
        MayHitDamage(0.1);
        Disk.Sync();
    }

    public IEnumerable<long> Scrub()
    {
        yield return 1 << 20;
        MayHitDamage(1);
    }

    public void Dispose()
    {
    }
}
