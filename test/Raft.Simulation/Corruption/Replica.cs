using Raft.TestKit.Servers;

namespace Raft.Simulation.Corruption;

/// <summary>A server and the faults injected into its state, which persist across restarts.</summary>
internal sealed class Replica(SimulatedServer server)
{
    public SimulatedServer Server => server;

    public string Name => server.Id.Value;

    /// <summary>Whether the state on disk has a checksum mismatch. It is cleared when the state is moved aside.</summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether every command makes this replica's state diverge.</summary>
    public bool IsNondeterministic { get; set; }

    /// <summary>The time at which the node was isolated, or null if it is not isolated.</summary>
    public TimeSpan? IsolatedSince { get; set; }

    public ChainMachine? Machine => server.IsUp ? server.StateMachine as ChainMachine : null;

    public IntegrityStatus? Integrity => server.Observe()?.Integrity;
}
