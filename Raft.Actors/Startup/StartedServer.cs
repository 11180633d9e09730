using Raft.Actors.Common.Telemetry;

namespace Raft.Actors.Startup;

/// <summary>A server that was started in this process, as seen by components that list all servers.</summary>
/// <param name="System">The server's actor system.</param>
/// <param name="Settings">The settings that the server was started with.</param>
/// <param name="Actor">The actor that accepts the server's requests.</param>
/// <param name="StateMachineType">Returns the type of the state machine, or null until the node has created one.</param>
internal sealed record StartedServer(ActorSystem System, RaftSettings Settings, IActorRef Actor, Func<Type?> StateMachineType)
{
    /// <summary>The state machine's change feed; null if watches are not supported.</summary>
    public ChangeFeed? Changes { get; init; }

    /// <summary>The values that the server publishes for gauges and health checks; null if they are not available.</summary>
    public ServerMetrics? Metrics { get; init; }
}
