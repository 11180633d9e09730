using Raft.Actors.Node.Consensus.Applying;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;
using Raft.Actors.Node.Services.Health;

namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>The receiver side of heartbeats. The leader and its follower also use them to exchange their health.</summary>
internal sealed class HeartbeatHandler(
    NodeState state, NodeOutput output, StateMachineProxy machine, LocalHealth health, Func<int> countUnreachablePeers)
{
    private (IActorRef Leader, Heartbeat Heartbeat)? _heldHeartbeat;

    /// <summary>
    /// Responds to a heartbeat. The response never waits for entries, only for a new term to become durable. While it waits,
    /// only the latest heartbeat is kept.
    /// </summary>
    public void OnHeartbeat(Heartbeat heartbeat)
    {
        if (heartbeat.ClaimsLease)
        {
            state.Leader.LeaseGrantedAt = state.Now;
        }

        health.StateMachine.CompareWith(heartbeat.LeaderApplied);
        health.Release.CompareWith(heartbeat.FewestFindings);
        health.Integrity.TrustedLeaderTerm = heartbeat.IsLeaderUntrusted ? 0 : state.Term;
        if (state.HardState.DurableTerm == state.Term)
        {
            RespondToHeartbeat(output.Sender, heartbeat);
            return;
        }

        if (_heldHeartbeat is null)
        {
            state.Journal.WhenDurable(RespondToHeldHeartbeat);
        }

        _heldHeartbeat = (output.Sender, heartbeat);
    }

    private void RespondToHeldHeartbeat()
    {
        var term = state.Term;
        if (_heldHeartbeat is var (leader, heartbeat) && heartbeat.Header.Term == term && state.HardState.DurableTerm == term)
        {
            RespondToHeartbeat(leader, heartbeat);
        }

        _heldHeartbeat = null;
    }

    /// <summary>Sends this server's status. Its capabilities and its report are included only if the leader lacks them.</summary>
    private void RespondToHeartbeat(IActorRef leader, Heartbeat heartbeat)
    {
        var capabilities = machine.Version.Capabilities;
        var report = heartbeat.KnownReport is null ? null : health.Integrity.Report;
        output.Tell(leader, new HeartbeatResponse(state.HeaderTo(heartbeat.Header.From), heartbeat.Sequence)
        {
            CapabilitiesDigest = capabilities.Digest,
            Capabilities = heartbeat.KnownCapabilities == capabilities.Digest ? null : capabilities,
            NotServing = health.NotServingReason,
            State = new StateReport(machine.LastApplied, machine.StoppedAt?.Index ?? 0)
            {
                Lagging = health.LagReason ?? health.StateMachine.StallReason ?? health.Snapshots.FullLogReason,
                Release = health.Release.Fitness,
                LeaderPriority = state.Settings.LeaderPriority,
                UnreachablePeers = countUnreachablePeers(),
                WallClock = state.WallClock().ToUnixTimeMilliseconds(),
                Pace = health.StateMachine.Pace,
                Metadata = state.Settings.Metadata,
                SupportedLevel = state.SupportedLevel,
            },
            ReportRevision = report?.Revision,
            Report = report?.Revision == heartbeat.KnownReport ? null : report,
            LowDisk = state.Disk.Shortage,
        });
    }
}
