using Raft.Actors.Log;
using Raft.Actors.Membership;
using Raft.Actors.Settings;
using Raft.Actors.Telemetry;

namespace Raft.Actors.Node.State;

/// <summary>
/// The state on all servers of figure 3.1, and the only ways to change it. Each change of the persistent state is gathered for
/// the journal as it is made. The state tells nobody of a change: the node looks at it after each message.
/// </summary>
internal sealed class NodeState
{
    private readonly Func<TimeSpan> _clock;
    private long? _committedBefore;
    private long _snapshotIndex;

    /// <summary>The state of a server that has not read its journal yet.</summary>
    public NodeState(RaftSettings settings, ServerMetrics metrics, Func<TimeSpan> clock, Random random)
    {
        (Settings, Metrics, _clock, Random) = (settings, metrics, clock, random);
        Journal = new JournalQueue(settings.Journal.MaxEntriesPerEvent, settings.Journal.MaxBytesPerEvent, metrics);
        Identity = new NodeIdentity(Journal, settings.Kind);
        Leader = new LeaderSeen(startedAt: Now);
    }

    /// <summary>The settings in force. They may change while the node runs.</summary>
    public RaftSettings Settings { get; set; }

    /// <summary>The server's metrics.</summary>
    public ServerMetrics Metrics { get; }

    /// <summary>The node's only source of randomness.</summary>
    public Random Random { get; }

    /// <summary>The time on a clock that never goes back.</summary>
    public TimeSpan Now => _clock();

    /// <summary>The server that the node is.</summary>
    public ServerId Self => Settings.ServerId;

    /// <summary>The node's name in logs: its persistence id.</summary>
    public string Name => Settings.PersistenceId;

    /// <summary>Term and vote. Only the recovery changes them here; all others call <see cref="EnterTerm"/>.</summary>
    public HardState HardState { get; } = new();

    /// <inheritdoc cref="HardState.Term" />
    public long Term => HardState.Term;

    /// <inheritdoc cref="HardState.VotedFor" />
    public ServerId VotedFor => HardState.VotedFor;

    /// <summary>The log. Entries come and go by <see cref="Append"/> and <see cref="Truncate"/>.</summary>
    public RaftLog Log { get; } = new();

    /// <summary>The configurations in the log.</summary>
    public ConfigurationHistory Configurations { get; } = new();

    /// <summary>The configuration in force: the latest in the log.</summary>
    public Configuration Configuration => Configurations.Latest;

    /// <summary>Whether this server votes in the configuration in force, with the journal that it has.</summary>
    public bool IsVoter => Configuration.IsVoter(Self, Identity.Journal);

    /// <summary>The identities of the group and of this server's journal.</summary>
    public NodeIdentity Identity { get; }

    /// <summary>The changes that are not durable yet, and the steps that wait for them.</summary>
    public JournalQueue Journal { get; }

    /// <summary>The index of the last entry that is known to be committed.</summary>
    public long CommitIndex { get; private set; }

    /// <summary>The role. Only the node sets it, as it takes up the role's behaviour.</summary>
    public RaftRole Role { get; set; } = RaftRole.Recovering;

    /// <summary>The leader that this server knows.</summary>
    public LeaderSeen Leader { get; }

    /// <summary>The contradictions to the rules of Raft that this server has found.</summary>
    public Safety Safety { get; } = new();

    /// <summary>
    /// The address that the leader is heard from (as in hashicorp/raft); null where no leader is known. A server that came back
    /// elsewhere leads before the configuration says where it is.
    /// </summary>
    public string? LeaderAddress =>
        Configuration.Find(Leader.Id) is { Address: var configured } ? Leader.HeardFrom ?? configured : null;

    /// <summary>The leader with its address; null where no leader is known.</summary>
    public Server? KnownLeader => LeaderAddress is { } address ? new Server(Leader.Id, address) : null;

