using Raft.Actors.Common.Logging;
using Raft.Actors.Node.Services.Restore;
using Raft.Actors.Protocol.Wire;

namespace Raft.Hosting.Health;

/// <summary>The state of one server in one group. Status, dashboard and health all use these names.</summary>
internal enum MemberState
{
    Leader,

    /// <summary>A voter that stores what the leader sends.</summary>
    Follower,

    Nonvoter,

    /// <summary>It keeps up, but its disk is down to the reserve, or it leads with a full log. It refuses writes.</summary>
    Full,

    /// <summary>It responds, but does not keep up in storing or applying entries, or is out of the leader's reach.</summary>
    Lagging,

    /// <summary>It has its data, but its group has no leader.</summary>
    Leaderless,

    /// <summary>It has lost the journal with which it voted, or is a nonvoter without a log.</summary>
    Empty,

    /// <summary>Its state machine has stopped or is blocked, or its state is being repaired.</summary>
    Faulted,

    /// <summary>It runs a release of the library that does not support the group's level, its data or its protocol.</summary>
    Incompatible,

    /// <summary>Its process responds, but its node does not run, as while it starts, or after its journal has failed.</summary>
    Unavailable,

    Unreachable,
}

/// <summary>A server's state in a group, and its own status if it responded.</summary>
internal sealed record MemberHealth(Server Server, MemberState State, RaftStatus? Status)
{
    /// <inheritdoc cref="GroupHealth.Label"/>
    public string Label => GroupHealth.Label(Server.Id);

    /// <summary>Why the member is <see cref="MemberState.Incompatible"/>, as the rest of a sentence about it.</summary>
    public string? Incompatibility { get; init; }

    /// <summary>Why the member is <see cref="MemberState.Unavailable"/>.</summary>
    public string? Outage { get; init; }

    /// <summary>For an unreachable member, a server that still hears from it, preferably the leader; otherwise null.</summary>
    public ServerId? HeardBy { get; init; }

    public bool CountsTowardQuorum => Server.Suffrage == Suffrage.Voter && State is MemberState.Leader or MemberState.Follower;

    /// <summary>Names the cause if the member has sent something else than its status.</summary>
    public MemberHealth Explain(object? response) => (Status, response) switch
    {
        (null, Messages.Unavailable down) => new(Server, MemberState.Unavailable, Status: null) { Outage = down.Reason },
        (null, MalformedMessage or InvalidRequest) =>
            this with { State = MemberState.Incompatible, Incompatibility = "runs a release of RaftAkka with another protocol" },
        _ => this,
    };
}

/// <summary>Judges a group from the statuses of its servers. Whatever is unknown counts as a failure.</summary>
/// <param name="Name">The group's name.</param>
/// <param name="Leader">The leader's status; null if no leader responded.</param>
/// <param name="Members">The servers of the leader's configuration, or else of the most up-to-date one.</param>
internal sealed record GroupHealth(string Name, RaftStatus? Leader, ImmutableArray<MemberHealth> Members)
{
    // Shorter than the survey's wait for a silent server, so that one which was down all along does not count as heard.
    private static readonly TimeSpan RecentContact = TimeSpan.FromSeconds(1);

    // On a thin link, a response may wait this long behind the data.
    private static readonly TimeSpan SlowContact = TimeSpan.FromSeconds(5);

    public int Voters => Members.Count(static member => member.Server.Suffrage == Suffrage.Voter);

    /// <summary>The server that asked; null if it has not responded itself.</summary>
    public ServerId? Observer { get; init; }

    /// <summary>Whether no server has responded, not even the one that asked.</summary>
    public bool IsSilent { get; init; }

    /// <summary>Says why no member is known, and what to do; null if members are known.</summary>
    public string? Unformed { get; init; }

    /// <summary>Whether the group may serve although its tolerance says otherwise, because a survey sees only so much.</summary>
    public bool IsOutageUnconfirmed => Tolerance < 0
        && (Leader is not ({ NotServing: not null } or { Configuration.IsWaiting: true })
            || Members.Any(static member => member.State == MemberState.Unreachable));

