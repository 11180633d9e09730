namespace Raft.Actors.Servers.Health;

/// <summary>The state of one server in one group. Status, dashboard and health all use these names.</summary>
internal enum MemberState
{
    Leader,

    /// <summary>A voter that stores what the leader sends.</summary>
    Follower,

    Nonvoter,

    /// <summary>It keeps up, but its disk is down to the reserve, so it counts only for reads and deletions.</summary>
    Full,

    /// <summary>It responds, but is too far behind, or out of the leader's reach, to take part in a commit.</summary>
    Lagging,

    /// <summary>It has its data, but its group has no leader.</summary>
    Leaderless,

    /// <summary>It has lost the journal with which it voted, or has never had one.</summary>
    Empty,

    /// <summary>Its state machine has stopped or is blocked, or its state is being repaired.</summary>
    Faulted,

    Unreachable,
}

/// <summary>A server's state in a group, and its own status if it responded.</summary>
internal sealed record MemberHealth(Server Server, MemberState State, RaftStatus? Status)
{
    public bool CountsTowardQuorum => Server.Suffrage == Suffrage.Voter && State is MemberState.Leader or MemberState.Follower;
}

/// <summary>Judges a group from the statuses of its servers. Whatever is unknown counts as a failure.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Leader">The leader's status; null if no leader responded.</param>
/// <param name="Members">The servers of the leader's configuration, or else of the most up-to-date one.</param>
internal sealed record GroupHealth(string Name, RaftStatus? Leader, ImmutableArray<MemberHealth> Members)
{
    private static readonly TimeSpan MaxSilence = TimeSpan.FromSeconds(3);

    public int Voters => Members.Count(static member => member.Server.Suffrage == Suffrage.Voter);

    public bool IsPartition { get; init; }

    /// <summary>The remedy for a lost quorum, if it depends on the other groups.</summary>
    public string? Recovery { get; init; }

    /// <summary>Without a leader, the members from which a recovery loses the least.</summary>
    public ImmutableArray<ServerId> NewestSurvivors =>
    [
        .. Members.Where(static member => member.State == MemberState.Leaderless)
            .GroupBy(static member => (member.Status!.LastLogTerm, member.Status.LastLogIndex), static member => member.Server.Id)
            .OrderByDescending(static equal => equal.Key)
            .Take(1)
            .SelectMany(static equal => equal),
    ];

    /// <summary>How many more voters may fail; -1 if the group has no quorum, or a leader that does not serve.</summary>
    public int Tolerance => Leader?.NotServing is not null
        ? -1
        : Math.Max(-1, Members.Count(static member => member.CountsTowardQuorum) - ((Voters / 2) + 1));

    /// <summary>What is wrong and what to do about it; null if every member is healthy.</summary>
    public string? Problem
    {
        get
        {
            var failed = Members.Where(static member => member.State >= MemberState.Full).ToList();
            if (Name.EndsWith('*'))
            {
                return "the partitions are unknown. Wait for their map; if that was lost or recovered, run 'raftctl partition "
                    + "rebuild'";
            }

            if (Members.IsEmpty)
            {
                return "no member is known. Wait for its bootstrap, or for this server to be added; /health has the reason";
            }

            if (failed.Count == 0)
            {
                return Members.Where(static member => member.Status!.Integrity.Problem is not null)
                    .Select(static member => $"{member.Server.Id} reports: {member.Status!.Integrity.Problem}")
                    .FirstOrDefault();
            }

            var states = string.Join(", ", failed.Select(static member => $"{member.Server.Id} is {NameOf(member.State)}"));
            return $"{states}. {(Tolerance < 0 ? AdviceWithoutQuorum() : AdviceFor(failed.MaxBy(static one => one.State)!))}";
        }
    }

    public static string NameOf(MemberState state) => state.ToString().ToLowerInvariant();

    public static GroupHealth Of(string name, IReadOnlyList<RaftStatus> statuses)
    {
        var leader = statuses.Where(static status => status.Role == RaftRole.Leader).MaxBy(static status => status.Term);
        var configuration = (leader ?? Newest(statuses))?.Configuration ?? Configuration.Empty;
        var members = configuration.Servers.Select(server =>
        {
            var own = statuses.FirstOrDefault(status => status.ServerId == server.Id);
            return new MemberHealth(server, StateOf(server, own, leader), own);
        });
        return new GroupHealth(name, leader, [.. members]);
    }

    /// <summary>Returns whether stopping a server would cost the quorum, although waiting for another could avoid that.</summary>
    public bool Needs(ServerId server) =>
        Needs(server, failedFrom: MemberState.Full) || Needs(server, failedFrom: MemberState.Lagging);

    private bool Needs(ServerId server, MemberState failedFrom)
    {
        var working = Members.RemoveAll(member => member.State >= failedFrom || member.Server.Suffrage != Suffrage.Voter);
        return working.Length == Quorum.SizeOf(Voters)
            && Members.Any(member => member.State >= failedFrom)
            && working.Any(member => member.Server.Id == server);
    }

    private static RaftStatus? Newest(IEnumerable<RaftStatus> statuses) =>
        statuses.MaxBy(static status => (status.LastLogTerm, status.LastLogIndex));

    private static MemberState StateOf(Server server, RaftStatus? own, RaftStatus? leader)
    {
        if (own is null)
        {
            return MemberState.Unreachable;
        }

        if (own.Role == RaftRole.Recovering)
        {
            return MemberState.Lagging;
        }

        if (own.LastLogIndex == 0
            || (server is { Suffrage: Suffrage.Voter, Journal.IsNone: false } && own.Journal != server.Journal))
        {
            return MemberState.Empty;
        }

        if (own.NotServing is not null)
        {
            return MemberState.Faulted;
        }

        if (leader is null)
        {
            return MemberState.Leaderless;
        }

        if (leader.ServerId == server.Id)
        {
            return own.IsDiskFull ? MemberState.Full : MemberState.Leader;
        }

        var keepsUp = leader.Followers.Any(follower => follower.ServerId == server.Id
            && follower.State == ProgressState.Replicate
            && follower.LastContact < MaxSilence
            && leader.CommitIndex - follower.MatchIndex <= HealthLimits.Default.Lag);
        if (!keepsUp || server.AwaitsPromotion)
        {
            return MemberState.Lagging;
        }

        if (own.IsDiskFull)
        {
            return MemberState.Full;
        }

        return server.Suffrage == Suffrage.Voter ? MemberState.Follower : MemberState.Nonvoter;
    }

    private static string AdviceFor(MemberHealth member) => member.State switch
    {
        MemberState.Unreachable => $"Start {member.Server.Id}, or replace it",
        MemberState.Full => $"Delete data, or enlarge the disk of {member.Server.Id}",
        MemberState.Faulted => $"{member.Server.Id} is not serving: {member.Status!.NotServing}",
        _ => $"Wait until {member.Server.Id} has caught up; if it does not, check its disk and its network",
    };

    private string AdviceWithoutQuorum()
    {
        if (Leader is { NotServing: { } reason })
        {
            return $"The leader {Leader.ServerId} is not serving: {reason}";
        }

        if (Leader is not null)
        {
            return AdviceFor(Members.MaxBy(static member => member.State)!);
        }

        var remedy = Recovery ?? (NewestSurvivors is [var survivor, ..] ? $"recover from {survivor}" : "restore a backup");
        return $"Start the missing servers. Only if a majority is lost for good, {remedy} (docs/operations/troubleshooting.md, "
            + "Lost quorum)";
    }
}
