namespace Raft.Actors.Protocol;

/// <summary>The actor path at which peers and clients reach a server.</summary>
internal static class ServerPath
{
    /// <summary>Returns the name of a group's top-level actor, below <c>/user</c>.</summary>
    public static string NameOf(string group) => $"raft-{group}";
}