    /// <summary>The remedy for a lost quorum, if it depends on the other groups.</summary>
    public string? Recovery { get; init; }

    /// <summary>The evidence that discovery has found of another history of the group; null if there is none.</summary>
    public string? OtherHistory { get; init; }

    /// <summary>A member's address at which a server of another group of this name has responded; otherwise null.</summary>
    public string? ForeignAddress { get; init; }

    /// <summary>Describes a quarantine of Akka.Remote that keeps the surveying process from others; null if none does.</summary>
    public string? RemoteQuarantine { get; init; }

    /// <summary>Describes the servers that are listed in the settings, but were never added; null if there are none.</summary>
    public string? Nonmembers { get; init; }

    /// <summary>The status of the server that asked, if it is out of service and does not know that it is no member.</summary>
    public RaftStatus? Outsider { get; init; }

    /// <summary>The check in which no state had a majority, until an operator has decided it; otherwise null.</summary>
    public ConsistencyCheck? Dispute =>
        (Leader ?? Newest(Members.Select(static member => member.Status).OfType<RaftStatus>()))?.Integrity.LastCheck
            is { Outcome: CheckOutcome.NoMajority } dispute ? dispute : null;

    /// <summary>Whether a leader and enough voters store entries, if only deletions.</summary>
    public bool HasQuorum => HasQuorumWith(HiddenVoters);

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
    public int Tolerance
    {
        get
        {
            var spare = Members.Count(static member => member.CountsTowardQuorum) - Quorum.SizeOf(Math.Max(1, Voters));
            if (Leader is { NotServing: not null } or { Configuration.IsWaiting: true } || spare + HiddenVoters < 0)
            {
                return -1;
            }

            // The leader may be the first to fail.
            var votes = CountVotesOfBestSuccessor([.. HealthyFollowers], static status => status.UnreachablePeers);
            return Math.Clamp(votes + 1 - Quorum.SizeOf(Voters), 0, Math.Max(0, spare));
        }
    }

    /// <summary>Whether a follower has yet to learn if it reaches another, or a member that is silent here.</summary>
    public bool HasUnconfirmedLinks => HealthyFollowers.Any(from => Members.Any(to =>
        to.State is MemberState.Follower or MemberState.Unreachable && from.Status!.UnconfirmedPeers.Contains(to.Server.Id)));

    /// <summary>The voters that only a cut link hides. They serve, but too little is known to count them as spare.</summary>
    private int HiddenVoters =>
        Members.Count(member => member is { Server.Suffrage: Suffrage.Voter, HeardBy: { } by } && by == Leader?.ServerId);

    private string? DisputeWarning => Dispute is { } dispute
        ? $"Do not empty or replace a server, because it may have the only right state: {dispute.Summary}"
        : null;

    private IEnumerable<MemberHealth> HealthyFollowers => Members.Where(static member => member.State == MemberState.Follower);

    /// <summary>Whether the followers could replace the leader if only their links were known to work.</summary>
    private bool LacksLinksForElection
    {
        get
        {
            var voters = Members.Where(member => member.Server.Id != Leader!.ServerId
                && member is { Server.Suffrage: Suffrage.Voter, State: < MemberState.Lagging }).ToList();
            var votes = CountVotesOfBestSuccessor(
                voters, static status => status.UnreachablePeers.Concat(status.UnconfirmedPeers));
            return votes < Quorum.SizeOf(Voters) && votes < voters.Count;
        }
    }

    /// <summary>Describes a broken link between two healthy followers; null if there is none.</summary>
    private string? BrokenLink => HealthyFollowers
        .SelectMany(_ => HealthyFollowers, static (from, to) => (From: from.Status!, To: to.Server.Id))
        .Where(static link => link.From.UnreachablePeers.Contains(link.To))
        .Select(static link => $"{Label(link.From.ServerId)} cannot reach {Label(link.To)}, as an election would need. "
            + "Check the network")
        .FirstOrDefault();

