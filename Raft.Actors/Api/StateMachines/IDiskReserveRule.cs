namespace Raft;

/// <summary>
/// Lets a state machine name the commands that the leader still admits when the disks are down to their reserve
/// (<c>raft.admission.disk-reserve</c>). Without it, all commands then fail with <see cref="DiskFull"/>, except those
/// of timers.
/// </summary>
public interface IDiskReserveRule
{
    /// <summary>Returns whether a command may use the reserve, usually because it removes data.</summary>
    /// <param name="command">The command: a <c>ReadOnlyMemory&lt;byte&gt;</c> if it was sent as bytes, else the object.</param>
    /// <param name="extensions">The command's extensions; empty if it has none.</param>
    /// <returns>True to admit the command; false to refuse it.</returns>
    /// <remarks>
    /// The leader calls this on another thread, concurrently with all other members, so <b>it must not read the state</b>. It
    /// does not affect replication, and may differ between releases. If it throws, the command fails with
    /// <see cref="InvalidRequest"/>.
    /// </remarks>
    bool MayUseDiskReserve(object command, ReadOnlyMemory<byte> extensions);
}
