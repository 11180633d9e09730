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

/// <summary>To the node: the server's files were deleted, moved or replaced.</summary>
/// <param name="Loss">Describes a file that is gone.</param>
internal sealed record FilesLost(string Loss)
{
    public string Reason => $"{Loss}, so its memory may be the last copy of the state. Do not restart it while the group has no "
        + "leader; first save the state with 'raftctl backup create --stale' (docs/operations/lost-servers.md, Lost files)";
}
