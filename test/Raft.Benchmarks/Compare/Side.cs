using Raft.Benchmarks.Peers;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Compare;

/// <summary>One contestant in a benchmark comparison: a Raft implementation, or a particular build of RaftAkka.</summary>
/// <param name="Name">Its name in the results table.</param>
/// <param name="NewGroup">Creates its server processes in a directory.</param>
internal sealed record Side(string Name, Func<string, ProcessGroup> NewGroup)
{
    /// <summary>Generates load by awaiting <c>RaftClient</c> calls, as applications do.</summary>
    public const string ByCalls = "calls";

    /// <summary>Generates load with actors that send directly to the node.</summary>
    public const string ByActors = "mixed";

    /// <summary>
    /// The control command that makes the server processes generate load: <see cref="ByCalls"/> or <see cref="ByActors"/>.
    /// </summary>
    public string Load { get; init; } = ByActors;

    /// <summary>Creates a <see cref="Side"/> that runs RaftAkka servers.</summary>
    /// <param name="name">Its name in the results table.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="hocon">Additional settings for each server.</param>
    /// <param name="executable">The executable that runs the servers, or null for the current one.</param>
    public static Side Ours(string name, int servers, string hocon, string? executable = null) =>
        new(name, directory => new NodeGroup(directory, servers, hocon, executable));

    public static Side DotNext(int servers) =>
        new("DotNext", directory => new DotNextGroup(directory, servers, DotNextGroup.DefaultTimeouts));

    public static Side Kommander(int servers) =>
        new("Kommander", directory => new KommanderGroup(directory, servers));
}
