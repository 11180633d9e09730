using Akka.Event;

namespace Raft.Actors.StateMachine.Replica.Messages;

/// <summary>From the node: the state has caught up, so check from now on that this release can use it.</summary>
internal sealed record BeginDataCheck : IDeadLetterSuppression;

/// <summary>From a leader's node: whether a follower is checking its data, which a backfill at full speed would delay.</summary>
internal sealed record ThrottleBackgroundWork(bool IsThrottled) : IDeadLetterSuppression;

/// <summary>From the node: the check has let this server become ready.</summary>
internal sealed record ReleaseAdmitted : IDeadLetterSuppression;

/// <summary>To the node: the current result of the data check that <see cref="BeginDataCheck"/> has started.</summary>
/// <param name="Fitness">The part that the leader learns.</param>
/// <param name="Conflict">Describes some data that this release cannot use, with the remedy; null if there is none.</param>
internal sealed record DataChecked(ReleaseFitness Fitness, string? Conflict) : IDeadLetterSuppression
{
    /// <summary>Whether this build has led as a ready server before, so that its deploy is a rollback.</summary>
    public bool HasServed { get; init; }

    /// <summary>The checks, index builds and migrations that are not finished.</summary>
    public ImmutableArray<DataProgress> Progress { get; init; } = [];
}