    /// <summary>A sentence for each member that is receiving the leader's state.</summary>
    private IEnumerable<string> Transfers => (Leader?.Followers ?? []).Where(static follower => follower.Transfer is not null)
        .Select(static follower => $". {Label(follower.ServerId)} has received {ProgressText.Describe(follower.Transfer!)}");

    /// <summary>Describes a member whose release cannot use some data, preferably one at which a deploy must stop.</summary>
    private string? ReleaseConflict => Members.Where(static member => member.Status?.ReleaseConflict is not null)
        .OrderBy(static member => !member.Status!.IsReleaseRefused)
        .Select(static member =>
            $"{member.Label} {(member.Status!.IsReleaseRefused ? "is not ready" : "reports")}: {member.Status.ReleaseConflict}")
        .FirstOrDefault();

    /// <summary>Describes the members that are slow; null if there are none.</summary>
    private string? SlowMembers => Members.RemoveAll(static member => member.Status?.Slow is null) is [_, ..] slow
        ? string.Join("; ", slow.Select(static member => $"{member.Label} is slow: {member.Status!.Slow}"))
        : null;

    /// <summary>Describes a member whose log will soon be full; null if there is none.</summary>
    private string? FailingSnapshots => Members.Where(static member => member.Status?.SnapshotProblem is not null)
        .Select(static member => $"{member.Label} reports: {member.Status!.SnapshotProblem}")
        .FirstOrDefault();

    private string? Shedding => Leader is { Shedding: { } reason }
        ? $"{Label(Leader.ServerId)} is shedding load: {reason} (docs/operations/troubleshooting.md, Overload)"
        : null;

    private string? RestorePause => Leader is { IsPausedForRestore: true } ? PhaseRules.IsPaused : null;

    /// <summary>The problem and its remedy; null if every member is healthy.</summary>
    public string? Problem
    {
        get
        {
            var failed = Members.Where(static member => member.State >= MemberState.Full).ToList();
            if (Members.IsEmpty)
            {
                return Unformed ?? "no member is known. Wait for its bootstrap, or for this server to be added";
            }

            if (OtherHistory is not null)
            {
                return OtherHistory;
            }

            if (ForeignAddress is not null)
            {
                return $"a server of another cluster responds at {ForeignAddress}, so the member with that address is missing. "
                    + (DisputeWarning is { } warning
                        ? $"Give the member another address. {warning}"
                        : "Give the member another address, or remove it. If that cluster has replaced this one, stop this "
                            + "server, and start it with an empty directory");
            }

            if (Leader is { Configuration.IsWaiting: true })
            {
                return HealthRules.ExplainWait(Leader);
            }

            if (failed.Count == 0 && Outsider is not null)
            {
                return $"{Label(Outsider.ServerId)} is no longer a member, and is not serving: {Outsider.NotServing}";
            }

            if (failed.Count == 0)
            {
                return Members.Where(static member => member.Status!.Integrity.Problem is not null)
                    .Select(static member => $"{member.Label} reports: {member.Status!.Integrity.Problem}")
                    .FirstOrDefault() ?? ReleaseConflict ?? Nonmembers ?? BrokenLink ?? FailingSnapshots ?? SlowMembers
                    ?? Leader?.ClockProblem ?? Shedding ?? RestorePause;
            }

            var states = string.Join(", ", failed.Select(static member => $"{member.Label} is {NameOf(member.State)}"));
            var also = (SlowMembers ?? Leader?.ClockProblem) is { } problem ? $". Also, {problem}" : null;
            return $"{states}. {Advise(failed.MaxBy(static member => member.State)!)}{string.Concat(Transfers)}{also}";
        }
    }

    public static string NameOf(MemberState state) => state.ToString().ToLowerInvariant();

    /// <summary>Names a server in a sentence, in which a bare number would read as a count.</summary>
    public static string Label(ServerId server) => char.IsAsciiDigit(server.Value[0]) ? $"server {server}" : server.Value;

