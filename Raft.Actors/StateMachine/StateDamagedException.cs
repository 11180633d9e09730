namespace Raft.Actors.StateMachine;

/// <summary>
/// Reports that this replica's own stored state is damaged, for example by a checksum mismatch. Throw it from any member of a
/// state machine, its snapshots or its background work. The server then stops serving, moves its state aside, and fetches the
/// leader's (docs/integrity.md). Do not throw it for bad input, a full disk or a transient I/O error.
/// </summary>
/// <param name="message">What is damaged, and where.</param>
/// <param name="innerException">The error that revealed the damage, if there is one.</param>
public sealed class StateDamagedException(string message, Exception? innerException = null)
    : IOException(message, innerException);
