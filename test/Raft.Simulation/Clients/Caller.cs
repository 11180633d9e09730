using Raft.Simulation.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Sends a simulated client's requests, usually to the server in the last leader hint, and traces each response.
/// </summary>
internal sealed class Caller(SimulatedWorld world, CheckedGroup group, History history, string name, SeededRandom random)
{
    private ServerId _hint;

    /// <summary>
    /// Returns the leader that a response implies. A failure clears the hint, because a former leader may never lead again.
    /// </summary>
    public static ServerId LeaderBy(object answer, ServerId asked) => answer switch
    {
        NotLeader refused => refused.LeaderId,
        RaftFailure => default,
        _ => asked,
    };

    /// <summary>Sends a request to a server. The response may be duplicated, delayed or lost.</summary>
    public void Ask(IRaftRequest request, double followsHintRate, Action<object> onAnswer)
    {
        var id = history.NextId();
        var server = group.ServerFor(_hint, followsHintRate, random);
        Note($"asks {server.Id} {MessageText.Of(request)}");
        group.Network.Request(
            server,
            request,
            new ClientRef(world, group.Network, $"{name}-{id}", Receive, () => history.Said(id)),
            life => history.Arrived(id, life, request));

        void Receive(object answer)
        {
            Note($"<- {MessageText.Of(answer)} to {MessageText.Of(request)}");
            history.Answered(id);
            _hint = LeaderBy(answer, server.Id);
            onAnswer(answer);
        }
    }

    private void Note(string text)
    {
        if (world.Trace.KeepsText)
        {
            world.Trace.Line(world.Now, name, text);
        }
    }
}
