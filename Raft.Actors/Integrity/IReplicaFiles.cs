using Raft.Actors.Snapshots;

namespace Raft.Actors.Integrity;

/// <summary>The facts about a replica's state that must survive a restart of its process.</summary>
/// <param name="IsCopy">See <see cref="ReplicaCheck.IsCopy"/>.</param>
/// <param name="Outvoted">The result that has isolated the state; null if none has, or once the state is repaired.</param>
/// <param name="IsQuarantined">Whether a repair has moved the state on disk aside, and has not completed.</param>
internal sealed record ReplicaMarks(bool IsCopy, StateIsolated? Outvoted, bool IsQuarantined)
{
    public static readonly ReplicaMarks None = new(false, null, false);
}

/// <summary>
/// Stores a replica's marks, and the state that its latest repair has replaced. The marks are not in the journal, because
/// release 0.1.0 refuses a journal with an unknown event, and an upgrade could not be rolled back.
/// </summary>
internal interface IReplicaFiles
{
    /// <summary>Reads the marks. Damaged marks count as those of a copy, which outvotes nobody.</summary>
    ReplicaMarks ReadMarks();

    /// <summary>Replaces the marks durably.</summary>
    void WriteMarks(ReplicaMarks marks);

    /// <summary>
    /// Moves a closed state on disk into the quarantine, in place of an earlier one, and stores the marks with
    /// <see cref="ReplicaMarks.IsQuarantined"/>. If that is set already, the state is the remains of a failed repair, and is
    /// deleted.
    /// </summary>
    /// <returns>The path of the quarantined state.</returns>
    /// <exception cref="IOException">The state cannot be moved, and is still in its directory.</exception>
    string QuarantineState(ReplicaMarks marks);

    /// <summary>Saves an in-memory state into the quarantine, lazily, and returns the number of bytes of each step.</summary>
    /// <param name="head">The head of the snapshot file, without the content's length and checksum.</param>
    /// <param name="content">The content of the snapshot.</param>
    IEnumerable<long> QuarantineSnapshot(SnapshotFileHead head, IEnumerable<ReadOnlyMemory<byte>> content);
}

/// <summary>Keeps the marks in memory and discards replaced states, for tests and simulations.</summary>
/// <param name="deleteState">Deletes the state on disk.</param>
internal sealed class TransientReplicaFiles(Action deleteState) : IReplicaFiles
{
    private ReplicaMarks _marks = ReplicaMarks.None;

    public ReplicaMarks ReadMarks() => _marks;

    public void WriteMarks(ReplicaMarks marks) => _marks = marks;

    public string QuarantineState(ReplicaMarks marks)
    {
        _marks = marks with { IsQuarantined = true };
        deleteState();
        return "nowhere";
    }

    public IEnumerable<long> QuarantineSnapshot(SnapshotFileHead head, IEnumerable<ReadOnlyMemory<byte>> content) =>
        content.Select(static block => (long)block.Length);
}
