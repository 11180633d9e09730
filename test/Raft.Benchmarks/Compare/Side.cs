using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>One of those that are compared: how its group of servers is made.</summary>
/// <param name="Name">Its name in the table.</param>
/// <param name="NewGroup">Makes its servers in a directory.</param>
internal sealed record Side(string Name, Func<string, ProcessGroup> NewGroup)
{
    /// <summary>By awaiting calls of <c>RaftClient</c>, as applications do.</summary>
    public const string ByCalls = "calls";

    /// <summary>By actors that tell the node itself.</summary>
    public const string ByActors = "mixed";

    /// <summary>How its servers are told to make a load.</summary>
    public string Load { get; init; } = ByActors;

    /// <param name="name">Its name in the table.</param>
    /// <param name="servers">How many.</param>
    /// <param name="hocon">Further settings for each one.</param>
    /// <param name="executable">The build that runs the servers; null: this one.</param>
    public static Side Ours(string name, int servers, string hocon, string? executable = null) =>
        new(name, directory => new NodeGroup(directory, servers, hocon, executable));

    public static Side DotNext(int servers) =>
        new("DotNext", directory => new DotNextGroup(directory, servers, DotNextGroup.DefaultTimeouts));

    public static Side Kommander(int servers) =>
        new("Kommander", directory => new KommanderGroup(directory, servers));
}
