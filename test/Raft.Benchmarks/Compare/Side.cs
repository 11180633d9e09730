using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>One implementation or build in a comparison.</summary>
/// <param name="Name">Its name in the results table.</param>
/// <param name="NewGroup">Creates its server processes in a directory.</param>
internal sealed record Side(string Name, Func<string, ProcessGroup> NewGroup)
{
    /// <summary>Generates load by awaiting <c>RaftClient</c> calls, as applications do.</summary>
    public const string ByCalls = "calls";

    /// <summary>Generates load with actors that send directly to the node.</summary>
    public const string ByActors = "mixed";

    /// <summary>The command that makes this side's servers generate load.</summary>
    public string Load { get; init; } = ByActors;

    /// <summary>Creates a RaftAkka side.</summary>
    /// <param name="name">Its name in the results table.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="hocon">Additional settings for each server.</param>
    /// <param name="executable">The build that runs the servers, or null for this build.</param>
    public static Side Ours(string name, int servers, string hocon, string? executable = null) =>
        new(name, directory => new NodeGroup(directory, servers, hocon, executable));

    public static Side DotNext(int servers) =>
        new("DotNext", directory => new DotNextGroup(directory, servers, DotNextGroup.DefaultTimeouts));

    public static Side Kommander(int servers) =>
        new("Kommander", directory => new KommanderGroup(directory, servers));
}
