using Akka.Event;
using Raft.Actors.Common;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.StateMachine.Replica.Workers;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Consensus.Applying;

/// <summary>
/// Sends committed entries and snapshots to the state machine's actor, and tracks what it has applied and loaded (lastApplied in
/// figure 2). A server without a state keeps its log and its vote, but cannot serve clients.
/// </summary>
internal sealed class StateMachineProxy(NodeState state, NodeOutput output, IApplyPolicy policy, PayloadCodec codec)
{
    private TimeSpan _loadStartedAt;

    // The hash that the replay must reproduce.
    private RecordedHash? _expected;

    // The last index of the log with which the node started.
    private long _replayEnd;

    // A snapshot that is not loaded yet, because the state machine does not support its version.
    private (StoredSnapshot Snapshot, bool LibraryOnly)? _withheld;

    public StateMachineProfile Profile { get; private set; } = new(codec);

    public SharedWithNode Shared { get; } = new();

    /// <summary>False while the state machine is waiting for its state from a snapshot.</summary>
    public bool HasState { get; private set; } = true;

    /// <summary>Whether the state machine exists, but has yet to open its on-disk state.</summary>
    public bool IsOpening { get; private set; }

    /// <summary>Where the on-disk state ended when it was last opened; null if there is none.</summary>
    public StateOpened? Opened { get; private set; }

    /// <summary>The snapshot that the state machine is loading; null if there is none.</summary>
    public StoredSnapshot? Loading { get; private set; }

    /// <summary>The state machine's latest report of its progress.</summary>
    public AppliedUpTo Applied { get; private set; } = new(0, null);

    /// <summary>The index of the last entry that the state machine has applied.</summary>
    public long LastApplied => Applied.Index;

    /// <summary>When the state machine last reported progress, or began the work that its next entries wait for.</summary>
    public TimeSpan ProgressAt { get; private set; }

    /// <summary>Decides when the commands since the newest snapshot would take too long to replay.</summary>
    public ReplayBudget Replay { get; } = new();

    /// <summary>The index by which the last large upload was completed or discarded; 0 if there was none.</summary>
    public long LargeUploadEndedAt { get; private set; }

    /// <summary>The index of the last entry sent to the state machine, which may not have applied it yet.</summary>
    public long LastDispatched { get; private set; }

    /// <summary>The fault at which the state machine threw in two consecutive incarnations; null if there is none.</summary>
    public StateMachineFault? StoppedAt { get; private set; }

    /// <summary>
    /// The reason why the state machine has stopped, with the remedy. The text is the same in every incarnation.
    /// </summary>
    public string? FaultDescription => StoppedAt is { } fault ? $"{fault.Description}. {fault.Remedy}" : null;

    /// <summary>The reason why a leader must reject commands and reads; null if it can accept them.</summary>
    public string? StoppedReason => FaultDescription ?? policy.IsolationReason;

    /// <summary>
    /// The index up to which clients have received responses. A state machine that has stopped or awaits repair fails
    /// committed commands instead of applying them, so this is then the commit index.
    /// </summary>
    public long LastResponded => StoppedAt is null && policy.Isolation is null ? LastApplied : state.CommitIndex;

    /// <summary>
    /// Whether committed entries are withheld from the state machine because the log has a request to skip one of them that
    /// is not committed yet.
    /// </summary>
    public bool IsBlockedBySkip => state.Log.Skips.GetApplyLimit(state.CommitIndex) < state.CommitIndex;

    /// <summary>Whether the state can catch up with the log without a snapshot from the leader.</summary>
    public bool CanCatchUpFromLog => HasState || Loading is not null || policy.UnsupportedReason is not null;

    /// <summary>The failure of the newest snapshot since the last successful load; null if there is none.</summary>
    public StateLoadFailed? LoadFailure { get; private set; }

    /// <summary>Whether another download would fail like the last load, so that this server asks for none.</summary>
    public bool DefersDownload { get; set; }

    /// <summary>Whether the state machine needs a snapshot from the leader, and can be expected to load it.</summary>
    public bool WantsLeaderSnapshot => !CanCatchUpFromLog && !DefersDownload;

