namespace Raft.Persistence;

/// <summary>
/// The failure of a write, deletion, recovery or query. Akka passes it to the persistent actor as the cause.
/// </summary>
public sealed class RaftPersistenceException : Exception
{
    internal RaftPersistenceException(string message, RaftOutcome outcome = RaftOutcome.NotDone, Exception? cause = null)
        : base(message, cause) => Outcome = outcome;

    /// <summary>
    /// Whether the change may have been stored. <see cref="RaftOutcome.NotDone"/> means that it was not and never will be.
    /// <see cref="RaftOutcome.Unknown"/> means that it may have been, or may still be later.
    /// </summary>
    public RaftOutcome Outcome { get; }

    /// <summary>
    /// Whether another incarnation of the entity has written concurrently, which means that two actors have or had the same
    /// persistence ID.
    /// </summary>
    public bool IsConflict { get; internal init; }
}