    public static GroupHealth Of(string name, IReadOnlyList<RaftStatus> statuses)
    {
        var leader = statuses.Where(static status => status.Role == RaftRole.Leader).MaxBy(static status => status.Term);
        var configuration = (leader ?? Newest(statuses))?.Configuration ?? Configuration.Empty;
        var level = (leader ?? Newest(statuses))?.Upgrade.Level ?? GroupLevel.First;
        var members = configuration.Servers.Select(server =>
        {
            var own = statuses.FirstOrDefault(status => status.ServerId == server.Id);
            return own?.Upgrade.SupportedLevel < level
                ? new MemberHealth(server, MemberState.Incompatible, own)
                {
                    Incompatibility = GroupLevel.DescribeLack(own.Software, own.Upgrade.SupportedLevel, level),
                }
                : new MemberHealth(server, StateOf(server, own, leader), own);
        });
        return new GroupHealth(name, leader, [.. members]) { IsSilent = statuses.Count == 0 };
    }

    /// <summary>Explains the members that have responded without a status.</summary>
    /// <param name="responses">The last response from each address.</param>
    public GroupHealth WithResponses(IReadOnlyDictionary<string, object> responses) => this with
    {
        Members = [.. Members.Select(member => member.Explain(responses.GetValueOrDefault(member.Server.Address)))],
    };

    /// <summary>Notes which of the silent members the others still hear from. The statuses must be newer than the wait.</summary>
    public GroupHealth WithWitnesses() => this with
    {
        Members = [.. Members.Select(member => member.Status is null ? member with { HeardBy = FindWitness(member) } : member)],
    };

    /// <summary>Returns whether stopping a server could cost the quorum, although waiting could avoid that.</summary>
    public bool Needs(ServerId server) => HasQuorumWith(hiddenVoters: 0)
        ? Needs(server, failedFrom: MemberState.Full) || Needs(server, failedFrom: MemberState.Lagging)
            || (server == Leader!.ServerId && LacksLinksForElection)
        : MayNeedAfterStall(server);

    /// <summary>Returns whether less than a majority could read the state if a server got the release that cannot.</summary>
    public bool NeedsReleaseOf(ServerId server)
    {
        var readers = Members.RemoveAll(static member => !member.CountsTowardQuorum || member.Status!.IsReleaseRefused);
        return Members.Any(static member => member.Status?.IsReleaseRefused == true)
            && readers.Length <= Quorum.SizeOf(Voters)
            && readers.Any(member => member.Server.Id == server);
    }

    // During an election, or while another voter stalls for a moment, it is unknown which voters the next quorum has.
    private bool MayNeedAfterStall(ServerId server)
    {
        if (Members.FirstOrDefault(member => member.Server.Id == server) is not { Server.Suffrage: Suffrage.Voter } own)
        {
            return IsSilent;
        }

        // A command that has stopped all state machines is fixed by restarting them, and a lost majority does not return.
        var hasStopped = own.State == MemberState.Faulted && Leader?.NotServing is not null;
        var mayReturn = CountVoters(static state => state != MemberState.Empty) >= Quorum.SizeOf(Voters);
        return mayReturn && !hasStopped && own.State != MemberState.Empty;
    }

    private bool HasQuorumWith(int hiddenVoters) =>
        CountVoters(static state => state < MemberState.Lagging) + hiddenVoters >= Quorum.SizeOf(Voters) && Voters > 0;

    private int CountVoters(Func<MemberState, bool> isCounted) =>
        Members.Count(member => member.Server.Suffrage == Suffrage.Voter && isCounted(member.State));

    private bool Needs(ServerId server, MemberState failedFrom)
    {
        var working = Members.RemoveAll(member => member.State >= failedFrom || member.Server.Suffrage != Suffrage.Voter);
        var mayVote = Members.Where(static member => member.Server is { Suffrage: Suffrage.Voter } or { AwaitsPromotion: true });
        return working.Length == Quorum.SizeOf(Voters)
            && mayVote.Any(member => member.State >= failedFrom)
            && working.Any(member => member.Server.Id == server);
    }

