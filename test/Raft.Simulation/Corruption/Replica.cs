using Raft.TestKit.Servers;

namespace Raft.Simulation.Corruption;

/// <summary>A server and the faults injected into its state, which persist across restarts.</summary>
internal sealed class Replica(SimulatedServer server)
{
    public SimulatedServer Server => server;

    public string Name => server.Id.Value;

    /// <summary>
    /// Whether the state on disk has a checksum mismatch. The flag is cleared when the server moves the damaged files aside.
    /// </summary>
    public bool IsDamaged { get; set; }

    /// <summary>Whether every command makes this replica's state diverge.</summary>
    public bool IsNondeterministic { get; set; }

    /// <summary>
    /// The time at which the node stopped serving its state because the state is corrupt, or null if the node is in service.
    /// </summary>
    public TimeSpan? IsolatedSince { get; set; }

    public ChainMachine? Machine => server.IsUp ? server.StateMachine as ChainMachine : null;

    public IntegrityStatus? Integrity => server.Observe()?.Integrity;
}
