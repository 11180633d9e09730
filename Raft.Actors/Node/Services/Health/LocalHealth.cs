using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Membership;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Integrity;
using Raft.Actors.Node.Services.Releases;

namespace Raft.Actors.Node.Services.Health;

/// <summary>
/// Judges this server: combines what the services have found into its <see cref="Eligibility"/>, and describes it for the
/// status, heartbeat responses and refusals.
/// </summary>
internal sealed class LocalHealth(
    NodeState state, GroupBootstrapper bootstrapper, StateMachineProxy machine, StateMachineMonitor monitor,
    ReplicaIntegrity integrity, ReplayCheck replay, VersionSupport version, ReleaseReadiness release, DiskReserve disk,
    SnapshotCoordinator snapshots, StateAdoption adoption) : IServerHealth
{
    private const string MissedRecovery = "its group was recovered by force, and it waits to be added and to get the new log "
        + "(docs/operations/lost-servers.md, Two histories)";

    public ReplicaIntegrity Integrity => integrity;

    public ReleaseReadiness Release => release;

    public SnapshotCoordinator Snapshots => snapshots;

    public StateMachineMonitor StateMachine => monitor;

    public Eligibility Eligibility => new(
        ServingEligibility.Impairments
        | When(state.Identity.Build is null || machine.IsOpening || adoption.IsUnfinished, Impairments.StateMachineStarting)
        | When(state.IsJournalStalled, Impairments.JournalStalled)
        | When(integrity.Damage is not null, Impairments.StateDamaged)
        | When(release.IsRefused, Impairments.ReleaseRefused)
        | When(state.Settings.LeaderPriority == 0, Impairments.LowestPriority));

    public string? NotServingReason => ServingEligibility is { MayServe: false } eligibility ? Describe(eligibility) : null;

    public string? BlockedReason =>
        monitor.IsBlockedAlone(state.Settings.MaxLag) ? LagReason ?? "its state machine was blocked" : null;

    // During a dispute, the replicas would give different results. During a deploy, this release may yet lack its indexes.
    public bool MayStandInForLeader => !Eligibility.Has(~Impairments.LowestPriority) && LagReason is null
        && integrity.Dispute is null && release.Result is null or { Conflict: null, Progress.IsEmpty: true };

    /// <summary>Describes a journal whose writes are slow; otherwise null.</summary>
    public string? SlowDiskReason
    {
        get
        {
            // An election has too few writes for a sustained measurement.
            var completed = state.Leader.Id.IsNone ? state.WriteTimes.Last : state.WriteTime;
            var inFlight = state.Journal.WriteAge(state.Now);
            var time = completed > inFlight ? completed : inFlight;
            return time > state.Settings.Journal.SlowWriteTime
                ? $"its disk needs {(long)time.TotalMilliseconds} ms for a journal write"
                : null;
        }
    }

    /// <summary>The reason why the server does not keep up, although it may serve; null if it keeps up.</summary>
    public string? LagReason
    {
        get
        {
            var limit = state.Settings.MaxLag;
            if (state.IsJournalStalled)
            {
                return "its journal has stalled";
            }

            if (monitor.IsBlockedAlone(limit))
            {
                return $"its state machine is blocked after entry {machine.LastApplied}";
            }

            if (machine.IsReplaying)
            {
                return $"it is replaying its log, and has applied {machine.LastApplied} of {state.CommitIndex} entries";
            }

            if (monitor.Lag.IsBehind && disk.IsBeingUsedUp(disk.Space))
            {
                return $"it gets no entries after {state.Log.LastIndex} until its disk has room again";
            }

            if (monitor.Lag.IsBehind)
            {
                return $"it applies entries more than {limit.TotalSeconds:0.#} s after another replica (raft.health.max-lag), "
                    + $"and has reached entry {machine.LastApplied}";
            }

            var isFollowing = state.Role == RaftRole.Follower && !state.Leader.Id.IsNone;
            if (isFollowing && !monitor.Lag.IsMeasured)
            {
                return "it has not caught up with the leader since it started";
            }

            return state.Leader.Id.IsNone ? null : release.CheckingReason;
        }
    }

    /// <summary>Only the impairments that prevent serving. Every heartbeat response needs these, and not the others.</summary>
    private Eligibility ServingEligibility => new(
        When(state.Safety.NotServing is not null, Impairments.SafetyBroken)
        | When(state.HasMissedRecovery, Impairments.MissedRecovery)
        | When(bootstrapper.PendingReason is not null, Impairments.Bootstrapping)
        | When(version.IsUnsupported, Impairments.UnsupportedVersion)
        | When(machine.StoppedAt is not null, Impairments.StateMachineStopped)
        | When(integrity.IsIsolated, Impairments.StateIsolated)
        | When(!machine.HasState && !IsAwaitingRepair, Impairments.AwaitingState)
        | When(machine.IsBlockedBySkip, Impairments.PendingSkip)
        | When(replay.UncheckedReason is not null, Impairments.UncheckedReplay));

    /// <summary>Whether the state is out of service, and no snapshot that replaces it has been stored yet.</summary>
    private bool IsAwaitingRepair =>
        integrity.Isolation is not null && machine.Loading is null && snapshots.Pending is not { IsStored: true };

    public void OnHeartbeat(Heartbeat heartbeat)
    {
        monitor.CompareWith(heartbeat.LeaderApplied);
        release.CompareWith(heartbeat.FewestFindings);
        integrity.TrustedLeaderTerm = heartbeat.IsLeaderUntrusted ? 0 : state.Term;
    }

    /// <summary>Creates the response. It has the capabilities and the report only if the leader lacks them.</summary>
    public HeartbeatResponse CreateResponse(Heartbeat heartbeat, int unreachablePeers)
    {
        var capabilities = version.Capabilities;
        var report = heartbeat.KnownReport is null ? null : integrity.Report;
        return new HeartbeatResponse(state.HeaderTo(heartbeat.Header.From), heartbeat.Sequence)
        {
            CapabilitiesDigest = capabilities.Digest,
            Capabilities = heartbeat.KnownCapabilities == capabilities.Digest ? null : capabilities,
            NotServing = NotServingReason,
            State = new StateReport(machine.LastApplied, machine.StoppedAt?.Index ?? 0)
            {
                Lagging = LagReason ?? monitor.StallReason ?? snapshots.FullLogReason,
                Release = release.Fitness,
                LeaderPriority = state.Settings.LeaderPriority,
                UnreachablePeers = unreachablePeers,
                WallClock = state.WallClock().ToUnixTimeMilliseconds(),
                Pace = monitor.Pace,
                Metadata = state.Settings.Metadata,
                SupportedLevel = state.SupportedLevel,
            },
            ReportRevision = report?.Revision,
            Report = report?.Revision == heartbeat.KnownReport ? null : report,
            LowDisk = disk.Shortage,
        };
    }

    private string Describe(Eligibility eligibility) =>
        state.Safety.NotServing
        ?? (eligibility.Has(Impairments.MissedRecovery) ? MissedRecovery : null)
        ?? bootstrapper.PendingReason
        ?? machine.UnavailableReason
        ?? (eligibility.Has(Impairments.PendingSkip) ? "it waits to learn whether an unapplied entry is skipped" : null)
        ?? replay.UncheckedReason
        ?? eligibility.Impairments.ToString();

    private static Impairments When(bool applies, Impairments impairment) => applies ? impairment : Impairments.None;
}
