using System.Globalization;
using Akka.Configuration;

namespace Raft;

/// <summary>
/// Specifies how a server that is not the leader handles a request that requires the leader (dissertation 6.2).
/// </summary>
internal enum ApplyOnFollower : byte
{
    /// <summary>Respond with <see cref="NotLeader"/>, which carries the leader's id and address.</summary>
    Redirect = 0,

    /// <summary>Forward the request to the leader, and relay its response to the sender.</summary>
    Forward = 1,
}

/// <summary>
/// The settings of one server in one Raft group. They correspond to the HOCON section <c>raft</c> in the library's
/// reference.conf.
/// </summary>
/// <remarks>Instances are immutable and thread-safe.</remarks>
[SettingsSection("raft")]
internal sealed record RaftSettings
{
    private static readonly Lazy<Config> Reference =
        new(static () => ConfigurationFactory.FromResource("Raft.Actors.reference.conf", typeof(RaftSettings).Assembly));

    /// <summary>Creates the settings with the defaults of reference.conf.</summary>
    public RaftSettings() => SettingsBinder.SetDefaults(this);

    /// <summary>
    /// The group's name (<c>raft.group</c>): 1 to 64 characters from <c>A-Z a-z 0-9 . _ -</c>. The HOCON default is
    /// <c>default</c>.
    /// </summary>
    /// <remarks>
    /// The name must be the same on every server and client. It can never change, because it is part of actor paths,
    /// persistence ids and messages.
    /// </remarks>
    public required string Group { get; init; }

    /// <summary>
    /// This server's id in the group (<c>raft.server-id</c>), with the same character set as <see cref="Group"/>. The id must
    /// be unique, and never changes, even if the server's address does.
    /// </summary>
    public required ServerId ServerId { get; init; }

    /// <summary>
    /// The group's initial configuration (<c>raft.servers</c>), which must be the same on every server. With the default, an
    /// empty list, the server waits to be added to a group.
    /// </summary>
    /// <remarks>
    /// The list is used only while the journal contains no configuration. The group is bootstrapped once all listed voters
    /// are running and empty. If the list contains only this server, the group is bootstrapped immediately, and the server
    /// then refuses to work with other servers.
    /// </remarks>
    public Configuration InitialConfiguration { get; init; } = Configuration.Empty;

    /// <summary>
    /// The metadata that this server publishes to its group (<c>raft.metadata</c>); see <see cref="Server.Metadata"/>. The
    /// default is empty.
    /// </summary>
    public ServerMetadata Metadata { get; init; } = ServerMetadata.Empty;

    /// <summary>
    /// How long a follower waits without contact from a leader before it starts an election (<c>raft.heartbeat-timeout</c>;
    /// dissertation 3.4). The actual wait is randomized between one and two times this value. Must be at least 10 ms. The
    /// default is 1 second.
    /// </summary>
    /// <remarks>
    /// A leader sends ten heartbeats per timeout. If the value is too low, process or network pauses cause elections. A
    /// higher value slows down failover.
    /// </remarks>
    [Setting(min: "10ms")]
    public TimeSpan HeartbeatTimeout { get; init; }

    /// <summary>
    /// How long a candidate waits for an election to be decided before it gives up on it (<c>raft.election-timeout</c>;
    /// dissertation 3.4). The actual wait is randomized between one and two times this value. Must be between
    /// <see cref="HeartbeatTimeout"/> and one day. The default is 1 second.
    /// </summary>
    /// <remarks>If the value is shorter than a round trip plus a disk write, no election can succeed.</remarks>
    [Setting(positive: true, max: "1d")]
    public TimeSpan ElectionTimeout { get; init; }

    /// <summary>
    /// How long a leader may go without responses from a quorum before it steps down (<c>raft.leader-lease-timeout</c>). Must
    /// be between two heartbeat intervals (a fifth of <see cref="HeartbeatTimeout"/>) and <see cref="HeartbeatTimeout"/>. The
    /// default is 500 ms.
    /// </summary>
    /// <remarks>
    /// If the value is too low, late responses cause the leader to step down. With a higher value, a leader takes longer to
    /// detect a network partition.
    /// </remarks>
    [Setting(positive: true)]
    public TimeSpan LeaderLeaseTimeout { get; init; }

