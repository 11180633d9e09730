using Raft.Actors.Common.Telemetry;
using Raft.Actors.Storage.Log;

namespace Raft.Actors.Node.Consensus.State;

/// <summary>
/// The state on all servers (figure 2) and the operations that change it. Every change to the persistent state is queued
/// for the journal as it is made. There are no change notifications: the node inspects the state after each message.
/// </summary>
/// <remarks>
/// currentTerm is <see cref="Term"/>; votedFor, log and commitIndex have their names. The state machine's actor owns
/// lastApplied (<c>AppliedState</c>), and reports it to <c>StateMachineProxy</c>. A leader's nextIndex and matchIndex are in
/// <c>Replication/Progress.cs</c>, one instance per follower.
/// </remarks>
internal sealed class NodeState
{
    private readonly Func<TimeSpan> _clock;
    private long? _previousCommitIndex;
    private long _snapshotIndex;

    /// <summary>Creates the state of a server that has not recovered from its journal yet.</summary>
    public NodeState(RaftSettings settings, ServerMetrics metrics, Func<TimeSpan> clock, Random random)
    {
        Settings = settings;
        Metrics = metrics;
        _clock = clock;
        Random = random;
        Journal = new JournalQueue(settings.Journal.MaxEntriesPerEvent, settings.Journal.MaxBytesPerEvent, metrics);
        Identity = new NodeIdentity(Journal);
        Leader = new LeaderTracker(startedAt: Now);
    }

    /// <summary>The current settings, which can be reloaded while the node runs.</summary>
    public RaftSettings Settings { get; set; }

    /// <summary>The server's metrics.</summary>
    public ServerMetrics Metrics { get; }

    /// <summary>The node's only source of randomness.</summary>
    public Random Random { get; }

    /// <summary>The current time on a monotonic clock.</summary>
    public TimeSpan Now => _clock();

    /// <summary>Reads the wall clock, which may be wrong. Nothing in the consensus depends on it.</summary>
    public Func<DateTimeOffset> WallClock { get; init; } = static () => DateTimeOffset.UnixEpoch;

    /// <summary>Returns the idle time that a test has skipped, which <see cref="Now"/> does not include.</summary>
    public Func<TimeSpan> SkippedTime { get; init; } = static () => TimeSpan.Zero;

    /// <summary>The highest <see cref="GroupLevel"/> that this server supports.</summary>
    public int SupportedLevel { get; init; } = GroupLevel.Newest;

    /// <summary>This server's id.</summary>
    public ServerId Self => Settings.ServerId;

    /// <summary>The node's name in log messages, which is its persistence id.</summary>
    public string Name => Settings.PersistenceId;

    /// <summary>
    /// The current term and vote. Only recovery changes them directly; all other code calls <see cref="SetTermAndVote"/>.
    /// </summary>
    public HardState HardState { get; } = new();

    /// <inheritdoc cref="HardState.Term" />
    public long Term => HardState.Term;

    /// <inheritdoc cref="HardState.VotedFor" />
    public ServerId VotedFor => HardState.VotedFor;

    /// <summary>The Raft log. Change it through <see cref="Append"/> and <see cref="Truncate"/>.</summary>
    public RaftLog Log { get; } = new();

    /// <summary>The configurations in the log.</summary>
    public ConfigurationHistory Configurations { get; } = new();

    /// <summary>The current configuration: the latest in the log, whether or not it is committed.</summary>
    public Configuration Configuration => Configurations.Latest;

    /// <summary>Whether this server, with its current journal, is a voter in the current configuration.</summary>
    public bool IsVoter => Configuration.IsVoter(Self, Identity.Journal);

    /// <summary>
    /// Whether this server has learned the term of a forced recovery that its log lacks. Its configuration is then obsolete, and
    /// a majority of that would continue the abandoned history.
    /// </summary>
    public bool HasMissedRecovery => Log.LastIndex > 0 && TermLimits.IsRecoveryBetween(Log.LastTerm, Term);

    /// <summary>The identities of the group and of this server's journal.</summary>
    public NodeIdentity Identity { get; }

    /// <summary>The changes that are not durable yet, and the callbacks that wait for them.</summary>
    public JournalQueue Journal { get; }

