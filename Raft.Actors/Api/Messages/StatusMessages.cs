using MessagePack;

namespace Raft.Messages;

/// <summary>Requests a node's status. Any node responds immediately with <see cref="RaftStatus"/>.</summary>
public sealed record GetStatus : GroupBoundRequest;

/// <summary>A server's role (dissertation, figure 3.3, with the pre-vote of 9.6).</summary>
public enum RaftRole : byte
{
    /// <summary>The server is replaying its journal, and does not participate in the group yet.</summary>
    Recovering = 0,

    /// <summary>The server follows a leader, or is waiting for one.</summary>
    Follower = 1,

    /// <summary>The server is running a pre-vote to learn whether it could win an election.</summary>
    PreCandidate = 2,

    /// <summary>The server is requesting votes in an election.</summary>
    Candidate = 3,

    /// <summary>The server is the leader.</summary>
    Leader = 4,
}

/// <summary>The response to <see cref="GetStatus"/>: a node's state, for monitoring and tests.</summary>
/// <remarks>A test creates one with an initializer, such as <c>new RaftStatus { Role = RaftRole.Leader }</c>.</remarks>
public sealed record RaftStatus : IRaftReply
{
    /// <summary>Creates the status of a server that knows nothing yet.</summary>
    public RaftStatus()
    {
    }

    // The parameters are the first fields of the wire format, which finds their properties by name.
    internal RaftStatus(
        string group,
        ServerId serverId,
        RaftRole role,
        [Signed] long term,
        ServerId votedFor,
        ServerId leaderId,
        string? leaderAddress,
        [Signed] long commitIndex,
        [Signed] long lastApplied,
        [Signed] long firstLogIndex,
        [Signed] long lastLogIndex,
        [Signed] long lastLogTerm,
        [Signed] long durableIndex,
        Configuration configuration,
        [Signed] int inFlight,
        TimeSpan? lastLeaderContact,
        ImmutableArray<FollowerStatus> followers)
    {
        Group = group;
        ServerId = serverId;
        Role = role;
        Term = term;
        VotedFor = votedFor;
        LeaderId = leaderId;
        LeaderAddress = leaderAddress;
        CommitIndex = commitIndex;
        LastApplied = lastApplied;
        FirstLogIndex = firstLogIndex;
        LastLogIndex = lastLogIndex;
        LastLogTerm = lastLogTerm;
        DurableIndex = durableIndex;
        Configuration = configuration;
        InFlight = inFlight;
        LastLeaderContact = lastLeaderContact;
        Followers = followers;
    }

    /// <summary>The group's name.</summary>
    public string Group { get; init; } = string.Empty;

    /// <summary>The server's id.</summary>
    public ServerId ServerId { get; init; }

    /// <summary>The server's role.</summary>
    public RaftRole Role { get; init; }

    /// <summary>The current term.</summary>
    public long Term { get; init; }

    /// <summary>
    /// The candidate that received this server's vote in the current term; none if it has not voted.
    /// </summary>
    public ServerId VotedFor { get; init; }

    /// <summary>The leader's id; none if no leader is known.</summary>
    public ServerId LeaderId { get; init; }

    /// <summary>
    /// The address that the leader's messages come from, which may be newer than the one in the configuration; null if unknown.
    /// </summary>
    public string? LeaderAddress { get; init; }

    /// <summary>The index of the last entry known to be committed.</summary>
    public long CommitIndex { get; init; }

    /// <summary>The index of the last entry that the state machine has applied.</summary>
    public long LastApplied { get; init; }

    /// <summary>The index of the first entry in the log.</summary>
    public long FirstLogIndex { get; init; }

    /// <summary>The index of the last entry in the log.</summary>
    public long LastLogIndex { get; init; }

    /// <summary>The term of the last entry in the log.</summary>
    public long LastLogTerm { get; init; }

    /// <summary>The index of the last entry that is durable in the journal.</summary>
    public long DurableIndex { get; init; }

    /// <summary>The current configuration.</summary>
    public Configuration Configuration { get; init; } = Configuration.Empty;

    /// <summary>On a leader, the number of commands accepted but not yet applied.</summary>
    public int InFlight { get; init; }

    /// <summary>On a follower, the time since the last leader contact; null if there was none.</summary>
    public TimeSpan? LastLeaderContact { get; init; }