    /// <summary>
    /// This server's priority as the leader (<c>raft.leader-priority</c>). A leader transfers leadership to a voter with a higher
    /// priority once that has been healthy for ten election timeouts. With 0, the server leads only if no other can. Must not be
    /// negative. The default is 1.
    /// </summary>
    /// <remarks>The wait doubles when such transfers recur.</remarks>
    [Setting(min: "0")]
    public int LeaderPriority { get; init; }

    /// <summary>
    /// How long a replica may take to apply what another has applied, or be blocked by one query, and still be healthy
    /// (<c>raft.health.max-lag</c>); see <see cref="RaftStatus.Lagging"/>. Must be positive. The default is 3 seconds.
    /// </summary>
    [Setting("health.max-lag", positive: true)]
    public TimeSpan MaxLag { get; init; }

    /// <summary>
    /// How far a server's wall clock may be from the majority's before the verdict reports it, and handlers see the majority's
    /// time instead (<c>raft.health.max-clock-skew</c>). Must be positive. The default is 5 seconds.
    /// </summary>
    [Setting("health.max-clock-skew", positive: true)]
    public TimeSpan MaxClockSkew { get; init; }

    /// <summary>
    /// How long the state machine may be blocked on this server alone before the liveness check fails
    /// (<c>raft.health.max-blocked</c>). Must be at least <see cref="MaxLag"/>. The default is 5 minutes.
    /// </summary>
    [Setting("health.max-blocked")]
    public TimeSpan MaxBlocked { get; init; }

    /// <summary>
    /// How long a new commit index waits for entries to carry it, while the leader is under steady load. Otherwise it is sent
    /// at once.
    /// </summary>
    internal TimeSpan CommitTimeout { get; init; } = TimeSpan.FromMilliseconds(3);

    /// <summary>
    /// Whether a server checks that it could win before it starts an election (<c>raft.pre-vote</c>; dissertation 9.6). The
    /// default is <see langword="true"/>.
    /// </summary>
    /// <remarks>
    /// Without pre-vote, a server that rejoins after a network partition forces a healthy leader to step down.
    /// </remarks>
    [Setting]
    public bool PreVote { get; init; }

    /// <summary>
    /// Whether a server that is not the leader redirects requests or forwards them to the leader
    /// (<c>raft.apply-on-follower</c>). The default is to redirect.
    /// </summary>
    /// <remarks>
    /// Forwarding spares the client from finding the leader. It costs two extra messages. If the leader fails, an idempotent
    /// request goes to the next leader, and any other fails with an unknown outcome.
    /// </remarks>
    [Setting]
    public ApplyOnFollower ApplyOnFollower { get; init; }

    /// <summary>
    /// Whether a server shuts down its node when it is removed from the group (<c>raft.shutdown-on-remove</c>). The default
    /// is <see langword="false"/>: the server remains a passive follower and can be added again.
    /// </summary>
    [Setting]
    public bool ShutdownOnRemove { get; init; }

    /// <summary>
    /// Whether other processes may shut down this server's node (<c>raft.accept-remote-shutdown</c>). The default is
    /// <see langword="false"/>.
    /// </summary>
    /// <remarks>
    /// If enabled, any process that can reach the port can stop the node, which stays down until its process restarts.
    /// </remarks>
    [Setting]
    public bool AcceptRemoteShutdown { get; init; }

    /// <summary>The maximum number of local actors that may observe this server. Further observers are refused.</summary>
    internal int MaxObservers { get; init; } = 64;

    /// <summary>The settings for membership changes (<c>raft.membership</c>).</summary>
    public MembershipSettings Membership { get; init; } = new();

