using Raft.Actors.Node.Services.Restore;

namespace Raft.Hosting.Health;

/// <summary>
/// Evaluates a server's status. Each method returns a description of the problem, or null if there is none.
/// </summary>
internal static class HealthRules
{
    public static string? FindReadinessProblem(RaftStatus status) => status switch
    {
        { Role: RaftRole.Recovering } => "the node is still replaying its journal",
        { NotServing: { } state } => $"the node is not serving requests: {state}",
        { LeaderId.IsNone: true } when !status.Configuration.Contains(status.ServerId) =>
            $"server {status.ServerId} is not in the group's configuration: it was removed, or has not been added yet",
        { LeaderId.IsNone: true } => "the node has no known leader",
        { LastApplied: 0 } or { LeaderAddress: null } => "the node is still receiving its state from the leader",
        _ when !status.Configuration.Contains(status.ServerId) => "the node is joining or leaving its group",
        _ when status.Configuration.Find(status.ServerId) is { Suffrage: Suffrage.Voter, Journal.IsNone: false } own
            && own.Journal != status.Journal => "the node has lost its journal, and is still catching up",
        { Configuration.IsWaiting: true } => ExplainWait(status),
        { IsReleaseRefused: true } => status.ReleaseConflict,
        { Lagging: { } reason } => $"the node is lagging: {reason}",
        _ => null,
    };

    /// <summary>Says why a new group does not serve yet, with what its archiver has found if that is known.</summary>
    public static string ExplainWait(RaftStatus status) => status switch
    {
        { Restore: not null } => PhaseRules.IsBeingFilled,
        { Archive: { NotArchived: null, HasPredecessor: not false, Problem: { } problem }, NewGroup.IsMissing: true } =>
            $"server {status.ServerId} has run the group before, so its data is missing: check "
            + $"{status.NewGroup.Directory ?? "its database"}. Meanwhile, {problem}",
        { Archive: { NotArchived: null, HasPredecessor: not false, Problem: { } problem } } =>
            status.NewGroup?.Directory is { } path ? $"{problem}. The directory of {status.ServerId} is {path}" : problem,
        { NewGroup: { NeedsInit: true } waiting } => waiting.Describe(status.ServerId),
        { Archive.NotArchived: null } => PhaseRules.Waits,
        _ => "the group is new, and waits because another server requires 'raftctl init' or archives its log, but "
            + $"{status.ServerId} does neither; give all servers the same raft.auto-init and raft.backup settings",
    };

    /// <summary>Returns whether a server has read its journal, and has never seen an election or a leader.</summary>
    public static bool IsBeforeFirstLeader(RaftStatus status) =>
        status is { Role: not RaftRole.Recovering, Term: <= TermLimits.BootstrapTerm, LastLogIndex: 0 };

    /// <summary>Returns why only a process restart can help the node with this status response, or null.</summary>
    public static string? FindLivenessProblem(object? response) => response switch
    {
        Unavailable { OnlyRestartHelps: true } dead => dead.Reason,
        RaftStatus { NeedsRestart: true } blocked => blocked.NotServing ?? blocked.Lagging,
        _ => null,
    };

    /// <summary>Reports that the server lags or is slow and, on a leader, the followers that are not healthy.</summary>
    public static string? FindReplicationProblem(RaftStatus status)
    {
        var problems = status.Followers.Select(static follower => (follower.ServerId, follower.Problem))
            .Prepend((status.ServerId, Problem: status.Lagging ?? status.Slow))
            .Where(static member => member.Problem is not null)
            .Select(static member => $"{member.ServerId}: {member.Problem}")
            .ToList();
        return problems.Count == 0 ? null : string.Join("; ", problems);
    }