    /// <summary>On a leader, the replication status of each follower; otherwise empty.</summary>
    public ImmutableArray<FollowerStatus> Followers { get; init; } = [];

    /// <summary>The leader's entry in the configuration, with its metadata; null if no leader is known.</summary>
    [IgnoreMember] public Server? Leader => Configuration.Find(LeaderId);

    /// <summary>The latest complete snapshot.</summary>
    [Key(17)] public SnapshotStatus Snapshot { get; init; } = SnapshotStatus.None;

    /// <summary>The manual snapshot restore in progress; null if there is none.</summary>
    [Key(18)] public RestoreStatus? Restore { get; init; }

    /// <summary>The group's identity; none until the server has learned it.</summary>
    [Key(19)] public GroupIdentity Identity { get; init; }

    /// <summary>The identity of the server's journal.</summary>
    [Key(20)] public JournalIdentity Journal { get; init; }

    /// <summary>The reason why the node is not serving clients; null if it is serving.</summary>
    [Key(21)] public string? NotServing { get; init; }

    /// <summary>
    /// The reason why the server does not keep up; null if it does. It may be replaying its log, be blocked by a query or by its
    /// disk, or be more than <c>raft.health.max-lag</c> behind another replica. Such a server is not ready, and does not lead
    /// while a healthy voter can.
    /// </summary>
    [Key(22)] public string? Lagging { get; init; }

    /// <summary>
    /// The reason why the server is slow; null if it is not. Its journal writes take more than a quarter of
    /// <c>raft.journal.stall-timeout</c>, or it leads although another voter is much faster. This does not affect readiness.
    /// </summary>
    [Key(23)] public string? Slow { get; init; }

    /// <summary>
    /// On a leader, describes a server whose wall clock is more than <c>raft.health.max-clock-skew</c> from the others'. Null if
    /// there is none, and on all other servers.
    /// </summary>
    [Key(24)] public string? ClockProblem { get; init; }

    /// <summary>Describes stored rows, timers or messages that this server's release cannot use; otherwise null.</summary>
    [Key(25)] public string? ReleaseConflict { get; init; }

    /// <summary>
    /// Whether <see cref="ReleaseConflict"/> keeps the server from becoming ready, which stops a rolling deploy. Otherwise it
    /// only degrades the server's health (docs/guide/releases.md).
    /// </summary>
    [Key(26)] public bool IsReleaseRefused { get; init; }

    /// <summary>The data check, index builds and migrations of a typed state machine that are not finished.</summary>
    [Key(27)] public ImmutableArray<DataProgress> DataProgress { get; init; } = [];

    /// <summary>
    /// Whether the state machine has been blocked on this server alone for <c>raft.health.max-blocked</c>, which fails the
    /// liveness check.
    /// </summary>
    [Key(28)] public bool NeedsRestart { get; init; }

    /// <summary>The server's <c>raft.leader-priority</c>.</summary>
    [Key(29)] public int LeaderPriority { get; init; }

    /// <summary>On a follower, the other followers with a vote that it cannot reach. An election would need them.</summary>
    [Key(30)] public ImmutableArray<ServerId> UnreachablePeers { get; init; } = [];

    /// <summary>The time for which the state machine has been running its current query; null while it runs none.</summary>
    [Key(31)] internal TimeSpan? QueryDuration { get; init; }

    /// <summary>Whether the state machine is working through a queue of queries, each of which will get a response.</summary>
    [Key(32)] internal bool HasQueryBacklog { get; init; }

    /// <summary>How long the oldest query of the requester's process has been in that queue; null if it has none there.</summary>
    [Key(33)] internal TimeSpan? OwnQueryWait { get; init; }

    /// <summary>On a follower, the voters of which it will know within a heartbeat timeout whether it can reach them.</summary>
    [Key(34)] internal ImmutableArray<ServerId> UnconfirmedPeers { get; init; } = [];

    /// <summary>The library version that the node runs; null if it does not report one.</summary>
    [Key(35)] public string? Software { get; init; }

    /// <summary>
    /// The entry at which the state machine keeps throwing, which leaves the node running without a state; null if there is
    /// none.
    /// </summary>
    [Key(36)] public StateMachineFailure? Failure { get; init; }

    /// <summary>On a leader, the latency of recent commands; null if there were none.</summary>
    [Key(37)] internal CommandTimes? CommandTimes { get; init; }

