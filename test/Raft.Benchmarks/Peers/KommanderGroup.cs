using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>A group of Kommander server processes.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="servers">The number of servers.</param>
/// <param name="partitions">The number of partitions.</param>
/// <param name="coalesces">Whether Kommander sends several appends in one message, which is off by default.</param>
internal sealed class KommanderGroup(string directory, int servers, int partitions = 1, bool coalesces = false)
    : ProcessGroup(directory, servers)
{
    protected override string[] CommandOf(int index) =>
    [
        Environment.ProcessPath!,
        "kommander-node",
        Directory.CreateDirectory(DirectoryOf(index)).FullName,
        index.ToString(CultureInfo.InvariantCulture),
        partitions.ToString(CultureInfo.InvariantCulture),
        coalesces.ToString(),
        .. Ports.Select(static port => port.ToString(CultureInfo.InvariantCulture)),
    ];
}