    /// <summary>Returns the most votes that one of these voters could collect. A link counts if neither end doubts it.</summary>
    private static int CountVotesOfBestSuccessor(List<MemberHealth> voters, Func<RaftStatus, IEnumerable<ServerId>> doubtsOf)
    {
        return voters.Select(candidate => voters.Count(voter => Reaches(candidate, voter) && Reaches(voter, candidate)))
            .DefaultIfEmpty()
            .Max();

        bool Reaches(MemberHealth from, MemberHealth to) => !doubtsOf(from.Status!).Contains(to.Server.Id);
    }

    private ServerId? FindWitness(MemberHealth silent)
    {
        var (id, isVoter) = (silent.Server.Id, silent.Server.Suffrage == Suffrage.Voter);
        if (ViewOfLeader(id) is { Problem: null, LastContact: { } contact } && contact < RecentContact)
        {
            return Leader!.ServerId;
        }

        return HealthyFollowers.FirstOrDefault(follower => isVoter && follower.Status!.Configuration.IsVoter(id)
            && !follower.Status.UnreachablePeers.Concat(follower.Status.UnconfirmedPeers).Contains(id))?.Server.Id;
    }

    private FollowerStatus? ViewOfLeader(ServerId member) =>
        Leader?.Followers.FirstOrDefault(follower => follower.ServerId == member);

    /// <summary>Names the cut link that explains a member's state; null if there is none.</summary>
    private string? DescribeCutLink(MemberHealth member)
    {
        var isOnlySlow = ViewOfLeader(member.Server.Id) is { LastContact: { } last } slow && last < SlowContact
            && (member.Status is { } status ? status.LastLeaderContact < RecentContact : slow.Transfer is not null);
        if (isOnlySlow)
        {
            return null;
        }

        if (member is { State: MemberState.Unreachable, HeardBy: { } witness })
        {
            var observer = Observer is { } id ? Label(id) : "This server";
            return $"{observer} cannot reach {member.Label}, but {Label(witness)} can. Check the link between {observer} and "
                + member.Label;
        }

        // A server that has just started has had no time to hear from the leader.
        var isOutOfContact = member is { State: MemberState.Lagging, Status: { Role: not RaftRole.Recovering } own }
            && ViewOfLeader(member.Server.Id) is { } view
            && (view.LastContact is { } contact ? contact > RecentContact : own.LastLeaderContact > RecentContact);
        return isOutOfContact
            ? $"{member.Label} and the leader {Label(Leader!.ServerId)} both run, but have no contact. Check the link between "
                + $"{member.Label} and {Label(Leader.ServerId)}"
            : null;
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

        // A voter with the recorded journal has lost nothing, even if it still waits for the group's first entry.
        if (server is { Suffrage: Suffrage.Voter, Journal.IsNone: false } ? own.Journal != server.Journal : own.LastLogIndex == 0)
        {
            return MemberState.Empty;
        }

        if (own.NotServing is not null)
        {
            // Until a leader reaches it, a voter without the first entry cannot know that its bootstrap has succeeded. It says
            // why it does not bootstrap the group, and may advise a recovery.
            var awaitsBootstrap = own is { LastLogIndex: 0, Term: <= TermLimits.BootstrapTerm };
            return awaitsBootstrap ? MemberState.Lagging : MemberState.Faulted;
        }

        if (leader is null)
        {
            return MemberState.Leaderless;
        }

        if (own.IsLogFull)
        {
            return leader.ServerId == server.Id ? MemberState.Full : MemberState.Lagging;
        }

        if (own.Lagging is not null)
        {
            return MemberState.Lagging;
        }

        if (leader.ServerId == server.Id)
        {
            return own.IsDiskFull ? MemberState.Full : MemberState.Leader;
        }

        var keepsUp = leader.Followers.Any(follower => follower.ServerId == server.Id && follower.Problem is null);

        // The leader's view may be seconds old. A server that has lost the leader meanwhile reports nothing about its links.
        var follows = own.LeaderId == leader.ServerId && own.Term == leader.Term;
        if (!keepsUp || !follows || server.AwaitsPromotion)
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
        MemberState.Unreachable => $"Start {member.Label}, or replace it",
        MemberState.Unavailable => $"The process of {member.Label} runs, but not its node: {member.Outage!.TrimEnd('.')}",
        MemberState.Incompatible =>
            $"{member.Label} {member.Incompatibility}. Run the newest release on it, and keep its data",
        MemberState.Full or MemberState.Lagging when member.Status!.IsLogFull =>
            $"{member.Label} stores no commands: {member.Status.SnapshotProblem} (docs/operations/troubleshooting.md, Full log)",
        MemberState.Full => $"Delete data, or enlarge the disk of {member.Label}",
        MemberState.Faulted => $"{member.Label} is not serving: {member.Status!.NotServing}",
        MemberState.Lagging when member.Status!.IsDiskFull => $"Free space on the disk of {member.Label}, or enlarge it",
        MemberState.Lagging when member.Status!.SnapshotProblem is { } problem => $"{member.Label} reports: {problem}",
        MemberState.Lagging when member.Status!.Lagging is { } reason =>
            $"Wait until {member.Label} has caught up: {reason}",
        _ when member.Status?.Slow is not null => $"Check the disk of {member.Label}",
        _ => $"Wait until {member.Label} has caught up; if it does not, check its disk and its network",
    };