    /// <summary>The settings for discovery through Akka.Cluster (<c>raft.discovery</c>).</summary>
    public DiscoverySettings Discovery { get; init; } = new();

    /// <summary>The settings for log replication (<c>raft.replication</c>).</summary>
    public ReplicationSettings Replication { get; init; } = new();

    /// <summary>The settings for admission control (<c>raft.admission</c>).</summary>
    public AdmissionSettings Admission { get; init; } = new();

    /// <summary>The settings for persisting the log (<c>raft.journal</c>).</summary>
    public JournalSettings Journal { get; init; } = new();

    /// <summary>The settings for reads (<c>raft.reads</c>).</summary>
    public ReadSettings Reads { get; init; } = new();

    /// <summary>The settings for client sessions (<c>raft.sessions</c>).</summary>
    public SessionSettings Sessions { get; init; } = new();

    /// <summary>The settings for snapshots and log compaction (<c>raft.snapshots</c>).</summary>
    public SnapshotSettings Snapshots { get; init; } = new();

    /// <summary>The settings for watching key changes (<c>raft.watch</c>).</summary>
    public WatchSettings Watch { get; init; } = new();

    /// <summary>The limits for the commands of a typed state machine (<c>raft.transactions</c>).</summary>
    public TransactionSettings Transactions { get; init; } = new();

    /// <summary>The settings for the delivery of outbox messages (<c>raft.outbox</c>).</summary>
    public OutboxSettings Outbox { get; init; } = new();

    /// <summary>The settings for the timers of a typed state machine (<c>raft.timers</c>).</summary>
    public TimerSettings Timers { get; init; } = new();

    /// <summary>The settings for consistency checks, scrubbing and repair (<c>raft.integrity</c>).</summary>
    public IntegritySettings Integrity { get; init; } = new();

    /// <summary>
    /// Whether consistency checks are enabled. They require snapshots, which are needed to repair a diverged replica.
    /// </summary>
    internal bool AreChecksEnabled => Integrity.CheckInterval > TimeSpan.Zero && Snapshots.IsEnabled;

    /// <summary>
    /// The initial delay before a node restarts after its journal or state machine failed. The delay doubles with each
    /// consecutive failure.
    /// </summary>
    internal TimeSpan RestartMinBackoff { get; init; } = TimeSpan.FromMilliseconds(200);

    /// <summary>The maximum delay before a failed node restarts.</summary>
    internal TimeSpan RestartMaxBackoff { get; init; } = TimeSpan.FromSeconds(10);

    /// <summary>
    /// The id of the dispatcher for the node and its replicator and heartbeat actors (<c>raft.dispatcher</c>). An empty
    /// string selects the actor system's default dispatcher.
    /// </summary>
    /// <remarks>
    /// The default, <c>raft.node-dispatcher</c>, runs the work that a message triggers on the same thread, and does not use
    /// the .NET thread pool.
    /// </remarks>
    [Setting]
    public string Dispatcher { get; init; } = null!;

    /// <summary>
    /// The id of the state machine's dispatcher (<c>raft.state-machine.dispatcher</c>). The default,
    /// <c>raft.state-machine-dispatcher</c>, has dedicated threads.
    /// </summary>
    /// <remarks>
    /// An empty string selects the actor system's default dispatcher. A blocking command then occupies a thread that the node
    /// may need.
    /// </remarks>
    [Setting("state-machine.dispatcher")]
    public string StateMachineDispatcher { get; init; } = null!;

    /// <summary>The maximum number of entries that the state machine applies before it handles its next message.</summary>
    internal int StateMachineMaxBatchSize { get; init; } = 1024;

    /// <summary>
    /// The name that identifies the state machine (<c>raft.state-machine.name</c>). Servers with different names reject each
    /// other's messages. The default, an empty string, uses the class name without its namespace.
    /// </summary>
    /// <remarks>If you rename the class, set this property to the old name.</remarks>
    [Setting("state-machine.name")]
    public string StateMachineName { get; init; } = null!;

