using Raft.Benchmarks.Processes;
using Raft.Tests.Actors.Transport;

namespace Raft.Benchmarks.ColdStart;

/// <summary>How the servers of a <see cref="HostGroup"/> reach each other.</summary>
internal enum Links
{
    Unencrypted,
    Tls,

    /// <summary>TLS, with a proxy in front of each server.</summary>
    Proxied,
}

/// <summary>Three Raft.Host processes, or applications that take the same file, with the default settings.</summary>
internal sealed class HostGroup : ProcessGroup
{
    private const int Servers = 3;

    private readonly string[] _command;
    private readonly Links _links;
    private readonly int[] _listenPorts;

    /// <param name="directory">The directory for their files.</param>
    /// <param name="command">The executable and its arguments, which the settings file follows.</param>
    /// <param name="links">How the servers reach each other.</param>
    public HostGroup(string directory, string[] command, Links links = Links.Unencrypted)
        : base(directory, Servers)
    {
        _command = command;
        _links = links;
        _listenPorts = Ports;
        if (links == Links.Proxied)
        {
            _listenPorts = FreePorts(Servers);
            Proxies.AddRange(Ports.Zip(_listenPorts, static (port, target) => new TcpProxy(port, target)));
        }
    }

    /// <summary>Further settings for every server.</summary>
    public string Settings { get; init; } = string.Empty;

    public int[] HttpPorts { get; } = FreePorts(Servers);

    /// <summary>The proxy in front of each server, if the links have any. The caller disposes them.</summary>
    public List<TcpProxy> Proxies { get; } = [];

    public static string[] CommandOfHost(string executable) => [executable, "node", "--config"];

    public string DataDirectoryOf(int index) => Path.Combine(DirectoryOf(index), "data");

    protected override string[] CommandOf(int index)
    {
        var file = Path.Combine(Directory.CreateDirectory(DirectoryOf(index)).FullName, "node.conf");
        var scheme = _links == Links.Unencrypted ? "akka.tcp" : "akka.ssl.tcp";
        var servers = Ports.Select((port, i) => $$"""{ id = n{{i + 1}}, address = "{{scheme}}://raft@127.0.0.1:{{port}}" }""");
        var tls = _links == Links.Unencrypted ? "" : ServerCertificates.Create(Path.Combine(Root, "tls"), "kv", $"n{index + 1}");
        File.WriteAllText(file, $$"""
            host.http-url = "http://127.0.0.1:{{HttpPorts[index]}}"
            host.insecure = http
            raft {
              group = kv
              auto-init = on
              server-id = n{{index + 1}}
              servers = [ {{string.Join(", ", servers)}} ]
              storage.directory = {{HoconText.Quote(DataDirectoryOf(index))}}
            }
            akka.remote.dot-netty.tcp { hostname = "127.0.0.1", port = {{_listenPorts[index]}}, public-port = {{Ports[index]}} }
            {{tls}}
            {{Settings}}
            """);
        return [.. _command, file];
    }
}
