using Raft.Actors.Settings;
using Raft.Actors.Watching;

namespace Raft.Actors;

/// <summary>A server of this process, for whatever shows them all.</summary>
/// <param name="System">Its actor system.</param>
/// <param name="Settings">The settings with which it started.</param>
/// <param name="Actor">The actor that takes its requests.</param>
/// <param name="StateMachineType">Gives the type of its state machine; null until the node has made one.</param>
internal sealed record StartedServer(ActorSystem System, RaftSettings Settings, IActorRef Actor, Func<Type?> StateMachineType)
{
    /// <summary>The feed of its changes; null if they cannot be watched.</summary>
    public ChangeFeed? Changes { get; init; }
}
