namespace Raft.Benchmarks.Processes;

/// <summary>A group of RaftAkka server processes.</summary>
internal sealed class NodeGroup : ProcessGroup
{
    private readonly string _executable;
    private readonly string[] _addresses;
    private readonly string[] _files;

    /// <summary>Writes the servers' configuration files, without starting any server.</summary>
    /// <param name="directory">The directory for their files, which is created now and deleted on disposal.</param>
    /// <param name="servers">The number of servers.</param>
    /// <param name="hocon">Additional settings for every server.</param>
    /// <param name="executable">The benchmark executable that runs the servers, or null for the current one.</param>
    /// <param name="hasTls">Whether the servers use mutual TLS.</param>
    /// <param name="hasClient">Whether a client-only process follows the servers.</param>
    public NodeGroup(
        string directory, int servers, string hocon, string? executable = null, bool hasTls = false, bool hasClient = false)
        : base(directory, hasClient ? servers + 1 : servers)
    {
        _executable = executable ?? BenchmarkExecutable;
        var scheme = hasTls ? "akka.ssl.tcp" : "akka.tcp";
        _addresses = [.. Ports.Take(servers).Select(port => $"{scheme}://raft@127.0.0.1:{port}")];
        var list = string.Join(", ", _addresses.Select((address, i) => $$"""{ id = n{{i + 1}}, address = "{{address}}" }"""));
        _files = [.. Ports.Select((port, i) =>
        {
            var nodeDirectory = Directory.CreateDirectory(DirectoryOf(i)).FullName;
            var file = Path.Combine(nodeDirectory, "node.conf");
            File.WriteAllText(file, $$"""
                raft {
                  group = bench
                  server-id = n{{i + 1}}
                  servers = [ {{list}} ]
                  storage.directory = {{HoconText.Quote(nodeDirectory)}}
                }
                {{(hasTls ? ServerCertificates.Create(Path.Combine(Root, "tls"), "bench", $"n{i + 1}") : string.Empty)}}
                akka {
                  loglevel = WARNING
                  stdout-loglevel = OFF
                  loggers = []
                  log-dead-letters = off
                  actor.provider = remote
                  # The rest as the host has it: BenchmarkNode.
                  remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{port}} }
                }
                {{hocon}}
                """);
            return file;
        })];
    }

    /// <summary>Returns the total size of a server's files whose names start with a prefix.</summary>
    public long BytesOf(int index, string prefix) => new DirectoryInfo(DirectoryOf(index))
        .EnumerateFiles($"{prefix}*", SearchOption.AllDirectories)
        .Sum(static file => file.Exists ? file.Length : 0);

    protected override string[] CommandOf(int index) => index < _addresses.Length
        ? [_executable, "node", _files[index]]
        : [_executable, "client-node", _files[index], .. _addresses];
}
