using Akka.Event;
using Raft.Actors.Common;
using Raft.Actors.Node.Effects;
using Raft.Actors.Node.State;
using Raft.Actors.Protocol.Serialization;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Applying;

/// <summary>
/// The node's proxy for the state machine actor. It sends entries, queries and snapshots to the actor, and tracks what has
/// been dispatched, applied and loaded. A server without a state keeps its log and its vote, but cannot serve clients.
/// </summary>
internal sealed class StateMachineProxy(
    NodeState state, NodeEffects effects, VersionSupport version, ReplicaIntegrity integrity, PayloadCodec codec)
{
    private static readonly TimeSpan StallTimeout = TimeSpan.FromSeconds(10);

    private IActorRef _actor = ActorRefs.Nobody;
    private string? _loadFailure;
    private bool _hasQueriedVersion;
    private bool _hasBegunDataCheck;
    private bool _isBackgroundWorkThrottled;
    private bool _hasReportedAdmission;
    private TimeSpan _loadStartedAt;

    // The last command that this server has passed on for a response.
    private long _lastRespondedCommand;

    // The last index of the log with which the node started.
    private long _replayEnd;

    // When the state machine last reported progress, or began the work that its next entries wait for.
    private TimeSpan _progressAt;

    // A snapshot that is not loaded yet, because the state machine does not support its version.
    private (StoredSnapshot Snapshot, bool LibraryOnly)? _withheld;

    /// <summary>The server's capabilities, and whether its state machine supports the group's command version.</summary>
    public VersionSupport Version => version;

    /// <summary>Tracks whether the replica's state is damaged or has diverged.</summary>
    public ReplicaIntegrity Integrity => integrity;

    /// <summary>Tracks whether this server's release can use the data.</summary>
    public ReleaseReadiness Release { get; } = new();

    /// <summary>The layer that evaluates commands; null unless <see cref="HasTransactions"/>.</summary>
    public IReplicaLayerFactory? Layer { get; set; }

    /// <summary>Serializes commands and queries.</summary>
    public PayloadCodec Codec => codec;

    /// <summary>Whether the state machine has reported that it keeps its state on disk.</summary>
    public bool IsDurable { get; private set; }

    /// <summary>False while the state machine is waiting for its state from a snapshot.</summary>
    public bool HasState { get; private set; } = true;

    /// <summary>The snapshot that the state machine is loading; null if there is none.</summary>
    public StoredSnapshot? Loading { get; private set; }

    /// <summary>The index of the last entry that the state machine has applied.</summary>
    public long LastApplied { get; private set; }

    /// <summary>The manual restore in progress as of <see cref="LastApplied"/>; null if there is none.</summary>
    public RestoreStatus? ManualRestore { get; private set; }

    /// <inheritdoc cref="AppliedUpTo.IsStaging"/>
    public bool IsStaging { get; private set; }

    /// <inheritdoc cref="AppliedUpTo.ApplyTime"/>
    public TimeSpan ApplyTime { get; private set; }

    /// <summary>Decides when the commands since the newest snapshot would take too long to replay.</summary>
    public ReplayBudget Replay { get; } = new();

    /// <summary>The index by which the last large upload was completed or discarded; 0 if there was none.</summary>
    public long LargeUploadEndedAt { get; private set; }

    /// <summary>
    /// A function that returns the reason why a server must not be removed as of <see cref="LastApplied"/>, or null if it may
    /// be. The property is null if the state machine does not restrict removals.
    /// </summary>
    public Func<ServerId, string?>? RemovalCheck { get; private set; }

    /// <summary>Selects the commands that may use the disk reserve; null if the state machine has no such rule.</summary>
    public IDiskReserveRule? DiskReserveRule { get; set; }

    /// <summary>Decides which commands only an operator may send; null if there are none.</summary>
    public IOperatorRule? OperatorRule { get; set; }

    /// <summary>Refuses the commands that the state machine has no handler for; null if it takes any.</summary>
    public ICommandFilter? CommandFilter { get; set; }

    /// <summary>Whether the leader evaluates commands, and appends their outcomes.</summary>
    public bool HasTransactions { get; set; }

    public RequestContract? Contract { get; set; }

    /// <summary>Whether a restart runs the logged commands again, and the settings let the result be checked.</summary>
    public bool ReplaysCommands
    {
        get => field && state.Settings.AreChecksEnabled && state.Settings.Snapshots.RestoreOnStart;
        set;
    }

    /// <summary>Whether clients have seen results of this state since the last consistency check.</summary>
    public bool HasUncheckedResponses => _lastRespondedCommand > (integrity.LastCheck?.Index ?? 0);

    public ReplayCheck ReplayCheck { get; } = new(state);

    /// <summary>The index of the last entry sent to the state machine, which may not have applied it yet.</summary>
    public long LastDispatched { get; private set; }

    /// <summary>The fault at which the state machine threw in two consecutive incarnations; null if there is none.</summary>
    public StateMachineFault? StoppedAt { get; private set; }

    /// <summary>
    /// The reason why the state machine has stopped, with the remedy. The text is the same in every incarnation.
    /// </summary>
    public string? FaultDescription => StoppedAt is { } fault ? $"{fault.Description}. {fault.Remedy}" : null;

    /// <summary>The reason why a leader must reject commands and reads; null if it can accept them.</summary>
    public string? StoppedReason => FaultDescription ?? integrity.IsolationReason;

    /// <summary>
    /// The index up to which clients have received responses. A state machine that has stopped or awaits repair fails
    /// committed commands instead of applying them, so this is then the commit index.
    /// </summary>
    public long LastResponded => StoppedAt is null && integrity.Isolation is null ? LastApplied : state.CommitIndex;

    /// <summary>
    /// Whether committed entries are withheld from the state machine because the log has a request to skip one of them that
    /// is not committed yet.
    /// </summary>
    public bool IsBlockedBySkip => state.Log.Skips.GetApplyLimit(state.CommitIndex) < state.CommitIndex;

    /// <summary>Whether the state can catch up with the log without a snapshot from the leader.</summary>
    public bool CanCatchUpFromLog => HasState || Loading is not null || version.IsUnsupported;

    /// <summary>The reason why the state is missing or stalled indefinitely; null if it follows the log.</summary>
    public string? UnavailableReason
    {
        get
        {
            if (version.IsUnsupported)
            {
                return version.UnsupportedReason;
            }

            if (StoppedReason is { } stopped)
            {
                return stopped;
            }

            if (HasState)
            {
                return null;
            }

            if (Loading is { } snapshot)
            {
                return $"it is still loading its state from the snapshot at index {snapshot.Index}";
            }

            if (IsDurable)
            {
                return "its on-disk state does not match its log; it waits for the leader's state";
            }

            return $"it has no state, because its snapshot is unreadable or includes a skipped entry{_loadFailure}; it waits "
                + "for a snapshot from the leader";
        }
    }

    /// <summary>The marker that the state machine actor sets while it handles a message.</summary>
    public BusyMarker Busy { get; } = new();

    /// <summary>The queries that the state machine has yet to start.</summary>
    public QueryBacklog Queries { get; } = new();

    /// <summary>The wall time for handlers and timers, which the leader role keeps up to date.</summary>
    public GroupClock GroupClock { get; } = new();

    public DeliveryLease DeliveryLease { get; } = new();

    /// <summary>Describes a state machine that has work to do, but makes no progress; otherwise null.</summary>
    public string? StallReason
    {
        get
        {
            if (BlockedFor is not { } stalled || stalled <= StallTimeout)
            {
                return null;
            }

            return $"its state machine has been blocked for {(long)stalled.TotalSeconds} s after entry {LastApplied}, by a "
                + "command, a query or the disk. If that does not end, restart the server";
        }
    }

    /// <summary>Measures whether this replica keeps up with the others.</summary>
    public ApplyLag Lag { get; } = new(state);

    /// <summary>How long this server needs for its work.</summary>
    public Pace Pace => new(state.WriteTime, Busy.Commands.GetSustained(state.Now));

    /// <summary>Whether committed entries of the log with which the node started have yet to be applied.</summary>
    public bool IsReplaying => LastApplied < Math.Min(_replayEnd, state.CommitIndex) || LastApplied < ReplayCheck.Expected?.Index;

    /// <summary>The time for which the current query has been running; null while none runs.</summary>
    public TimeSpan? QueryDuration => state.Now - Busy.QuerySince;

    /// <summary>The time since the state machine last made progress; null while it has nothing to do.</summary>
    private TimeSpan? BlockedFor => state.Now - (LastApplied < LastDispatched ? _progressAt : Busy.Since);

    /// <summary>
    /// Returns whether the state machine has been blocked for longer than a limit by something that does not block the other
    /// replicas: a query, or a command that one of them has applied. Loading a snapshot may take any time.
    /// </summary>
    public bool IsBlockedAlone(TimeSpan limit) =>
        QueryDuration > limit || (HasState && StoppedAt is null && Lag.IsBehind && BlockedFor > limit);

    /// <summary>Compares this replica's progress with the applied index of another.</summary>
    public void CompareWith(long appliedByOther)
    {
        // A slow handler keeps committed entries waiting, but it would do so on any leader.
        if (Busy.IsEvaluating)
        {
            Lag.Compare(appliedByOther, appliedByOther);
            return;
        }

        // Replicas report only whole batches, and form different ones. n1 applies the slow entries 1 to 20 together, and n2 has
        // finished 1 to 5. Then n1 may be just as far.
        var batchEnd = Busy.BatchEnd;
        Lag.Compare(appliedByOther < batchEnd ? batchEnd : LastApplied, appliedByOther);
    }

    /// <summary>Records that the node has read its log.</summary>
    public void OnRecovered() => _replayEnd = state.Log.LastIndex;

    /// <summary>Attaches the state machine actor that the node has started.</summary>
    public void Start(IActorRef actor) => _actor = actor;

    /// <summary>Records that the state machine has opened its on-disk state.</summary>
    public void OnOpened(StateOpened opened)
    {
        IsDurable = true;
        effects.Logger.Info("{Server} opened its on-disk state at index {Index}", state.Name, opened.Index);
    }

    /// <summary>Returns whether an actor is the state machine actor.</summary>
    public bool Is(IActorRef actor) => actor.Equals(_actor);

    /// <summary>Sends a message to the state machine actor.</summary>
    public void Tell(object message) => effects.Tell(_actor, message);

    /// <summary>Runs a query after all dispatched entries have been applied.</summary>
    public void Serve(PendingRead read) => Run([ClientQuery.Of(read)]);

    /// <summary>
    /// Runs a bounded-staleness read. Returns false, and does nothing, if this server's staleness is unknown or exceeds the
    /// bound.
    /// </summary>
    public bool TryServeBounded(PendingRead read, TimeSpan? staleness)
    {
        if (staleness is not { } knownStaleness || knownStaleness > read.MaxStaleness)
        {
            return false;
        }

        Run([ClientQuery.Of(read, knownStaleness)]);
        return true;
    }

    /// <summary>
    /// Serves reads that the leader has confirmed and whose entries have been dispatched. Their queries are sent to the state
    /// machine in one batch.
    /// </summary>
    /// <param name="confirmed">The confirmed reads.</param>
    /// <param name="staleness">An upper bound on this server's staleness; null if unknown.</param>
    public void Serve(IReadOnlyList<PendingRead> confirmed, TimeSpan? staleness)
    {
        var queries = ImmutableArray.CreateBuilder<ClientQuery>(confirmed.Count);
        foreach (var read in confirmed)
        {
            switch (read)
            {
                case { ReadIndexRequest: { } request }:
                    effects.Tell(
                        read.Client,
                        new ReadIndexResponse(state.HeaderTo(request.Header.From), request.Sequence, state.CommitIndex));
                    break;
                case { IsWatchStart: true }:
                    queries.Add(ClientQuery.Of(read));
                    break;
                case { Query: null }:
                    effects.Tell(read.Client, new LeaderVerified(state.Term, state.CommitIndex));
                    break;
                case { MaxStaleness: null }:
                    queries.Add(ClientQuery.Of(read));
                    break;
                case { MaxStaleness: { } bound }:
                    if (!TryServeBounded(read, staleness))
                    {
                        effects.Tell(read.Client, new TooStale(staleness, bound));
                    }

                    break;
            }
        }

        if (queries.Count > 0)
        {
            Run(queries.DrainToImmutable());
        }
    }

    /// <summary>Records the state machine's progress.</summary>
    public void OnApplied(AppliedUpTo applied)
    {
        if (applied.Restore is null && ManualRestore?.BytesReceived >= state.Settings.Snapshots.ThresholdBytes)
        {
            LargeUploadEndedAt = applied.Index;
        }

        _progressAt = state.Now;
        LastApplied = applied.Index;
        Lag.OnApplied(applied.Index);
        ManualRestore = applied.Restore;
        IsStaging = applied.IsStaging;
        ApplyTime = applied.ApplyTime;
        RemovalCheck = applied.RemovalCheck;
        state.Metrics.LastApplied = applied.Index;
        state.Configurations.CompactTo(applied.Index);
    }

    /// <summary>
    /// Sends committed entries to the state machine. It stops before an entry that an uncommitted skip entry refers to, and
    /// before an unsupported command version.
    /// </summary>
    /// <param name="replies">The waiting clients and their entries.</param>
    public void DispatchCommitted(ImmutableArray<PendingReply> replies)
    {
        if (HasState || Loading is not null)
        {
            if (LastApplied >= LastDispatched)
            {
                _progressAt = Busy.Since ?? state.Now;
            }

            var skips = state.Log.Skips;
            var limit = version.ApplyLimit(skips.GetApplyLimit(state.CommitIndex));
            LastDispatched = Math.Max(LastDispatched, limit);
            if (ReplaysCommands)
            {
                NoteResponses(replies);
                ReplayCheck.OnDispatching(limit, hasCaughtUp: Lag.IsMeasured || state.Role == RaftRole.Leader);
            }

            Tell(new ApplyCommitted(state.Log.View, limit, replies)
            {
                Skips = skips.Committed(state.CommitIndex),
                Group = state.Identity.Group,
                Journal = state.Identity.Journal,
                Expected = ReplayCheck.Expected,
            });
        }
        else if (integrity.Isolation is { } isolation)
        {
            foreach (var pending in replies)
            {
                effects.Tell(pending.Client, new StateMachineFailed(pending.Index, isolation.Reason, RaftOutcome.Unknown));
            }
        }
    }

    /// <summary>Restores the state machine from a snapshot.</summary>
    /// <param name="snapshot">The snapshot to load.</param>
    /// <param name="libraryOnly">
    /// Whether to load only the library's own part of the snapshot, such as client sessions, because the state machine
    /// persists its state itself.
    /// </param>
    public void Load(StoredSnapshot snapshot, bool libraryOnly)
    {
        HasState = false;
        Loading = snapshot;
        _loadStartedAt = state.Now;
        ReplayCheck.Restart(snapshot.Index);
        if (version.Supports(snapshot))
        {
            Tell(new LoadState(snapshot, libraryOnly));
        }
        else
        {
            Loading = null;
            _withheld = (snapshot, libraryOnly);
        }
    }

    /// <summary>
    /// Records that the state machine has loaded a snapshot. Only the most recently requested snapshot counts.
    /// </summary>
    public void OnLoaded(StoredSnapshot snapshot, AppliedUpTo progress)
    {
        if (Loading != snapshot)
        {
            return;
        }

        effects.Logger.Info("{Server} loaded the snapshot at index {Index}", state.Name, snapshot.Index);
        if (integrity.Isolation is not null)
        {
            effects.Logger.Warning("{Server} repaired its state from the leader's", state.Name);
            integrity.OnRepaired();
        }

        Loading = null;
        HasState = true;
        LastDispatched = Math.Max(LastDispatched, snapshot.Index);
        Replay.OnLoaded(ApplyTime, state.Now - _loadStartedAt);
        OnApplied(progress with { Index = Math.Max(LastApplied, snapshot.Index) });

        // Dispatch the entries committed during the load, unless a snapshot from the leader is replacing the log and will
        // cover them.
        if (snapshot.Index >= state.Log.BaseIndex)
        {
            DispatchCommitted([]);
        }
    }

    /// <summary>
    /// Records that a snapshot failed to load. Returns false if it is not the most recently requested snapshot.
    /// </summary>
    public bool TryFailLoad(StoredSnapshot snapshot, string reason)
    {
        if (Loading != snapshot)
        {
            return false;
        }

        _loadFailure = $" ({reason})";
        Loading = null;
        return true;
    }

    /// <summary>Records that the state machine applies no more entries in this incarnation.</summary>
    public void StopAt(StateMachineFault fault)
    {
        StoppedAt = fault;
        integrity.ReplayMismatch = fault.IsReplayMismatch ? FaultDescription : null;
    }

    /// <summary>
    /// Marks the local state as a copy of the leader's, so that it cannot outvote other replicas in a consistency check. The
    /// marker is stored before the leader's state is installed.
    /// </summary>
    public void MarkAsCopy()
    {
        var wasCopy = integrity.History.IsCopy;
        integrity.OnCopying();
        StoreCopyMark(wasCopy);
    }

    /// <summary>
    /// Records the applied result of a consistency check. If the check confirmed a state that was copied from a leader, the
    /// copy marker is cleared.
    /// </summary>
    public void OnCheckConcluded(ConsistencyCheck check)
    {
        var wasCopy = integrity.History.IsCopy;
        integrity.OnConcluded(check);
        StoreCopyMark(wasCopy);
    }

    /// <summary>
    /// Records that the state machine has stopped using its state, which is damaged or has diverged, until the leader's state
    /// replaces it.
    /// </summary>
    public void Isolate(StateIsolated isolation)
    {
        integrity.OnIsolated(isolation);
        HasState = false;
    }

    /// <summary>Records that there is no state, and nothing local to rebuild it from.</summary>
    public void MarkStateMissing() => HasState = false;

    /// <summary>Begins the data check of a typed state machine, when the state has caught up.</summary>
    public void CheckDataIfCaughtUp()
    {
        if (_hasBegunDataCheck || !HasTransactions || !HasState || IsReplaying)
        {
            return;
        }

        // A new leader does not know yet what is committed, so a follower that has caught up with it may still lack all data.
        var hasEarlierTerms = state.Log.TermAt(LastApplied) == state.Term;
        if (hasEarlierTerms && (state.Role == RaftRole.Leader || Lag.IsMeasured))
        {
            _hasBegunDataCheck = true;
            Tell(new BeginDataCheck());
        }
    }

    /// <summary>Lets a typed state machine record that its build has served, once that is so.</summary>
    public void ReportAdmissionIfDue()
    {
        if (!_hasReportedAdmission && HasTransactions && Release.IsAdmitted)
        {
            _hasReportedAdmission = true;
            Tell(new ReleaseAdmitted());
        }
    }

    /// <inheritdoc cref="ThrottleBackgroundWork"/>
    public void SetBackgroundWorkThrottled(bool isThrottled)
    {
        if (isThrottled != _isBackgroundWorkThrottled)
        {
            _isBackgroundWorkThrottled = isThrottled;
            Tell(new ThrottleBackgroundWork(isThrottled));
        }
    }

    /// <summary>Queries the state machine's version once, if it is not known to support the group's version.</summary>
    public void QueryVersionIfUnsupported()
    {
        if (version.IsUnsupported && !_hasQueriedVersion)
        {
            Tell(GetSupportedVersion.Instance);
        }

        _hasQueriedVersion = version.IsUnsupported;
    }

    /// <summary>
    /// Records the version that the state machine supports, and resumes if it is sufficient. The report can arrive after
    /// recovery, because the state machine is created asynchronously.
    /// </summary>
    public void OnVersionReported(int supported)
    {
        var wasUnsupported = version.IsUnsupported;
        version.SetSupportedVersion(supported);
        if (version.IsUnsupported)
        {
            effects.Logger.Error(
                "{Server} cannot apply entries or serve clients: {Reason}", state.Name, version.UnsupportedReason);
            return;
        }

        if (!wasUnsupported)
        {
            return;
        }

        _hasQueriedVersion = false;
        if (_withheld is var (snapshot, libraryOnly))
        {
            _withheld = null;
            Load(snapshot, libraryOnly);
        }
        else
        {
            DispatchCommitted([]);
        }
    }

    /// <summary>Throws if the node's view of the state machine is not one of the legal combinations.</summary>
    public void AssertInvariants()
    {
        Invariant.Require(LastApplied <= LastDispatched && LastDispatched <= state.CommitIndex);
        if (HasState)
        {
            Invariant.Require(Loading is null && integrity.Isolation is null);
        }
    }

    private void NoteResponses(ImmutableArray<PendingReply> replies)
    {
        foreach (var reply in replies)
        {
            if (state.Log.SlotAt(reply.Index).Kind == EntryKind.Command)
            {
                _lastRespondedCommand = reply.Index;
            }
        }
    }

    private void StoreCopyMark(bool wasCopy)
    {
        if (integrity.History.IsCopy != wasCopy)
        {
            Tell(new CopyMarked(integrity.History.IsCopy));
        }
    }

    private void Run(ImmutableArray<ClientQuery> queries)
    {
        var admitted = queries.RemoveAll(query => !TryAdmit(query));
        if (!admitted.IsEmpty)
        {
            Tell(new RunQueries(admitted, state.Identity.Group) { Log = state.Log.View });
        }
    }

    private bool TryAdmit(ClientQuery query)
    {
        var limits = state.Settings.Admission;
        var size = RequestRules.SizeOf(query.Query);
        if (size > limits.MaxCommandBytes)
        {
            effects.Tell(query.Client, new TooLarge(size, limits.MaxCommandBytes));
            return false;
        }

        if (!limits.HasRoomForRead(Queries.Count, size))
        {
            effects.Tell(query.Client, new Overloaded(Queries.Count, PendingRead.RetryAfter));
            return false;
        }

        Queries.Add();
        return true;
    }
}
