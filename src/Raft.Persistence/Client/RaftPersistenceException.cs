using Raft.Actors.Protocol;

namespace Raft.Persistence.Client;

/// <summary>Why a write, a deletion, a recovery or a query has failed. Akka hands it to the entity as the cause.</summary>
public sealed class RaftPersistenceException : Exception
{
    internal RaftPersistenceException(string message, Outcome outcome = Outcome.NotDone, Exception? cause = null)
        : base(message, cause) => Outcome = outcome;

    /// <summary>
    /// <see cref="Outcome.NotDone"/>: the change is not stored, and never will be. <see cref="Outcome.Unknown"/>: it may be
    /// stored, now or later.
    /// </summary>
    public Outcome Outcome { get; }

    /// <summary>Whether another incarnation of the entity has written: two actors have or had the same persistence id.</summary>
    public bool IsConflict { get; internal init; }
}
