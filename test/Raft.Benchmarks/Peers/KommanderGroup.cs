using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>A group of Kommander server processes.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="servers">The number of servers.</param>
/// <param name="partitions">The number of partitions.</param>
internal sealed class KommanderGroup(string directory, int servers, int partitions = 1) : ProcessGroup(directory, servers)
{
    protected override string[] CommandOf(int index) =>
    [
        BenchmarkExecutable,
        "kommander-node",
        Directory.CreateDirectory(DirectoryOf(index)).FullName,
        index.ToString(CultureInfo.InvariantCulture),
        partitions.ToString(CultureInfo.InvariantCulture),
        .. Ports.Select(static port => port.ToString(CultureInfo.InvariantCulture)),
    ];
}
