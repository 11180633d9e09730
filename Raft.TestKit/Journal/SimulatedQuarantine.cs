using Raft.Actors.Integrity;
using Raft.Actors.Snapshots;

namespace Raft.TestKit.Journal;

/// <summary>Discards the states that repairs replace.</summary>
/// <param name="deleteState">Deletes the server's state on disk.</param>
internal sealed class SimulatedQuarantine(Action deleteState) : IQuarantine
{
    public string MoveState()
    {
        deleteState();
        return "nowhere";
    }

    public IEnumerable<long> Save(SnapshotFileHead head, IEnumerable<ReadOnlyMemory<byte>> content) =>
        content.Select(static block => (long)block.Length);
}
