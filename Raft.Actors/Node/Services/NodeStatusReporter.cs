using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.Proposals;
using Raft.Actors.Node.Consensus.Snapshots;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Services.Disk;
using Raft.Actors.Node.Services.Health;
using Raft.Actors.Node.Services.Releases;
using Raft.Actors.Node.Services.Restore;

namespace Raft.Actors.Node.Services;

/// <summary>Builds the server's status and configuration reports. It never changes state.</summary>
internal sealed class NodeStatusReporter(
    NodeState state, StateMachineProxy machine, LocalHealth health, RetainedSnapshots retained, ProposalQueue proposals,
    PeerLinks links, VersionSupport version, DiskReserve disk, InitTracker init)
{
    private Capabilities LocalCapabilities => version.Capabilities;

    /// <summary>Builds the server's status.</summary>
    /// <param name="leader">The leader's services; null if this server is not the leader.</param>
    public RaftStatus Status(LeaderServices? leader)
    {
        var (unreachable, unconfirmed) = links.FindSilent();
        var level = state.Configuration.Level;
        var storedLevel = Math.Max(level, state.Configurations.HighestStoredLevel);
        return new RaftStatus(
            state.Settings.Group,
            state.Self,
            state.Role,
            state.Term,
            state.VotedFor,
            state.Leader.Id,
            state.LeaderAddress,
            state.CommitIndex,
            machine.LastApplied,
            state.Log.FirstIndex,
            state.Log.LastIndex,
            state.Log.LastTerm,
            state.Journal.DurableIndex,
            state.Configuration,
            proposals.InFlight,
            leader is null ? state.Leader.TimeSinceContact(state.Now) : null,
            leader is null ? [] : [.. leader.Monitor.Statuses()])
        {
            Snapshot = retained.Newest?.Content is { } snapshot
                ? new SnapshotStatus(snapshot.Index, snapshot.Term, snapshot.Bytes)
                : SnapshotStatus.None,
            Restore = machine.Applied.Restore,
            Identity = state.Identity.Group,
            Journal = state.Identity.Journal,
            NotServing = health.NotServingReason ?? health.StateMachine.StallReason,
            Lagging = health.LagReason,
            Slow = health.SlowDiskReason ?? leader?.Transfers.SlowReason,
            Shedding = leader?.Shedder.Problem,
            ClockProblem = leader?.Clocks.Problem,
            ReleaseConflict = health.Release.Result?.Conflict,
            IsReleaseRefused = health.Release.IsRefused,
            DataProgress = health.Release.Result?.Progress ?? [],
            NeedsRestart = state.Safety.LostFiles is null && health.StateMachine.IsBlockedAlone(state.Settings.MaxBlocked),
            QueryDuration = health.StateMachine.QueryDuration,
            HasQueryBacklog = machine.Shared.Queries.IsDelaying && !health.StateMachine.IsBlockedAlone(state.Settings.MaxLag),
            LeaderPriority = state.Settings.LeaderPriority,
            UnreachablePeers = unreachable,
            UnconfirmedPeers = unconfirmed,
            Software = LocalCapabilities.Software,
            Failure = machine.StoppedAt?.AsFailure,
            CommandTimes = leader is null ? null : proposals.Latencies.Times,
            IsDiskFull = disk.Shortage is not null,
            IsLogFull = health.Snapshots.HasLogStayedFull,
            SnapshotProblem = health.Snapshots.Problem,
            Build = state.Identity.Build,
            Integrity = health.Integrity.Status,
            Archive = state.Metrics.DescribeArchive?.Invoke(),
            HasBackupKey = state.Metrics.HasBackupKey,
            IsPausedForRestore = leader?.Phase.Current == GroupPhase.Paused,
            NewGroup = init.Status,
            Upgrade = new(level, state.SupportedLevel, CanRollBack: storedLevel <= GroupLevel.OfPreviousRelease)
            {
                Waiting = GroupLevel.FeaturesAbove(level),
                Obstacle = leader?.Levels.Obstacle,
            },
        };
    }

    /// <summary>Builds a report of the group's configuration and of what this server knows about each member.</summary>
    public ConfigurationInfo ConfigurationInfo(LeaderServices? leader) =>
        new(state.Configurations.LatestIndex, state.Configuration, state.Configurations.IsLatestCommitted)
        {
            Members = [.. MemberStatuses(leader)],
            Level = state.Configuration.Level,
        };

    /// <summary>Lists the status of this server and, on a leader, of each follower.</summary>
    private IEnumerable<MemberStatus> MemberStatuses(LeaderServices? leader)
    {
        foreach (var server in state.Configuration.Servers)
        {
            if (server.Id == state.Self)
            {
                yield return StatusOf(server.Id, LocalCapabilities) with { NotServing = health.NotServingReason };
            }
            else if (leader?.Role.Followers.Find(server.Id) is { } follower)
            {
                yield return StatusOf(server.Id, follower.Capabilities) with
                {
                    NotServing = follower.NotServing,
                    PendingPromotionReason = leader.Role.Changes.GetPendingPromotionReason(server.Id),
                };
            }
        }
    }

    private MemberStatus StatusOf(ServerId server, Capabilities? capabilities) => capabilities is null
        ? new MemberStatus(server)
        : new MemberStatus(server)
        {
            Software = capabilities.Software,
            HighestEntryKind = capabilities.HighestEntryKind,
            StateMachineVersion = capabilities.StateMachineVersion,
            UnsupportedTypeCount = LocalCapabilities.Types.Count(type => !capabilities.SupportsType(type)),
            UnsupportedTypes =
            [
                .. machine.Profile.Codec.Types
                    .Where(type => !capabilities.SupportsType(type.Hash))
                    .Select(static type => type.Name)
                    .Order(StringComparer.Ordinal)
                    .Take(MemberStatus.MaxNames),
            ],
        };
}
