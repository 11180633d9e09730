using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Partitioned;

/// <summary>A group of <see cref="PartitionNode"/> processes with the default settings.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="servers">The number of servers.</param>
/// <param name="partitions">The number of partitions, or 0 for one ordinary group.</param>
/// <param name="hocon">Additional settings.</param>
/// <param name="disk">The library that slows down their fsyncs, or null to use the disk at full speed.</param>
/// <param name="executable">The benchmark executable that runs the servers, or null for the current one.</param>
internal sealed class PartitionProcesses(
    string directory, int servers, int partitions, string hocon, SlowSync? disk = null, string? executable = null)
    : ProcessGroup(directory, servers)
{
    public string NodeCommand { get; init; } = "partition-node";

    /// <summary>Whether the servers archive their log to a folder.</summary>
    public bool IsArchived { get; init; }

    protected override string[] CommandOf(int index)
    {
        string[] command =
        [
            executable ?? BenchmarkExecutable,
            NodeCommand,
            $"Partitions={partitions}",
            $"Raft:ServerId=n{index + 1}",
            $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
            $"Raft:Storage:Directory={DirectoryOf(index)}",
            $"Raft:Backup:Url={(IsArchived ? Path.Combine(Root, "store") : "none")}",
            $"Raft:Hocon=akka.stdout-loglevel = OFF\n{hocon}",
        ];
        return disk is null ? command : ["env", $"LD_PRELOAD={disk.Library}", .. command];
    }
}
