using Akka.Configuration;
using Raft.Persistence.Messages;
using Raft.Tests.Infrastructure;
using Raft.Tests.Processes;

namespace Raft.Tests.Persistence;

/// <summary>
/// The collection of tests that share one group. They run sequentially, so each sees only its own new events.
/// </summary>
[CollectionDefinition(Name)]
public sealed class SharedEntityGroup : ICollectionFixture<EntityGroup>
{
    public const string Name = "entities";
}

/// <summary>
/// A fixture with real in-process servers, using sockets and files, and an application attached to the first server.
/// </summary>
public sealed class EntityGroup : IAsyncLifetime, IDisposable
{
    public static readonly TimeSpan WaitTimeout = TimeSpan.FromSeconds(90);

    // The page size is small, so that nearly every read spans several pages.
    private const string CommonConfig = """
        akka { loglevel = OFF, stdout-loglevel = OFF }
        raft.persistence { page-bytes = 4KiB, write-timeout = 80s, read-timeout = 80s }
        """;

    private const string QueueTimeout = "akka.reliable-delivery.producer-controller.durable-queue.request-timeout = 90s";

    private readonly TemporaryDirectory _directory = new();
    private readonly EntityProcess[] _servers;
    private readonly string _settings;

    public EntityGroup()
        : this(3, string.Empty)
    {
    }

    /// <summary>Configures a group on free loopback ports, without starting it.</summary>
    /// <param name="servers">The number of servers.</param>
    /// <param name="settings">HOCON settings, relative to <c>raft</c>.</param>
    internal EntityGroup(int servers, string settings)
    {
        _servers = new EntityProcess[servers];
        _settings = $"{CommonConfig}\nraft {{\n{settings}\n}}";
        Addresses = [.. HostGroup.FreePorts(servers).Select(static port => $"akka.tcp://raft@127.0.0.1:{port}")];
    }

    public IReadOnlyList<string> Addresses { get; }

    /// <summary>The configuration of a client-only process.</summary>
    public string ClientConfig => $$"""
        {{_settings}}
        raft { client-only = on, servers = [{{Servers}}] }
        akka.remote.dot-netty.tcp.hostname = 127.0.0.1
        """;

    internal Application Application { get; private set; } = null!;

    private string Servers => string.Join(", ", Addresses.Select(static (at, id) => $"{{ id = {id}, address = \"{at}\" }}"));

    public EntityProcess this[int server] => _servers[server];

    public Config ConfigOf(int server) => $$"""
        {{_settings}}
        raft {
          server-id = {{server}}
          servers = [{{Servers}}]
          storage.directory = {{HoconText.Quote(_directory[$"{server}"])}}
        }
        """;

    public void Start(int server) => _servers[server] = EntityProcess.Start(ConfigOf(server));

    /// <summary>Deletes the data of a stopped server.</summary>
    public void Wipe(int server) => Directory.Delete(_directory[$"{server}"], recursive: true);

    public async Task InitializeAsync()
    {
        Array.ForEach([.. Enumerable.Range(0, _servers.Length)], Start);
        Application = new Application(this[0], QueueTimeout);
        await this[0].Group.ReadAsync<EntityStatistics>(new ReadStatistics());
    }

    public async Task DisposeAsync()
    {
        await Application.DisposeAsync();
        await Task.WhenAll(_servers.Select(static server => server.DisposeAsync().AsTask()));
    }

    public void Dispose() => _directory.Dispose();
}
