using Raft.Benchmarks.Processes;

namespace Raft.Benchmarks.Partitioned;

/// <summary>Processes of <see cref="PartitionNode"/>, with the default settings.</summary>
/// <param name="directory">Where their files are.</param>
/// <param name="servers">How many.</param>
/// <param name="partitions">How many partitions; 0: one ordinary group.</param>
/// <param name="hocon">Further settings.</param>
/// <param name="disk">Slows their syncs down; null: nothing does.</param>
internal sealed class PartitionProcesses(string directory, int servers, int partitions, string hocon, SlowSync? disk = null)
    : ProcessGroup(directory, servers)
{
    protected override string[] CommandOf(int index)
    {
        string[] command =
        [
            Environment.ProcessPath!,
            "partition-node",
            $"Partitions={partitions}",
            $"Raft:ServerId=n{index + 1}",
            $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
            $"Raft:Storage:Directory={DirectoryOf(index)}",
            $"Raft:Hocon=akka.stdout-loglevel = OFF\n{hocon}",
        ];
        return disk is null ? command : ["env", $"LD_PRELOAD={disk.Library}", .. command];
    }
}
