using System.Globalization;
using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Peers;

/// <summary>A group of servers of Kommander.</summary>
/// <param name="directory">Where its files are.</param>
/// <param name="servers">How many.</param>
/// <param name="partitions">How many partitions.</param>
/// <param name="coalesces">Whether it sends several appends in one message, which is not its default.</param>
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
