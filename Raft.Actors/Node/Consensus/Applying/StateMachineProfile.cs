using Raft.Actors.Protocol.Payloads;
using Raft.Actors.StateMachine.Replica;

namespace Raft.Actors.Node.Consensus.Applying;

/// <summary>The properties of the application's state machine, which reports most of them when it is created.</summary>
/// <param name="Codec">Serializes its commands and queries.</param>
internal sealed record StateMachineProfile(PayloadCodec Codec)
{
    /// <summary>The requests that it handles, for clients to compare with theirs; null if it declares none.</summary>
    public RequestContract? Contract { get; init; }

    /// <summary>Decides which commands only an operator may send; null if there are none.</summary>
    public IOperatorRule? OperatorRule { get; init; }

    /// <summary>Refuses the commands that it has no handler for; null if it takes any.</summary>
    public ITypedSource? CommandFilter { get; init; }

    /// <summary>Decides which commands need a higher level; null if there are none.</summary>
    public ILevelRule? LevelRule { get; init; }

    /// <summary>Whether it is an <see cref="IClockObserver"/>.</summary>
    public bool ObservesClocks { get; init; }

    /// <summary>Selects the commands that may use the disk reserve; null if it has no such rule.</summary>
    public IDiskReserveRule? DiskReserveRule { get; init; }

    /// <summary>Whether the leader evaluates commands, and appends their outcomes.</summary>
    public bool HasTransactions { get; init; }

    /// <summary>The layer that evaluates commands; null unless <see cref="HasTransactions"/>.</summary>
    public IReplicaLayerFactory? Layer { get; init; }

    /// <summary>Whether it keeps its state on disk.</summary>
    public bool IsDurable { get; init; }

    /// <summary>Whether a restart runs the logged commands again, and the settings let the result be checked.</summary>
    public bool ReplaysCommands { get; init; }
}
