namespace Raft.Actors.Node.Consensus.Membership;

/// <summary>
/// Detects settings under which a server with an empty journal bootstraps a group alone. If such a server lost its disk, it
/// would bootstrap a second group next to the existing one.
/// </summary>
internal static class SingleServerBootstrap
{
    /// <summary>
    /// Returns a description of the setting that lets this server bootstrap a group alone, or null if there is none.
    /// </summary>
    public static string? FindCause(RaftSettings settings)
    {
        if (settings.InitialConfiguration.Voters is [var alone] && alone == settings.ServerId)
        {
            return "raft.servers lists only this server";
        }

        if (settings.Discovery.BootstrapExpect == 1)
        {
            return "raft.discovery.bootstrap-expect is 1";
        }

        return null;
    }
}
