namespace Raft.Actors.Health;

/// <summary>Words a server's problem from its status; null if it has none.</summary>
internal static class HealthRules
{
    public static string? WhyNotReady(RaftStatus status) => status switch
    {
        { Role: RaftRole.Recovering } => "the node is still reading its journal",
        { NotServing: { } state } => $"the node serves nobody: {state}",
        { LeaderId.IsNone: true } when !status.Configuration.Contains(status.ServerId) =>
            $"server {status.ServerId} is not in the group's configuration: it was removed, or is not added yet",
        { LeaderId.IsNone: true } => "the node knows no leader",
        _ => null,
    };

    /// <param name="status">The server's status.</param>
    /// <param name="limit">So many entries may be missing.</param>
    public static string? WhyBehind(RaftStatus status, long limit)
    {
        var behind = status.Followers
            .Select(follower => (follower.ServerId, Lag: status.LastLogIndex - follower.MatchIndex))
            .Where(follower => follower.Lag > limit)
            .Select(static follower => $"{follower.ServerId} is {follower.Lag} entries behind")
            .ToList();
        if (status.CommitIndex - status.LastApplied is var waiting && waiting > limit)
        {
            behind.Add($"{waiting} committed entries wait for the state machine");
        }

        return behind.Count == 0 ? null : string.Join("; ", behind);
    }

    /// <param name="status">The server's status.</param>
    /// <param name="age">How old the newest snapshot is; null if there is none.</param>
    /// <param name="threshold">A snapshot is due after so many entries.</param>
    /// <param name="limit">How old it may be then.</param>
    public static string? WhyWithoutSnapshot(RaftStatus status, TimeSpan? age, long threshold, TimeSpan limit) =>
        status.LastApplied - status.Snapshot.Index is var since && since > 2 * threshold && !(age <= limit)
            ? $"no snapshot has been taken for {since} entries; the log says why"
            : null;
}