    /// <summary>The durations of the journal's latest writes.</summary>
    public WriteTimes WriteTimes { get; } = new();

    /// <summary>The time that a journal write currently takes; zero if it is unknown.</summary>
    public TimeSpan WriteTime => WriteTimes.GetSustained(Now);

    /// <summary>The duration of the last journal write, or the age of the one in flight if that is longer.</summary>
    public TimeSpan LatestWriteTime => new(Math.Max(WriteTimes.Last.Ticks, Journal.WriteAge(Now).Ticks));

    /// <summary>The index of the last entry that is known to be committed.</summary>
    public long CommitIndex { get; private set; }

    /// <summary>The current role. Only the node sets it, when it switches behaviour.</summary>
    public RaftRole Role { get; set; } = RaftRole.Recovering;

    /// <summary>The leader as known to this server.</summary>
    public LeaderTracker Leader { get; }

    /// <summary>The safety violations that this server has detected.</summary>
    public SafetyStatus Safety { get; } = new();

    /// <summary>
    /// The address that the leader's messages come from (as in hashicorp/raft); null if no leader is known. A server that
    /// returns at a new address can become the leader before the configuration has that address.
    /// </summary>
    public string? LeaderAddress =>
        Configuration.Find(Leader.Id) is { Address: var configured } ? Leader.ObservedAddress ?? configured : null;

    /// <summary>The leader and its address; null if no leader is known.</summary>
    public Server? KnownLeader => LeaderAddress is { } address ? new Server(Leader.Id, address) : null;

    /// <summary>
    /// Whether this server is the leader, or had contact with one within the minimum election timeout. If so, it rejects vote
    /// requests (dissertation 4.2.3).
    /// </summary>
    public bool HasLiveLeader => Role == RaftRole.Leader || Leader.IsLive(Now, Settings.HeartbeatTimeout);

    /// <summary>Whether the journal write in flight has exceeded the stall timeout.</summary>
    public bool IsJournalStalled => Journal.WriteAge(Now) > Settings.Journal.StallTimeout;

    /// <summary>
    /// Whether the in-memory log has reached its size limit because no snapshot has compacted it. New commands and replicated
    /// entries are then not accepted. Existing entries are still committed and applied, so that the next snapshot covers
    /// them.
    /// </summary>
    public bool IsLogFull => HasLogReachedLimitTimes(1);

    /// <summary>The bytes of uploads in the log that are exempt from its limit, because they have a limit of their own.</summary>
    public long ExemptLogBytes => Math.Min(Log.UploadBytes, Math.Max(Settings.Snapshots.MaxRestoreBytes, LargestUploadBytes));

    /// <summary>The size of the largest state in memory whose restore this incarnation has seen.</summary>
    public long LargestUploadBytes { get; set; }

    /// <summary>The size of the log that counts toward its limit.</summary>
    public long LimitedLogBytes => Log.Bytes - ExemptLogBytes;

    /// <summary>Whether the log has reached half of its size limit.</summary>
    public bool IsLogHalfFull => LimitedLogBytes >= Settings.Snapshots.EffectiveMaxLogBytes / 2;

    /// <summary>Limits the time that a timeout allows for one journal write. A slower disk counts as failed.</summary>
    public TimeSpan LimitWriteTime(TimeSpan time) => new(Math.Min(time.Ticks, Settings.Journal.StallTimeout.Ticks));

    /// <summary>Returns whether the in-memory log has reached a multiple of its size limit.</summary>
    public bool HasLogReachedLimitTimes(int factor) =>
        Settings.Snapshots.IsEnabled && LimitedLogBytes >= factor * Settings.Snapshots.EffectiveMaxLogBytes;

    /// <summary>Creates the header of a message to a server, with the current term unless another is given.</summary>
    public PeerHeader HeaderTo(ServerId to, long? term = null) =>
        new(ProtocolVersion.Current, Settings.Group, Self, to, term ?? Term)
        {
            Identity = Identity.ForPeer(to, Configuration),
        };

