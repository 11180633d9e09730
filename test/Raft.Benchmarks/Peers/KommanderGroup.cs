using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>A group of Kommander server processes.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="servers">The number of servers.</param>
internal sealed class KommanderGroup(string directory, int servers) : ProcessGroup(directory, servers)
{
    protected override string[] CommandOf(int index) =>
    [
        BenchmarkExecutable,
        "kommander-node",
        Directory.CreateDirectory(DirectoryOf(index)).FullName,
        index.ToString(CultureInfo.InvariantCulture),
        .. Ports.Select(static port => port.ToString(CultureInfo.InvariantCulture)),
    ];
}
