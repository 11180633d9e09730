namespace Raft.Actors.Protocol;

/// <summary>A follower's report to its leader about its state machine.</summary>
/// <param name="LastApplied">The last entry that it has applied.</param>
/// <param name="StoppedAt">The entry at which its state machine throws, so that it goes on without a state; 0 if it does
/// not.</param>
internal sealed record StateReport(long LastApplied, long StoppedAt);