    /// <summary>
    /// The highest command version to which this server, as the leader, raises the group
    /// (<c>raft.state-machine.max-version</c>). It holds back migrations, which end the rollback. The default, null, is no limit.
    /// </summary>
    [Setting("state-machine.max-version", min: "0")]
    public int? StateMachineMaxVersion { get; init; }

    /// <summary>The maximum time between applying a command and committing a durable state machine's transaction.</summary>
    internal TimeSpan StateMachineCommitInterval { get; init; } = TimeSpan.FromMilliseconds(100);

    /// <summary>
    /// The interval between log entries while a timer, or the expiry of a lock or a key, is
    /// near (<c>raft.log-time-interval</c>). Must be between 10 ms and one day. The default is 2 seconds.
    /// </summary>
    /// <remarks>
    /// An idle leader appends entries at this interval to advance log time, the replicated clock that is derived from entry
    /// timestamps. A leader change delays the timed command by at most this interval plus the time without a leader. While
    /// the next one is far away, the interval grows to 1 % of the time that is left, but to no more than two minutes.
    /// </remarks>
    [Setting(min: "10ms", max: "1d")]
    public TimeSpan LogTimeInterval { get; init; }

    /// <summary>Whether a new group serves without <c>raftctl init</c>. Use it only for disposable data.</summary>
    [Setting]
    public bool AutoInit { get; init; }

    /// <summary>Whether the server runs in a .NET host outside Development, so that it is no trial even on loopback.</summary>
    internal bool IsDeployed { get; init; }

    /// <summary>
    /// Whether the process archives the group's log. The server then retains the entries that the archive lacks, and a group that
    /// it bootstraps is <see cref="Configuration.IsWaiting"/>.
    /// </summary>
    internal bool IsLogArchived { get; init; }

    /// <summary>
    /// The interval between a leader's heartbeats: a tenth of <see cref="HeartbeatTimeout"/>, as in hashicorp/raft.
    /// </summary>
    public TimeSpan HeartbeatInterval => HeartbeatTimeout / 10;

    /// <summary>
    /// The duration of the leader lease for reads, measured from when the leader sent heartbeats that a quorum acknowledged
    /// (dissertation 6.4.1). It is the smaller of <see cref="LeaderLeaseTimeout"/> and <see cref="HeartbeatTimeout"/> minus
    /// <see cref="ReadSettings.MaxClockDrift"/>.
    /// </summary>
    /// <remarks>
    /// During the lease, the leader may serve reads without contacting the group. The servers that acknowledged do not vote
    /// for another candidate for <see cref="HeartbeatTimeout"/>, but their clocks may run faster than the leader's.
    /// </remarks>
    public TimeSpan ReadLease => LeaderLeaseTimeout < HeartbeatTimeout - Reads.MaxClockDrift
        ? LeaderLeaseTimeout
        : HeartbeatTimeout - Reads.MaxClockDrift;

    /// <summary>The persistence id of the node's journal, <c>raft/{group}/{server}</c>.</summary>
    public string PersistenceId => $"raft/{Group}/{ServerId}";

    /// <summary>Returns the library's default configuration.</summary>
    /// <returns>The parsed contents of reference.conf.</returns>
    public static Config DefaultConfig() => Reference.Value;

    /// <summary>
    /// Reads and validates the <c>raft</c> section of a configuration. If <c>raft.groups</c> defines several groups, reads
    /// the one named by <c>raft.group</c>.
    /// </summary>
    /// <param name="config">The configuration. The library's reference.conf is used as its fallback.</param>
    /// <returns>The validated settings.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is missing, malformed or inconsistent with other settings. The message names the setting.
    /// </exception>
    public static RaftSettings Create(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return Create(config, GroupSections.Main(config));
    }

