namespace Raft.Actors.Protocol;

/// <summary>
/// Asks the leader to archive its log and to check the archive now, instead of at their next intervals. It is idempotent. The
/// response is the leader's <see cref="RaftStatus"/>, which shows how far the archive has got.
/// </summary>
/// <param name="BaseAfter">A committed index after which the archive needs a base; 0 if it needs none.</param>
/// <param name="IsRepair">Whether it needs that base because a replay of the earlier objects has failed.</param>
internal sealed record WakeArchiver(long BaseAfter = 0, bool IsRepair = false) : GroupBoundRequest;
