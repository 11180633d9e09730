namespace Raft;

/// <summary>
/// The exception that a state machine throws when this replica's stored state is damaged, for example on a checksum mismatch.
/// </summary>
/// <param name="message">A description of the damage and its location.</param>
/// <param name="innerException">The error that revealed the damage, if any.</param>
/// <remarks>
/// Throw it from any member of a state machine, its snapshots or its background work. The server then stops serving, moves
/// its state aside, and fetches the leader's (docs/operations/state-faults.md). Do not throw it for invalid input, a full
/// disk or a transient I/O error.
/// </remarks>
public sealed class StateDamagedException(string message, Exception? innerException = null)
    : IOException(message, innerException);