    /// <summary>
    /// Reads and validates the settings of one group. Values in <c>raft.groups.{group}</c> override those in <c>raft</c>.
    /// </summary>
    /// <param name="config">The configuration. The library's reference.conf is used as its fallback.</param>
    /// <param name="group">The group's name. If <c>raft.groups</c> is empty, any valid name is accepted.</param>
    /// <returns>The validated settings.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is missing, malformed or inconsistent with other settings, or <c>raft.groups</c> does not list the group.
    /// </exception>
    public static RaftSettings Create(Config config, string group)
    {
        ArgumentNullException.ThrowIfNull(config);
        return GroupSections.Read(config, group, RaftSettingsReader.Read);
    }

    /// <summary>Returns the names of the groups that a configuration defines.</summary>
    /// <param name="config">The configuration. The library's reference.conf is used as its fallback.</param>
    /// <returns>
    /// The names in <c>raft.groups</c>, with <c>raft.group</c> first if it is among them. If <c>raft.groups</c> is empty,
    /// only <c>raft.group</c>.
    /// </returns>
    /// <exception cref="RaftConfigurationException"><c>raft.groups</c> is malformed.</exception>
    public static IReadOnlyList<string> GroupsOf(Config config)
    {
        ArgumentNullException.ThrowIfNull(config);
        return GroupSections.Names(config);
    }

    /// <summary>Validates each setting and the constraints between settings.</summary>
    /// <returns>This instance.</returns>
    /// <exception cref="RaftConfigurationException">
    /// A setting is invalid. The message names the setting, its value and the remedy.
    /// </exception>
    public RaftSettings Validate()
    {
        Check(ServerId.IsValid(Group), "raft.group", Group, $"use 1 to {ServerId.MaxLength} characters from A-Z a-z 0-9 . _ -");
        Check(!ServerId.IsNone, "raft.server-id", string.Empty, "give each server a unique id");
        SettingsBinder.Validate(this);
        Check(
            ElectionTimeout >= HeartbeatTimeout, "raft.election-timeout", ElectionTimeout,
            $"must not be below raft.heartbeat-timeout ({FormatDuration(HeartbeatTimeout)})");
        Check(
            LeaderLeaseTimeout <= HeartbeatTimeout, "raft.leader-lease-timeout", LeaderLeaseTimeout,
            $"must not be above raft.heartbeat-timeout ({FormatDuration(HeartbeatTimeout)})");
        Check(
            LeaderLeaseTimeout >= HeartbeatInterval * 2, "raft.leader-lease-timeout", LeaderLeaseTimeout,
            $"must be at least two heartbeats ({FormatDuration(HeartbeatInterval * 2)}), or a healthy leader would step down");
        Check(
            MaxBlocked >= MaxLag, "raft.health.max-blocked", MaxBlocked,
            $"must not be below raft.health.max-lag ({FormatDuration(MaxLag)})");
        var minTransferRate = 2L * Replication.MaxBytesPerMessage;
        Check(
            Snapshots.MaxTransferRate == 0 || Snapshots.MaxTransferRate >= minTransferRate, "raft.snapshots.max-transfer-rate",
            Snapshots.MaxTransferRate,
            $"must be 0, or at least {minTransferRate} bytes per second, or a follower would take the transfer for stalled");
        Admission.Validate();
        Reads.Validate(HeartbeatTimeout);
        Sessions.Validate();
        return this;
    }

    internal static void CheckPositive(TimeSpan value, string setting) =>
        Check(value > TimeSpan.Zero, setting, value, "must be above zero");

    internal static void CheckPositive(long value, string setting) => Check(value > 0, setting, value, "must be above zero");

    internal static void Check(bool isValid, string setting, object value, string rule)
    {
        if (!isValid)
        {
            throw Invalid(setting, value, rule);
        }
    }

    internal static RaftConfigurationException Invalid(string setting, object? value, string rule)
    {
        var text = value is TimeSpan span ? FormatDuration(span) : Convert.ToString(value, CultureInfo.InvariantCulture);
        return new RaftConfigurationException($"{setting} = '{text}': {rule}");
    }

    private static string FormatDuration(TimeSpan span) => $"{span.TotalMilliseconds:0.###} ms";
}
