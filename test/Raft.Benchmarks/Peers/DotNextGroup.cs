using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>A group of DotNext.Net.Cluster server processes.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="servers">The number of servers.</param>
/// <param name="electionTimeouts">
/// The bounds of the election timeout, in milliseconds. DotNext's defaults are 150 and 300.
/// </param>
internal sealed class DotNextGroup(
    string directory, int servers, (int Lower, int Upper) electionTimeouts) : ProcessGroup(directory, servers)
{
    public static readonly (int Lower, int Upper) DefaultTimeouts = (150, 300);

    /// <summary>Whether each command is a booking that the client serializes, and that every server deserializes.</summary>
    public bool SendsRecords { get; init; }

    protected override string[] CommandOf(int index) =>
    [
        BenchmarkExecutable,
        SendsRecords ? "dotnext-records-node" : "dotnext-node",
        Directory.CreateDirectory(DirectoryOf(index)).FullName,
        index.ToString(CultureInfo.InvariantCulture),
        electionTimeouts.Lower.ToString(CultureInfo.InvariantCulture),
        electionTimeouts.Upper.ToString(CultureInfo.InvariantCulture),
        .. Ports.Select(static port => port.ToString(CultureInfo.InvariantCulture)),
    ];
}
