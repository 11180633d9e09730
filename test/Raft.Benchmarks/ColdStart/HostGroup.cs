using Raft.Benchmarks.Processes;
using Raft.Settings;

namespace Raft.Benchmarks.ColdStart;

/// <summary>Three Raft.Host processes with the default settings.</summary>
/// <param name="directory">The directory for their files.</param>
/// <param name="executable">The host's executable.</param>
internal sealed class HostGroup(string directory, string executable) : ProcessGroup(directory, Servers)
{
    private const int Servers = 3;

    public int[] HttpPorts { get; } = FreePorts(Servers);

    protected override string[] CommandOf(int index)
    {
        var file = Path.Combine(Directory.CreateDirectory(DirectoryOf(index)).FullName, "node.conf");
        var servers = Ports.Select(
            static (port, i) => $$"""{ id = n{{i + 1}}, address = "akka.tcp://raft@127.0.0.1:{{port}}" }""");
        File.WriteAllText(file, $$"""
            host.http-url = "http://127.0.0.1:{{HttpPorts[index]}}"
            raft {
              group = kv
              server-id = n{{index + 1}}
              servers = [ {{string.Join(", ", servers)}} ]
              storage.directory = {{HoconText.Quote(Path.Combine(DirectoryOf(index), "data"))}}
            }
            """);
        return [executable, "node", "--config", file];
    }
}
