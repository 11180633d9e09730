using Raft.Messages;

namespace Raft.Commands.Offline;

/// <summary>A former member at whose address something listens.</summary>
/// <param name="Server">The member.</param>
/// <param name="Status">The status of the server there; null if it has not responded, or is still reading its journal.</param>
internal sealed record ListeningMember(Server Server, RaftStatus? Status);

/// <summary>Finds the reasons why a forced recovery is not needed, and would only lose writes.</summary>
internal static class RecoveryObjections
{
    public static readonly TimeSpan MaxRequestAge = TimeSpan.FromMinutes(15);

    // A server remembers a leader for a while after it has stopped.
    private static readonly TimeSpan RecentContact = TimeSpan.FromSeconds(3);
    private static readonly TimeSpan MaxClockSkew = TimeSpan.FromMinutes(1);

    /// <summary>Describes a leader among the former members, or a majority that can elect one; null if there is none.</summary>
    public static string? FindQuorum(RecoveryPlan plan, IReadOnlyList<ListeningMember> members)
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
    public static string? FindDoubt(RecoveryPlan plan, IReadOnlyList<ListeningMember> members)
    {
        var silent = members.Where(member => member.Status is null && plan.Before.Configuration.IsVoter(member.Server.Id))
            .Select(static member => member.Server).ToList();
        var possible = IntactVoters(plan, members).Union(silent.Select(static server => server.Id)).ToList();
        return silent.Count > 0 && IsQuorumWithSurvivor(plan, possible)
            ? $"it may still have a quorum: something listens at the address of "
                + $"{string.Join(" and ", silent.Select(static server => $"{server.Id} ({server.Address})"))}, but has not "
                + "reported its status. Stop those servers, or run this command with the server's network and TLS settings. If "
                + "they are not servers of this group, add --force"
            : null;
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

    private static IEnumerable<RaftStatus> StatusesInGroup(RecoveryPlan plan, IReadOnlyList<ListeningMember> members) => members
        .Select(static member => member.Status)
        .OfType<RaftStatus>()
        .Where(status => status.Identity == plan.Before.Configuration.Identity);

    private static List<ServerId> IntactVoters(RecoveryPlan plan, IReadOnlyList<ListeningMember> members) =>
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
