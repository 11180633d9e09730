using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Verifying;

namespace Raft.Actors.StateMachine.Replica;

/// <summary>The integrity flags of a replica that must survive a process restart.</summary>
/// <param name="IsCopy">See <see cref="ReplicaCheck.IsCopy"/>.</param>
/// <param name="Outvoted">
/// The consistency check result that took the state out of service; null if there is none or the state has been repaired.
/// </param>
/// <param name="IsQuarantined">Whether an unfinished repair has moved the on-disk state to the quarantine directory.</param>
internal sealed record ReplicaMarks(bool IsCopy, StateIsolated? Outvoted, bool IsQuarantined)
{
    public static readonly ReplicaMarks None = new(false, null, false);

    /// <summary>Whether the last check found no majority. A crash can roll an on-disk state back to before its result.</summary>
    public bool IsDisputed { get; init; }

    /// <summary>The hash of the state in memory at the last graceful stop; null if there is none.</summary>
    public RecordedHash? LastStop { get; init; }
}

/// <summary>
/// Stores a replica's integrity flags (<see cref="ReplicaMarks"/>), and the state that its latest repair has replaced. The
/// flags are not in the journal, because a quarantine must write them synchronously between two steps on its files, and
/// because they must outlast a damaged journal.
/// </summary>
internal interface IReplicaFiles
{
    /// <summary>
    /// Reads the integrity flags. If they are damaged, the state is treated as a copy of another replica's, so it cannot
    /// outvote other replicas.
    /// </summary>
    ReplicaMarks ReadMarks();

    /// <summary>Replaces the stored integrity flags durably.</summary>
    void WriteMarks(ReplicaMarks marks);

    /// <summary>Returns whether the directory of the on-disk state has a file with content.</summary>
    bool HasStateFiles();

    /// <summary>Returns whether the on-disk state began in an empty directory, and may still lack a bookmark.</summary>
    bool IsCreatingState();

    /// <summary>Stores the result of <see cref="IsCreatingState"/> durably.</summary>
    void SetCreatingState(bool isCreating);

    /// <summary>
    /// Moves a closed on-disk state to the quarantine directory, replacing an earlier one, and stores the integrity flags
    /// with <see cref="ReplicaMarks.IsQuarantined"/> set. If that flag is already set, the state is left over from a failed
    /// repair and is deleted instead.
    /// </summary>
    /// <returns>The path of the quarantined state.</returns>
    /// <exception cref="IOException">The state was not moved, or not durably. The call can be repeated.</exception>
    string QuarantineState(ReplicaMarks marks);

    /// <summary>
    /// Lazily writes an in-memory state to the quarantine, yielding the number of bytes written in each step.
    /// </summary>
    /// <remarks>An entry's backup is never replaced. Only those of the latest entries are kept.</remarks>
    /// <param name="term">The term of the entry that sets the state aside.</param>
    /// <param name="index">The index of that entry.</param>
    /// <param name="content">The bytes of a <see cref="QuarantineBackup"/>.</param>
    IEnumerable<long> QuarantineSnapshot(long term, long index, IEnumerable<ReadOnlyMemory<byte>> content);

    /// <summary>
    /// Lazily writes the state of a graceful stop in place of the previous one, yielding the number of bytes of each step.
    /// </summary>
    /// <param name="hash">The state's hash.</param>
    /// <param name="content">The bytes of a <see cref="QuarantineBackup"/>.</param>
    IEnumerable<long> WriteStopCopy(StateHash hash, IEnumerable<ReadOnlyMemory<byte>> content);

    /// <summary>Returns the backup of the last graceful stop, if its state has this hash; otherwise null.</summary>
    byte[]? ReadStopCopy(StateHash hash);

    void DeleteStopCopy();

    /// <summary>Returns the size of the quarantine, in bytes.</summary>
    long MeasureQuarantine();

    /// <summary>Deletes the quarantined state.</summary>
    void DeleteQuarantine();

    /// <summary>Watches the directory of a state on disk for as long as it is open. Returns null if it cannot be lost.</summary>
    IDisposable? WatchState() => null;

    /// <summary>Verifies that deleting journal events and snapshots also removes their bytes.</summary>
    /// <exception cref="NotSupportedException">They are in a database.</exception>
    void RequireErasable();

    /// <summary>Returns whether a file of a snapshot with a lower number is left.</summary>
    bool HasSnapshotBefore(long number);
}

/// <summary>Keeps the integrity flags in memory and discards replaced states, for tests and simulations.</summary>
/// <param name="deleteState">Deletes the state on disk.</param>
/// <param name="hasStateFiles">Looks for the state's files; null if it has no real ones.</param>
internal sealed class TransientReplicaFiles(Action deleteState, Func<bool>? hasStateFiles = null) : IReplicaFiles
{
    private ReplicaMarks _marks = ReplicaMarks.None;
    private (StateHash Hash, byte[] Bytes)? _stopCopy;
    private bool _isCreatingState;

    public ReplicaMarks ReadMarks() => _marks;

    public void WriteMarks(ReplicaMarks marks) => _marks = marks;

    public bool HasStateFiles() => hasStateFiles?.Invoke() == true;

    public bool IsCreatingState() => _isCreatingState;

    public void SetCreatingState(bool isCreating) => _isCreatingState = isCreating;

    public string QuarantineState(ReplicaMarks marks)
    {
        _marks = marks with { IsQuarantined = true };
        deleteState();
        return "nowhere";
    }

    public IEnumerable<long> QuarantineSnapshot(long term, long index, IEnumerable<ReadOnlyMemory<byte>> content) =>
        content.Select(static block => (long)block.Length);

    public IEnumerable<long> WriteStopCopy(StateHash hash, IEnumerable<ReadOnlyMemory<byte>> content)
    {
        _stopCopy = (hash, [.. content.SelectMany(static bytes => bytes.ToArray())]);
        yield break;
    }

    public byte[]? ReadStopCopy(StateHash hash) => _stopCopy is { } copy && copy.Hash == hash ? copy.Bytes : null;

    public void DeleteStopCopy() => _stopCopy = null;

    public long MeasureQuarantine() => 0;

    public bool HasSnapshotBefore(long number) => false;

    public void RequireErasable()
    {
        // There are no files.
    }

    public void DeleteQuarantine()
    {
        // Replaced states are discarded at once.
    }
}
