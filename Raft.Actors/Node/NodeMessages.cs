using Raft.Actors.Settings;

namespace Raft.Actors.Node;

/// <summary>Notifies the supervisor that the node has recovered from its journal and accepts messages.</summary>
internal sealed record NodeRecovered
{
    public static readonly NodeRecovered Instance = new();
}

/// <summary>
/// Notifies the supervisor that the node has excluded itself after a safety violation. Later incarnations must stay excluded
/// too.
/// </summary>
internal sealed record NodeExcluded(string Reason);

/// <summary>Delivers reloaded settings, already validated, from the supervisor to its node.</summary>
internal sealed record SettingsChanged(RaftSettings Settings);

/// <summary>
/// Asks a supervisor that was shut down, but kept alive, to start a new node. A new supervisor might never receive peer
/// messages, because Akka.Remote caches the actor for each path.
/// </summary>
internal sealed record RestartNode(RaftEnvironment Environment);