    /// <summary>The reason why the state is missing or stalled indefinitely; null if it follows the log.</summary>
    public string? UnavailableReason
    {
        get
        {
            if (policy.UnsupportedReason is { } unsupported)
            {
                return unsupported;
            }

            if (DefersDownload && Loading is null)
            {
                return DescribeFutileLoad(LoadFailure!);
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

            if (Profile.IsDurable)
            {
                return "its on-disk state does not match its log; it waits for the leader's state";
            }

            var cause = LoadFailure is null ? string.Empty : $" ({LoadFailure.Reason})";
            return $"it has no state, because its snapshot is unreadable or includes a skipped entry{cause}; it waits for a "
                + "snapshot from the leader";
        }
    }

    /// <summary>Whether committed entries of the log with which the node started have yet to be applied.</summary>
    public bool IsReplaying => LastApplied < Math.Min(_replayEnd, state.CommitIndex) || LastApplied < _expected?.Index;

    /// <summary>Records that the node has read its log.</summary>
    public void OnRecovered() => _replayEnd = state.Log.LastIndex;

    /// <summary>Records what the new state machine has reported about itself.</summary>
    public void OnCreated(StateMachineCreated created, IReplicaLayerFactory? layer)
    {
        var settings = state.Settings;
        IsOpening = created.IsDurable;
        Profile = Profile with
        {
            Contract = created.Contract,
            OperatorRule = created.OperatorRule,
            CommandFilter = created.CommandFilter,
            LevelRule = created.LevelRule,
            ObservesClocks = created.ObservesClocks,
            HasTransactions = created.HasTransactions,
            Layer = created.HasTransactions ? layer : null,
            ReplaysCommands = created.ReplaysCommands && settings.AreChecksEnabled && settings.Snapshots.RestoreOnStart,
        };
    }

    public void OnDiskReserveRuleFound(DiskReserveRuleFound found) => Profile = Profile with { DiskReserveRule = found.Rule };

    /// <summary>Records that the state machine has opened its on-disk state.</summary>
    public void OnOpened(StateOpened opened)
    {
        IsOpening = false;
        Opened = opened;
        Profile = Profile with { IsDurable = true };
        output.Logger.Info("{Server} opened its on-disk state at index {Index}", state.Name, opened.Index);
    }

    /// <summary>Records the state machine's progress.</summary>
    public void OnApplied(AppliedUpTo applied)
    {
        if (applied.Restore is null && Applied.Restore?.BytesReceived >= state.Settings.Snapshots.ThresholdBytes)
        {
            LargeUploadEndedAt = applied.Index;
        }

        if (applied is { IsStaging: true, Restore: { } restore })
        {
            state.LargestUploadBytes = Math.Max(state.LargestUploadBytes, restore.Bytes);
        }

        ProgressAt = state.Now;
        Applied = applied;
        policy.OnApplied(applied.Index);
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
                ProgressAt = Shared.Busy.Since ?? state.Now;
            }

            var skips = state.Log.Skips;
            var limit = policy.GetApplyLimit(skips.GetApplyLimit(state.CommitIndex));
            LastDispatched = Math.Max(LastDispatched, limit);
            if (Profile.ReplaysCommands)
            {
                _expected = policy.OnDispatching(limit, replies);
            }

            output.TellStateMachine(new ApplyCommitted(state.Log.View, limit, replies)
            {
                Skips = skips.Committed(state.CommitIndex),
                Group = state.Identity.Group,
                Journal = state.Identity.Journal,
                Expected = _expected,
            });
        }
        else if (policy.Isolation is { } isolation)
        {
            foreach (var pending in replies)
            {
                output.Tell(pending.Client, new StateMachineFailed(pending.Index, isolation.Reason, RaftOutcome.Unknown));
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
        _expected = null;
        if (policy.TryBeginLoad(snapshot))
        {
            output.TellStateMachine(new LoadState(snapshot, libraryOnly));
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

        output.Logger.Info("{Server} loaded the snapshot at index {Index}", state.Name, snapshot.Index);
        policy.OnLoaded();
        Loading = null;
        HasState = true;
        LoadFailure = null;
        DefersDownload = false;
        LastDispatched = Math.Max(LastDispatched, snapshot.Index);
        Replay.OnLoaded(Applied.ApplyTime, state.Now - _loadStartedAt);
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
    public bool TryFailLoad(StateLoadFailed failed)
    {
        if (Loading != failed.Snapshot)
        {
            return false;
        }

        LoadFailure = LoadFailure?.Snapshot.Number > failed.Snapshot.Number ? LoadFailure : failed;
        Loading = null;
        return true;
    }

    /// <summary>Records that the state machine applies no more entries in this incarnation.</summary>
    public void StopAt(StateMachineFault fault) => StoppedAt = fault;

    /// <summary>Records that there is no usable state, and nothing local to rebuild it from.</summary>
    public void MarkStateMissing() => HasState = false;

    /// <summary>Loads or dispatches what was withheld, now that the state machine supports its version.</summary>
    public void Resume()
    {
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
            Invariant.Require(Loading is null && policy.Isolation is null);
        }
    }

    private static string DescribeFutileLoad(StateLoadFailed failed)
    {
        var snapshot = $"the snapshot at index {failed.Snapshot.Index}, of {failed.Snapshot.Content.Bytes} bytes";
        return failed.Obstacle == LoadObstacle.Memory
            ? $"it has too little memory to load {snapshot} ({failed.Reason}). Give it more memory, and restart it "
                + "(docs/operations/troubleshooting.md, Too little memory)"
            : $"its state machine failed to load the leader's copy of {snapshot} ({failed.Reason}). Run a build that can load "
                + "it; it pauses before the next download";
    }
}