    /// <summary>
    /// Whether the server's disk is down to <c>raft.admission.disk-reserve</c>. Writes that need this server for their quorum
    /// then fail with <see cref="DiskFull"/>.
    /// </summary>
    [Key(38)] public bool IsDiskFull { get; init; }

    /// <summary>The server's state machine, build and runtime; null if it does not report them.</summary>
    [Key(39)] public ServerBuild? Build { get; init; }

    /// <summary>The result of the last replica consistency check, and any known damage or divergence of the state.</summary>
    [Key(40)] public IntegrityStatus Integrity { get; init; } = IntegrityStatus.Unchecked;

    /// <summary>
    /// Whether the log has been at <c>raft.snapshots.max-log-bytes</c> for <c>raft.health.max-lag</c>, so that the server stores
    /// no more commands. <see cref="SnapshotProblem"/> has the cause.
    /// </summary>
    [Key(41)] public bool IsLogFull { get; init; }

    /// <summary>
    /// Describes a log that stays full or is half full while snapshots fail, or a state machine that cannot load its own
    /// snapshot; otherwise null.
    /// </summary>
    [Key(42)] public string? SnapshotProblem { get; init; }

    /// <summary>How far the log archive is behind; null if the server's process archives no logs.</summary>
    [Key(43)] public ArchiveStatus? Archive { get; init; }

    /// <summary>
    /// On a leader, why it has been refusing commands that it could not serve in time; null if it has refused none for 5 seconds.
    /// </summary>
    [Key(44)] public string? Shedding { get; init; }

    /// <summary>The group's level of the library, whether it can be rolled back, and what waits for a higher level.</summary>
    [Key(45)] public UpgradeStatus Upgrade { get; init; } = new(GroupLevel.First, GroupLevel.First, CanRollBack: false);

    /// <summary>What an operator should know before a new group serves; null unless it waits.</summary>
    [Key(46)] internal NewGroupStatus? NewGroup { get; init; }

    /// <summary>Whether the server's process encrypts backups, so that a client must not write one without a key.</summary>
    [Key(47)] internal bool HasBackupKey { get; init; }

    /// <summary>Whether this server leads, and refuses writes for the last steps of a restore.</summary>
    [Key(48)] internal bool IsPausedForRestore { get; init; }
}

/// <summary>
/// The latency of the last 100 commands, from being appended to the leader's log until being applied to its state machine.
/// </summary>
/// <param name="Median">The median latency.</param>
/// <param name="Slowest">The maximum latency.</param>
internal sealed record CommandTimes(TimeSpan Median, TimeSpan Slowest);

/// <summary>
/// The entry at which a state machine threw, and threw again after the node restarted. As a last resort, skip it with
/// <see cref="SkipEntry"/>.
/// </summary>
/// <param name="Index">The index of the entry.</param>
/// <param name="Term">The term of the entry.</param>
/// <param name="Reason">The message of the exception.</param>
public sealed record StateMachineFailure(long Index, long Term, string Reason);

/// <summary>The leader's view of a follower's replication progress.</summary>
/// <param name="ServerId">The follower's id.</param>
/// <param name="State">The replication mode used for the follower.</param>
/// <param name="MatchIndex">The highest index up to which the follower's log is known to match the leader's.</param>
/// <param name="NextIndex">The index of the next entry to send.</param>
/// <param name="LastContact">The time since the follower last responded; null if it has not responded in this term.</param>
public sealed record FollowerStatus(
    ServerId ServerId, ProgressState State, [Signed] long MatchIndex, [Signed] long NextIndex, TimeSpan? LastContact)
{
    /// <summary>The reason why the follower is not healthy, as far as the leader knows; null if it is.</summary>
    [Key(5)] public string? Problem { get; init; }

    /// <summary>The snapshot transfer to the follower that is in progress; null if there is none.</summary>
    [Key(6)] public SnapshotTransfer? Transfer { get; init; }

    /// <summary>The library version that the follower has announced; null if it has announced none in this term.</summary>
    [Key(7)] public string? Software { get; init; }

    /// <summary>
    /// The number of types that the leader supports but the follower does not, according to its announcement.
    /// </summary>
    [Key(8)] public int UnsupportedTypeCount { get; init; }

    /// <summary>The follower's state machine, build and runtime; null if it has not announced them in this term.</summary>
    [Key(9)] public ServerBuild? Build { get; init; }
}
