using Raft.Simulation.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.Servers;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// A simulated operator that polls the leader. If the leader's state machine has stopped at an entry, the operator requests a
/// skip until the entry is skipped.
/// </summary>
internal sealed class Operator
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(500);

    private readonly SimulatedWorld _world;
    private readonly CheckedGroup _group;
    private readonly SeededRandom _random;
    private long _requestCount;

    public Operator(SimulatedWorld world, CheckedGroup group)
    {
        _world = world;
        _group = group;
        _random = SeededRandom.Stream(world.Seed, "operator");
        Act();
    }

    public void Ask(SimulatedServer server, IRaftRequest request) => _group.Network.Request(
        server, request, new ClientRef(_world, _group.Network, $"operator-{++_requestCount}", Receive), static _ => { });

    private void Act()
    {
        if (_group.Leader is { } leader
            && CheckedGroup.Observe(leader) is { StoppedAt: > 0 } stopped
            && stopped.Log.TermAt(stopped.StoppedAt) is { } term)
        {
            Ask(leader, new SkipEntry(stopped.StoppedAt, term));
        }

        _world.Schedule(_random.Around(PollInterval) + TimeSpan.FromTicks(1), null, Act);
    }

    private void Receive(object response)
    {
        if (_world.Trace.KeepsText)
        {
            _world.Trace.Line(_world.Now, "operator", $"<- {response}");
        }
    }
}
