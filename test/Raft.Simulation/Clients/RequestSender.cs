using Raft.Simulation.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Sends a simulated client's requests, usually to the server in the last leader hint, and traces each response.
/// </summary>
internal sealed class RequestSender(SimulatedWorld world, CheckedGroup group, History history, string name, SeededRandom random)
{
    private ServerId _hint;

    /// <summary>
    /// Returns the leader that a response implies. A failure clears the hint, because a former leader may never lead again.
    /// </summary>
    public static ServerId GetLeaderHint(object response, ServerId recipient) => response switch
    {
        NotLeader notLeader => notLeader.LeaderId,
        RaftFailure => default,
        _ => recipient,
    };

    /// <summary>Sends a request to a server. The response may be delayed or lost.</summary>
    public void Ask(IRaftRequest request, double followsHintRate, Action<object> onResponse)
    {
        var id = history.NextId();
        var server = group.ServerFor(_hint, followsHintRate, random);
        WriteTrace($"asks {server.Id} {MessageText.Of(request)}");
        group.Network.Request(
            server,
            request,
            new ClientRef(world, group.Network, $"{name}-{id}", Receive, () => history.OnResponseSent(id)),
            incarnation => history.OnRequestArrived(id, incarnation, request));

        void Receive(object response)
        {
            WriteTrace($"<- {MessageText.Of(response)} to {MessageText.Of(request)}");
            history.OnResponseReceived(id);
            _hint = GetLeaderHint(response, server.Id);
            onResponse(response);
        }
    }

    private void WriteTrace(string text)
    {
        if (world.Trace.KeepsText)
        {
            world.Trace.Line(world.Now, name, text);
        }
    }
}
