using Akka.Configuration;
using Raft.Actors.Common.Dispatch;
using Raft.Simulation.Clients;
using Raft.TestKit.World;

namespace Raft.Tests.Infrastructure;

/// <summary>Runs the clients' tasks, such as those of a watch, on a simulation's thread and in its time.</summary>
internal sealed class SimulatedClients : ClientEnvironment
{
    private SimulatedWorld? _world;

    public override TimeProvider Time => field ??= new ClientProcess(_world!, clockRate: 1);

    public override bool IsSingleThreaded => true;

    public static SimulatedWorld CreateWorld(ulong seed, Config? config = null)
    {
        var clients = new SimulatedClients();
        return clients._world = new SimulatedWorld(seed, new Trace(keepsText: false), config: config, clients: clients);
    }
}