    /// <summary>Reports timers and messages that are paused, parked, failing or stuck, and a nearly full outbox.</summary>
    /// <param name="effects">A replica's timers and outbox; null if it has none.</param>
    /// <param name="age">How long its oldest message has waited.</param>
    /// <param name="settings">The limits.</param>
    public static string? FindEffectProblem(EffectStatus? effects, TimeSpan? age, RaftSettings settings)
    {
        if (effects is null)
        {
            return null;
        }

        var paused = effects.Paused;
        string?[] problems =
        [
            effects.IsCopy
                ? "the data was restored from another group or recovered by force, and the original may send the same messages"
                : null,
            FindPause("timers are", "timer", "raft.timers", paused.HasFlag(EffectKinds.Timers), settings.Timers.Paused)
                ?? FindFailedTimers(effects),
            FindPause("the outbox is", "outbox", "raft.outbox", paused.HasFlag(EffectKinds.Outbox), settings.Outbox.Paused)
                ?? FindOutboxProblem(effects, age, settings.Outbox),
        ];
        return problems.Any(static problem => problem is not null) ? string.Join("; ", problems.OfType<string>()) : null;
    }

    /// <summary>Reports a timed command that the leader repeats in vain.</summary>
    public static string? FindTimerProblem(string? failure) =>
        failure is null ? null : $"a timed command fails to fire, and delays all later ones: {failure}";

    /// <summary>Reports an overdue snapshot. The upload of a restore delays snapshots on purpose.</summary>
    /// <param name="status">The server's status.</param>
    /// <param name="age">The age of the newest snapshot; null if there is none.</param>
    /// <param name="threshold">The number of entries after which a snapshot is due.</param>
    /// <param name="limit">The maximum age of the newest snapshot while another is overdue.</param>
    public static string? FindSnapshotProblem(RaftStatus status, TimeSpan? age, long threshold, TimeSpan limit) =>
        status.LastApplied - status.Snapshot.Index is var entriesSinceSnapshot
        && entriesSinceSnapshot > 2 * threshold && !(age <= limit) && status.Restore is null
            ? $"no snapshot has been taken for {entriesSinceSnapshot} entries; check the server's log for the cause"
            : null;

    private static string? FindPause(string subject, string command, string section, bool isInGroup, bool isInSettings)
    {
        if (isInGroup)
        {
            return $"{subject} paused until 'raftctl {command} resume'";
        }

        return isInSettings ? $"{subject} paused on this server ({section}.paused)" : null;
    }

    private static string? FindFailedTimers(EffectStatus effects) => effects.FailedTimer is { } timer
        ? $"{effects.FailingTimers} timers fail and are retried, and {effects.ParkedTimers} are parked, such as '{timer.Name}' "
            + $"({timer.LastError}). See 'raftctl timer list'"
        : null;

    private static string? FindOutboxProblem(EffectStatus effects, TimeSpan? age, OutboxSettings settings)
    {
        if (effects.OldestMessage is not { } oldest)
        {
            return null;
        }

        var usage = $"{effects.Messages} messages are undelivered, and use {100 * effects.FullestBytes / settings.MaxBytes}% of "
            + (effects.IsShortOfMemory ? "raft.outbox.max-bytes, but all of their share of the memory" : "raft.outbox.max-bytes");
        if (effects.ParkedMessage is { } parked)
        {
            return $"{effects.ParkedMessages} messages are parked, such as {parked.Name} ({parked.LastError}). Fix the cause, "
                + $"and run 'raftctl outbox retry --parked'. In all, {usage}";
        }

        if (!(age >= settings.StuckAfter || effects.IsShortOfMemory || effects.FullestBytes >= settings.MaxBytes / 4 * 3))
        {
            return null;
        }

        var cause = oldest.LastError is null ? "no attempt has failed yet" : $"the last attempt failed with {oldest.LastError}";
        return $"{usage}. The oldest has waited for {age?.TotalSeconds:0} s; {cause}. Fix its handler, or drop it with 'raftctl "
            + $"outbox drop {oldest.Name}'";
    }
}
