using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Output;

/// <summary>
/// Notifies the supervisor that the node is about to stop, with the reason and the response for clients whose entries have an
/// unknown outcome.
/// </summary>
internal sealed record NodeFailed(string Reason, Func<long, RaftFailure> UnknownOutcome)
{
    /// <summary>The entries at which the state machine threw; null if it did not throw.</summary>
    public FailedEntries? Entries { get; init; }

    /// <summary>Whether the node requested the restart itself, in which case the backoff is reset.</summary>
    public bool IsIntentional { get; init; }

    /// <summary>Whether the journal reported <see cref="JournalDamage"/> when it was read.</summary>
    public bool IsJournalDamaged { get; init; }
}
