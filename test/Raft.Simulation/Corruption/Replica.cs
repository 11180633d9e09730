using Raft.TestKit.Servers;

namespace Raft.Simulation.Corruption;

/// <summary>A server and the faults of its state, which outlive its process.</summary>
internal sealed class Replica(SimulatedServer server)
{
    public SimulatedServer Server => server;

    public string Name => server.Id.Value;

    /// <summary>Whether its state on disk has a checksum mismatch, until that state is moved aside.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether each command makes its state differ.</summary>
    public bool IsNondeterministic { get; set; }

    /// <summary>Since when its node has been isolated; null if it is not.</summary>
    public TimeSpan? IsolatedSince { get; set; }

    public ChainMachine? Machine => server.IsUp ? server.StateMachine as ChainMachine : null;

    public IntegrityStatus? Integrity => server.Observe()?.Integrity;
}
