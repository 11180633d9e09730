namespace Raft.Simulation.Clients;

/// <summary>A simulated client, as seen by the simulation driver.</summary>
internal interface ISimulatedClient
{
    /// <summary>Whether the client's final operation has succeeded.</summary>
    bool IsFinished { get; }

    /// <summary>A description of what the client is waiting for, for violation reports.</summary>
    string PendingDescription { get; }

    /// <summary>
    /// Notifies the client that all faults have ended, so that it retries one final operation until it succeeds.
    /// </summary>
    void Finish();
}