    /// <summary>Sets the term and vote, and queues them for the journal before any message is sent in that term.</summary>
    public void SetTermAndVote(long term, ServerId votedFor)
    {
        HardState.Set(term, votedFor);
        Journal.Add(new HardStateChanged(term, votedFor));
        Journal.WhenDurable(() => HardState.MarkDurable(term));
    }

    /// <summary>Appends an entry. A configuration entry takes effect immediately (dissertation 4.1).</summary>
    public void Append(LogEntry entry)
    {
        Log.Append(entry);
        Journal.Add(entry);
        Configurations.Append(entry);
    }

    /// <summary>
    /// Removes a suffix that conflicts with the leader's log. The replacement entries must be appended immediately
    /// afterwards.
    /// </summary>
    /// <exception cref="SafetyBrokenException">The suffix contains a committed entry.</exception>
    public void Truncate(long fromIndex)
    {
        var committed = Math.Max(CommitIndex, _snapshotIndex);
        if (fromIndex <= committed)
        {
            throw new SafetyBrokenException(
                $"a leader of term {Term} tried to replace entry {fromIndex}, but entries up to {committed} are committed on "
                    + "this server",
                contradictsCommitted: true);
        }

        Log.TruncateFrom(fromIndex);
        Journal.Truncated(fromIndex);
        Configurations.TruncateFrom(fromIndex);
    }

    /// <summary>
    /// Records a complete snapshot. If it discards the log (figure 13, rule 7), that happens in memory at once. Its entries count
    /// as committed only once the event is durable.
    /// </summary>
    public void AddSnapshot(SnapshotCompleted completed)
    {
        var content = completed.Newest.Content;
        _snapshotIndex = Math.Max(_snapshotIndex, content.Index);
        if (!completed.DiscardsLog)
        {
            Journal.Add(completed);
            return;
        }

        Log.Reset(content.Index, content.Term);
        Configurations.Install(content.Index, content.ConfigurationIndex, content.Configuration, discardsLog: true);
        Journal.AddReplacement(completed, content.Index, CommitIndex);
    }

    /// <summary>Advances the commit index. Does nothing if it is already at least as high.</summary>
    public void CommitUpTo(long index)
    {
        // The entries of an installed snapshot count as committed only once the event that replaced the log is durable.
        if (index > CommitIndex && index > Log.BaseIndex)
        {
            _previousCommitIndex ??= CommitIndex;
            CommitIndex = index;
        }
    }

    /// <summary>
    /// Returns whether <see cref="CommitUpTo"/> has advanced the commit index since the last call, and its previous value.
    /// </summary>
    public bool TryTakeCommitted(out long previousCommitIndex)
    {
        var taken = _previousCommitIndex;
        _previousCommitIndex = null;
        previousCommitIndex = taken ?? CommitIndex;
        return taken is not null;
    }

    /// <summary>Advances the commit index to the index of a durable snapshot.</summary>
    public void CommitSnapshot(StoredSnapshot snapshot) => CommitIndex = Math.Max(CommitIndex, snapshot.Index);

    /// <summary>
    /// Verifies that a leader's entry has the same term as the committed entry at that index, if there is one.
    /// </summary>
    /// <exception cref="SafetyBrokenException">The terms differ.</exception>
    public void CheckAgainstCommitted(long index, long term, ServerId leader)
    {
        // Terms never decrease along a log, so a compacted entry can be contradicted too. Example: n3 has compacted up to entry
        // 98 of term 14. The group is recovered by force from n1, which lagged, so its entry 43 gets a far higher term. If n3
        // returned and took entry 43 for one that it knows, it would serve the abandoned history.
        if (index < Log.BaseIndex && term > Log.BaseTerm)
        {
            throw new SafetyBrokenException(
                $"leader {leader} of term {Term} has entry {index} with term {term}, but the later entry {Log.BaseIndex} with "
                + $"term {Log.BaseTerm} is committed on this server",
                contradictsCommitted: true);
        }

        if (index <= CommitIndex && Log.TermAt(index) is { } committed && committed != term)
        {
            throw new SafetyBrokenException(
                $"leader {leader} of term {Term} has entry {index} with term {term}, but entry {index} with term {committed} "
                + "is committed on this server",
                contradictsCommitted: true);
        }
    }
}
