using Raft.Actors.Node.Services.Restore;
using Raft.Actors.StateMachine.Replica;
using Raft.Actors.StateMachine.Replica.Messages;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Node.Services;

/// <summary>The parts of a node's environment that only its services use.</summary>
/// <param name="Capabilities">What this server supports, before its state machine has reported its version.</param>
/// <param name="Files">The files of the replica beside its journal and snapshots.</param>
internal sealed record ServiceEnvironment(Capabilities Capabilities, IReplicaFiles Files)
{
    /// <inheritdoc cref="InitRule"/>
    public InitRule Init { get; init; } = InitRule.Automatic;

    /// <summary>The repairs and suspensions of earlier incarnations.</summary>
    public IntegrityHistory IntegrityHistory { get; init; } = IntegrityHistory.Empty;

    /// <summary>The entries at which the state machine of the previous incarnation threw; null if it did not.</summary>
    public FailedEntries? PreviousFailure { get; init; }

    /// <summary>Returns the disk's free and total bytes, or null if they are unknown.</summary>
    public Func<(long Free, long Total)?> MeasureDisk { get; init; } = static () => null;

    /// <summary>Whether the journal and the snapshots are in a database, and not on that disk.</summary>
    public bool UsesDatabase { get; init; }

    /// <summary>Lets the groups of a process take turns at snapshots on a low disk.</summary>
    public EarlySnapshotLimiter? EarlySnapshots { get; init; }

    /// <summary>Returns the actor of the segment journal, or null if the server has another journal.</summary>
    public Func<IActorRef?> FindSegmentJournal { get; init; } = static () => null;
}
