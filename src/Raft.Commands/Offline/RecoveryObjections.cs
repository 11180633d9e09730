using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>A former member, and what was found at its address.</summary>
/// <param name="Server">The member.</param>
/// <param name="Status">The status of the server there; null if it has not responded, or is still reading its journal.</param>
internal sealed record FormerMember(Server Server, RaftStatus? Status)
{
    /// <summary>Whether its machine has refused the connection. Nothing else shows that a server is not running.</summary>
    public bool IsDown { get; init; }

    /// <summary>Why no connection to it has been made, although none was refused; otherwise null.</summary>
    public string? Unreachable { get; init; }

    public bool IsListening => !IsDown && Unreachable is null;

    /// <summary>Describes what is known of a member that has not reported its status.</summary>
    public string Finding => IsDown ? "nothing listens there" : Unreachable ?? "something listens there, but reports no status";
}

/// <summary>Finds the reasons why a forced recovery is not needed, and would only lose writes.</summary>
internal static class RecoveryObjections
{
    public static readonly TimeSpan MaxRequestAge = TimeSpan.FromMinutes(15);

    // A server remembers a leader for a while after it has stopped.
    private static readonly TimeSpan RecentContact = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    /// <summary>Describes a leader among the former members, or a majority that can elect one; null if there is none.</summary>
    public static string? FindQuorum(RecoveryPlan plan, IReadOnlyList<FormerMember> members)
    {
        foreach (var status in StatusesInGroup(plan, members))
        {
            var followsLeader = !status.LeaderId.IsNone && status.LeaderId != plan.Server
                && status.LastLeaderContact < RecentContact;
            if (status.Role == RaftRole.Leader || followsLeader)
            {
                return $"its former members have a leader, {status.LeaderId}, so a recovery would split it and lose writes. "
                    + $"Start {plan.Server} as it is. If that leader's history is the wrong one, first stop all servers";
            }
        }

        var intact = IntactVoters(plan, members);
        return IsQuorumWithSurvivor(plan, intact)
            ? $"it has a quorum with {string.Join(", ", intact)}, so it needs no recovery. Start {plan.Server} as it is. If "
                + "they cannot elect a leader, first stop all servers"
            : null;
    }

    /// <summary>Describes silent members that may be part of a quorum; null if they are too few.</summary>
    public static string? FindDoubt(RecoveryPlan plan, IReadOnlyList<FormerMember> members)
    {
        var silent = members
            .Where(member => member is { Status: null, IsDown: false } && plan.Before.Configuration.IsVoter(member.Server.Id))
            .ToList();
        var possible = IntactVoters(plan, members).Union(silent.Select(static member => member.Server.Id)).ToList();
        return silent.Count > 0 && IsQuorumWithSurvivor(plan, possible)
            ? $"it may still have a quorum with {string.Join(" and ", silent.Select(Describe))}. Stop those servers, or run this "
                + "command with the server's network and TLS settings. If you know that they are gone for good, add --force"
            : null;
    }

    /// <summary>Describes each former voter that the recovery takes for lost, with the evidence.</summary>
    public static IEnumerable<string> DescribeLost(RecoveryPlan plan, IReadOnlyList<FormerMember> members)
    {
        var intact = IntactVoters(plan, members);
        return members.Where(member => plan.Before.Configuration.IsVoter(member.Server.Id) && !intact.Contains(member.Server.Id)
            && !plan.Next.Contains(member.Server.Id)).Select(Describe);
    }

    /// <summary>Describes why a request that was left for a server's next start no longer holds; null if it does.</summary>
    public static string? FindOutdatedRequest(JournalReport journal, DateTimeOffset requestedAt, DateTimeOffset now)
    {
        if ((now - requestedAt).Duration() > MaxRequestAge)
        {
            return $"the request of {requestedAt:u} is not from the last {MaxRequestAge.TotalMinutes} minutes";
        }

        // The timestamps of a log never go back, so they may be in the future for good.
        var (after, upTo) = (requestedAt.ToUnixTimeMilliseconds(), (now + MaxClockSkew).ToUnixTimeMilliseconds());
        return journal.Entries.Any(entry => entry.Timestamp > after && entry.Timestamp <= upTo)
            ? $"it has had a leader since the request of {requestedAt:u}"
            : null;
    }

    private static string Describe(FormerMember member) => $"{member.Server.Id} ({member.Server.Address}: "
        + $"{(member.Status is null ? member.Finding : "the server there lacks this group's data")})";

    private static IEnumerable<RaftStatus> StatusesInGroup(RecoveryPlan plan, IReadOnlyList<FormerMember> members) => members
        .Select(static member => member.Status)
        .OfType<RaftStatus>()
        .Where(status => status.Identity == plan.Before.Configuration.Identity);

    private static List<ServerId> IntactVoters(RecoveryPlan plan, IReadOnlyList<FormerMember> members) =>
    [
        .. StatusesInGroup(plan, members)
            .Where(status => status.ServerId != plan.Server && status.LastLogIndex > 0
                && plan.Before.Configuration.Find(status.ServerId) is { Suffrage: Suffrage.Voter } voter
                && (voter.Journal.IsNone || voter.Journal == status.Journal))
            .Select(static status => status.ServerId)
            .Distinct(),
    ];

    // A group's only voter is recovered to change its address.
    private static bool IsQuorumWithSurvivor(RecoveryPlan plan, List<ServerId> others)
    {
        var before = plan.Before.Configuration;
        return others.Count > 0 && 2 * (others.Count + (before.IsVoter(plan.Server) ? 1 : 0)) > before.Voters.Length;
    }
}