    private string Advise(MemberHealth worst)
    {
        if (DisputeWarning is not { } warning)
        {
            return Tolerance < 0 ? AdviceWithoutQuorum(worst) : DescribeCutLink(worst) ?? AdviceFor(worst);
        }

        // A replica that lags is not caught up during a dispute, because that would overwrite what may be the right state.
        if (Leader is null)
        {
            return $"{AdviceWithoutQuorum(worst)}. {warning}";
        }

        return worst.State == MemberState.Unreachable ? $"Start {worst.Label}. {warning}" : warning;
    }

    private string AdviceWithoutQuorum(MemberHealth worst)
    {
        // A voter that lags for lack of space would complete the quorum too.
        if (Members.FirstOrDefault(static member => member is { State: MemberState.Lagging, Status.IsDiskFull: true }) is { } full
            && worst.State == MemberState.Unreachable)
        {
            return $"Start {worst.Label}, or free space on the disk of {full.Label}";
        }

        if (Leader is { NotServing: { } reason })
        {
            return $"The leader {Leader.ServerId} is not serving: {reason}";
        }

        if (Leader is not null)
        {
            // A leader with a full log refuses all commands, whatever else is wrong.
            return AdviceFor(Leader.IsLogFull ? Members.FirstOrDefault(member => member.Status == Leader) ?? worst : worst);
        }

        if (Members.FirstOrDefault(static member => member.State == MemberState.Incompatible) is { } incompatible)
        {
            return AdviceFor(incompatible);
        }

        // A node that does not run may have lost its data.
        var stopped = Members.RemoveAll(
            static member => member is not { State: MemberState.Unavailable, Server.Suffrage: Suffrage.Voter });
        if (CountVoters(static state => state is not (MemberState.Empty or MemberState.Unreachable)) - stopped.Length
            >= Quorum.SizeOf(Voters))
        {
            var suspect = SlowMembers is null ? "the network between them" : "their disks";
            return Members.FirstOrDefault(static member => member.State == MemberState.Faulted) is { } faulted
                ? AdviceFor(faulted)
                : $"A majority has its data. Wait for the election; if it does not end, check {suspect}";
        }

        var remedy = Recovery ?? (NewestSurvivors is [var survivor, ..] ? $"recover from {Label(survivor)}" : "restore a backup");
        return string.Concat(stopped.Select(static member => $"{AdviceFor(member)}. "))
            + $"Start the missing servers. Only if a majority is lost for good, {remedy} "
            + "(docs/operations/lost-servers.md, Lost quorum)";
    }
}