    /// <summary>
    /// Whether a leader is known to live: it was heard within the least election timeout, or is this server. Then nobody is
    /// helped to depose it (dissertation 4.2.3).
    /// </summary>
    public bool HasLiveLeader => Role == RaftRole.Leader || Leader.IsLive(Now, Settings.HeartbeatTimeout);

    /// <summary>Whether the write in flight takes so long that the disk must be thought to hang.</summary>
    public bool IsJournalStalled => Journal.WriteAge(Now) > Settings.Journal.StallTimeout;

    /// <summary>
    /// Whether the log in memory is at its bound, because no snapshot has shortened it. Then neither commands nor a leader's
    /// entries come in. Its entries are committed and applied all the same, so that the next snapshot holds them.
    /// </summary>
    public bool IsLogFull => IsLogFullBy(1);

    /// <summary>The same for a bound that is so many times as high.</summary>
    public bool IsLogFullBy(int bounds) => Settings.Snapshots.AreOn && Log.Bytes >= bounds * Settings.Snapshots.LogBound;

    /// <summary>The header of a message to a server: of the current term, unless another is named.</summary>
    public PeerHeader HeaderTo(ServerId to, long? term = null) =>
        new(ProtocolVersion.Current, Settings.Group, Self, to, term ?? Term) { Identity = Identity.To(Configuration.Find(to)) };

    /// <summary>Sets term and vote. Both are on their way to the journal before anything is said in the term.</summary>
    public void EnterTerm(long term, ServerId votedFor)
    {
        HardState.Enter(term, votedFor);
        Journal.Add(new HardStateChanged(term, votedFor));
        Journal.WhenDurable(() => HardState.BeDurable(term));
    }

    /// <summary>Appends an entry. A configuration is in force at once (dissertation 4.1).</summary>
    public void Append(LogEntry entry)
    {
        Log.Append(entry);
        Journal.Add(entry);
        Configurations.Append(entry);
    }

    /// <summary>Removes a suffix that conflicts with the leader's log. The entries that replace it must follow at once.</summary>
    /// <exception cref="SafetyBrokenException">A part of the suffix is committed.</exception>
    public void Truncate(long fromIndex)
    {
        var committed = Math.Max(CommitIndex, _snapshotIndex);
        if (fromIndex <= committed)
        {
            throw new SafetyBrokenException(
                $"a leader of term {Term} asks to replace entry {fromIndex}, but entries up to {committed} are committed here",
                isOfCommitted: true);
        }

        Log.TruncateFrom(fromIndex);
        Journal.Truncated(fromIndex);
        Configurations.TruncateFrom(fromIndex);
    }

    /// <summary>Records a complete snapshot, which may take the place of the log. It counts once its event is durable.</summary>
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

    /// <summary>Raises the commit index, unless it is as high already.</summary>
    public void CommitUpTo(long index)
    {
        // An installed snapshot's entries are committed once the event that put it in the log's place is durable.
        if (index > CommitIndex && index > Log.BaseIndex)
        {
            _committedBefore ??= CommitIndex;
            CommitIndex = index;
        }
    }

    /// <summary>Whether <see cref="CommitUpTo"/> has raised the commit index since the last call, and from where.</summary>
    public bool TryTakeCommitted(out long before)
    {
        (var taken, _committedBefore) = (_committedBefore, null);
        before = taken ?? CommitIndex;
        return taken is not null;
    }

    /// <summary>The entries of a durable snapshot are committed.</summary>
    public void CommitSnapshot(StoredSnapshot snapshot) => CommitIndex = Math.Max(CommitIndex, snapshot.Index);

    /// <summary>A leader says that its entry at an index is of a term. A committed entry cannot be of another.</summary>
    /// <exception cref="SafetyBrokenException">It is of another term.</exception>
    public void CheckAgainstCommitted(long index, long term, ServerId leader)
    {
        if (index <= CommitIndex && Log.TermAt(index) is { } committed && committed != term)
        {
            throw new SafetyBrokenException(
                $"leader {leader} of term {Term} has entry {index} in term {term}, "
                + $"but entry {index} of term {committed} is committed here",
                isOfCommitted: true);
        }
    }
}
