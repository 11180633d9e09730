using Raft.Settings;

namespace Raft.Actors.Node;

/// <summary>Notifies the supervisor that the node has recovered from its journal and accepts messages.</summary>
internal sealed record NodeRecovered
{
    public static readonly NodeRecovered Instance = new();
}

/// <summary>
/// Notifies the supervisor that the node has excluded itself from its group after a safety violation. The node must stay
/// excluded after a restart too.
/// </summary>
internal sealed record NodeExcluded(string Reason);

/// <summary>Delivers reloaded settings, already validated, from the supervisor to its node.</summary>
internal sealed record SettingsChanged(RaftSettings Settings);
