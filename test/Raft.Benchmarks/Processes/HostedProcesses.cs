namespace Raft.Benchmarks.Processes;

/// <summary>A group of <see cref="HostedNode"/> processes with the default settings.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="servers">The number of servers.</param>
/// <param name="hocon">Additional settings.</param>
/// <param name="disk">The library that slows down their fsyncs, or null to use the disk at full speed.</param>
/// <param name="executable">The benchmark executable that runs the servers, or null for the current one.</param>
internal sealed class HostedProcesses(string directory, int servers, string hocon, SlowSync? disk, string? executable)
    : ProcessGroup(directory, servers)
{
    /// <summary>Whether the servers archive their log to a folder.</summary>
    public bool IsArchived { get; init; }

    protected override string[] CommandOf(int index)
    {
        string[] command =
        [
            executable ?? BenchmarkExecutable,
            "hosted-node",
            $"Raft:ServerId=n{index + 1}",
            $"Raft:Servers={string.Join(',', Ports.Select(static (port, i) => $"n{i + 1}@127.0.0.1:{port}"))}",
            $"Raft:Storage:Directory={DirectoryOf(index)}",
            $"Raft:Backup:Url={(IsArchived ? Path.Combine(Root, "store") : "none")}",
            $"Raft:Hocon=akka.stdout-loglevel = OFF\n{hocon}",
        ];
        return disk is null ? command : ["env", $"LD_PRELOAD={disk.Library}", .. command];
    }
}
