using Akka.Event;
using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.StateMachine.Replica.Messages;

namespace Raft.Actors.Node.Services;

/// <summary>
/// Responds to what Raft's rules ask about applying, snapshots and compaction. Its services need none of Raft's components, and
/// so are constructed before those.
/// </summary>
internal sealed class ReplicaPolicy(NodeState state, NodeOutput output, ServiceEnvironment environment) : IApplyPolicy, ILogPolicy
{
    public VersionSupport Version { get; } = new(state, environment.Capabilities);

    public ReplicaIntegrity Integrity { get; } = new(state, output, environment.IntegrityHistory);

    public ReplayCheck Replay { get; } = new(state);

    public ApplyLag Lag { get; } = new(state);

    public DiskReserve Disk { get; } = new(state.Settings.Admission.DiskReserve, environment.MeasureDisk, state.Metrics);

    public StateIsolated? Isolation => Integrity.Isolation;

    public string? IsolationReason => Integrity.IsolationReason;

    public string? UnsupportedReason => Version.IsUnsupported ? Version.UnsupportedReason : null;

    public bool IsReplayUnchecked => Replay.IsPending;

    public bool DefersRepair => Integrity.DefersRepair;

    public long? DisputedIndex => Integrity.Dispute?.Index;

    // A damaged state cannot be sent as a snapshot, so keep the log while there is room: it is the only way to catch up an intact
    // replica that is behind.
    public bool KeepsLog => Integrity.Damage is not null && !state.IsLogHalfFull;

    // A low disk keeps enough for the entries in flight. Otherwise healthy followers would need the snapshot.
    public long TrailingBytes => Disk.Shortage is null
        ? state.Settings.Snapshots.TrailingBytes
        : Math.Min(state.Settings.Snapshots.TrailingBytes, Disk.BaseBytes / 16);

    public bool MayFillDisk(long snapshotBytes) => Disk.Shortage is { } shortage && shortage.FreeBytes < snapshotBytes;

    public bool NeedsRoom(long snapshotBytes) =>
        Disk.Shortage is not null
        || (Disk is { BaseBytes: > 0, Space.FreeBytes: var free } && free < Disk.BaseBytes + snapshotBytes);

    public long GetApplyLimit(long index) => Version.ApplyLimit(index);

    public bool TryBeginLoad(StoredSnapshot snapshot)
    {
        Replay.Restart(snapshot.Index);
        return Version.Supports(snapshot);
    }

    public void OnLoaded()
    {
        if (Integrity.Isolation is not null)
        {
            output.Logger.Warning("{Server} repaired its state from the leader's", state.Name);
            Integrity.OnRepaired();
        }
    }

    public RecordedHash? OnDispatching(long limit, ImmutableArray<PendingReply> replies)
    {
        Replay.NoteResponses(replies);
        Replay.OnDispatching(limit, hasCaughtUp: Lag.IsMeasured || state.Role == RaftRole.Leader);
        return Replay.Expected;
    }

    public void OnApplied(long index) => Lag.OnApplied(index);
}
