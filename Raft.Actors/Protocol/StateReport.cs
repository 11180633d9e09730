namespace Raft.Actors.Protocol;

/// <summary>The progress of a follower's state machine, as reported to the leader.</summary>
/// <param name="LastApplied">The index of the last applied entry.</param>
/// <param name="StoppedAt">
/// The index of the entry on which the state machine throws, leaving the follower running without state; 0 if there is none.
/// </param>
internal sealed record StateReport(long LastApplied, long StoppedAt);
