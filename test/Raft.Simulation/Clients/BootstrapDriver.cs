using Raft.Simulation.Groups;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Simulation.Clients;

/// <summary>
/// Bootstraps a group from unconfigured servers, as discovery does (bootstrap-expect). Each server casts its bootstrap vote
/// for the first server, which bootstraps the group once all have voted. No other server may bootstrap. Requests are retried
/// until an entry is committed.
/// </summary>
internal sealed class BootstrapDriver
{
    private readonly SimulatedWorld _world;
    private readonly CheckedGroup _group;
    private readonly SeededRandom _random;
    private readonly HashSet<ServerId> _voted = [];

    public BootstrapDriver(SimulatedWorld world, CheckedGroup group)
    {
        _world = world;
        _group = group;
        _random = SeededRandom.Stream(world.Seed, "founder");
        Act();
    }

    private Configuration Configuration => _group.Configuration;

    private ServerId Coordinator => Configuration.Servers[0].Id;

    private void Act()
    {
        // Stop only when an entry has been committed. An "already bootstrapped" rejection is not enough, because that server
        // may still crash before its configuration is durable.
        if (_group.Rules.Committed > 0)
        {
            return;
        }

        if (_voted.Count < Configuration.Servers.Length)
        {
            foreach (var server in Configuration.Servers)
            {
                Ask(server.Id, new DiscoveryVoteRequest(Coordinator, Configuration));
            }
        }
        else
        {
            Ask(Coordinator, new Bootstrap(Configuration));
        }

        _world.Schedule(_random.Between(TimeSpan.FromMilliseconds(50), TimeSpan.FromSeconds(1)), null, Act);
    }

    private void Ask(ServerId server, IRaftRequest request) => _group.Network.Request(
        _group.Server(server), request, new ClientRef(_world, _group.Network, $"founder-{server}", Receive), static _ => { });

    private void Receive(object response)
    {
        if (_world.Trace.KeepsText)
        {
            _world.Trace.Line(_world.Now, "founder", $"<- {response}");
        }

        if (response is DiscoveryVoteGranted vote)
        {
            _voted.Add(vote.ServerId);
        }
    }
}
