using Raft.Actors.Node.Consensus.Elections;
using Raft.Actors.Node.Consensus.State;
using Raft.Actors.Node.Output;

namespace Raft.Actors.Node.Consensus.Follower;

/// <summary>The receiver side of heartbeats. The leader and its follower also use them to exchange their health.</summary>
internal sealed class HeartbeatHandler(NodeState state, NodeOutput output, IServerHealth health, Func<int> countUnreachablePeers)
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

        health.OnHeartbeat(heartbeat);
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

    private void RespondToHeartbeat(IActorRef leader, Heartbeat heartbeat) =>
        output.Tell(leader, health.CreateResponse(heartbeat, countUnreachablePeers()));
}
