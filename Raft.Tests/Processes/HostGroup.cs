using System.Diagnostics;
using System.Globalization;
using System.Net;
using System.Net.Sockets;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Processes;

/// <summary>A group of hosts n1, n2, …, each in its own process.</summary>
internal sealed class HostGroup : IDisposable
{
    private const int Ports = 12000;

    private static readonly TimeSpan Timeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(50);

    // Ports are assigned round-robin, so that no test gets the port of another test's host while that host is down.
    private static int _lastPort = Random.Shared.Next(Ports);

    private readonly ITestOutputHelper _log;
    private readonly TemporaryDirectory _directory = new();
    private readonly int _members;

    /// <summary>Configures a group on free loopback ports, without starting it.</summary>
    /// <param name="log">The test output.</param>
    /// <param name="change">Customizes each host's options.</param>
    /// <param name="size">The number of hosts.</param>
    /// <param name="scheme">The scheme of the Akka addresses.</param>
    /// <param name="members">
    /// The number of hosts in the initial configuration; the others start without a group and wait to be added. 0 means all
    /// hosts.
    /// </param>
    public HostGroup(
        ITestOutputHelper log,
        Func<HostOptions,
        HostOptions>? change = null,
        int size = 3,
        string scheme = "akka.tcp",
        int members = 0)
    {
        _log = log;
        _members = members == 0 ? size : members;
        var ports = FreePorts(2 * size);
        Addresses = [.. Enumerable.Range(0, size).Select(index => $"{scheme}://raft@127.0.0.1:{ports[2 * index]}")];
        Hosts = [.. Enumerable.Range(1, size).Select(number => new HostProcess((change ?? Same)(new HostOptions
        {
            Id = $"n{number}",
            Directory = Path(number),
            Configuration = number <= _members
                ? Configuration(number, Servers, $"http://127.0.0.1:{ports[(2 * number) - 1]}")
                : JoiningConfiguration(number, ports[2 * (number - 1)], $"http://127.0.0.1:{ports[(2 * number) - 1]}"),
            Http = new Uri($"http://127.0.0.1:{ports[(2 * number) - 1]}"),
        })))];
    }

    /// <summary>Configures a group whose hosts present a certificate without an identity.</summary>
    public static HostGroup WithTls(ITestOutputHelper log, TemporaryDirectory directory, Certificates authority, int size)
    {
        var (trusted, certificate) =
            (authority.WriteAuthority(directory["authority.pem"]), authority.WriteServer(directory["server.pfx"]));
        return new HostGroup(
            log,
            options => options with
            {
                Configuration = options.Configuration + Certificates.Settings(certificate)
                    + $"raft.tls {{ authority = \"{trusted}\", identities = off }}\n",
            },
            size,
            scheme: "akka.ssl.tcp");
    }

    /// <summary>Configures a group in network namespaces, without starting it.</summary>
    public HostGroup(ITestOutputHelper log, NamespaceNetwork network, string configuration = "")
    {
        const string Http = "http://127.0.0.1:8080";
        _log = log;
        _members = network.Size;
        Addresses = [.. Enumerable.Range(1, network.Size).Select(
            static number => $"akka.tcp://raft@{NamespaceNetwork.Address(number)}:4053")];
        Hosts = [.. Enumerable.Range(1, network.Size).Select(number => new HostProcess(new HostOptions
        {
            Id = $"n{number}",
            Directory = Path(number),
            Configuration = Configuration(number, Servers, Http) + configuration,
            Http = new Uri(Http),
            Wrapper = network[number].Wrapper,
            Environment = ImmutableDictionary<string, string>.Empty.Add("Host__Insecure", "on"),
            Namespace = network[number],
        }))];
    }

    /// <summary>Configures a group of three at the addresses recorded in its existing data, without starting it.</summary>
    public HostGroup(ITestOutputHelper log, Func<int, string> address, Func<HostOptions, HostOptions> change)
    {
        const int Members = 3;
        _log = log;
        _members = Members;
        Addresses = [.. Enumerable.Range(1, Members).Select(number => $"akka.tcp://raft@{address(number)}:24053")];
        Hosts = [.. Enumerable.Range(1, Members).Select(number => new HostProcess(change(new HostOptions
        {
            Id = $"n{number}",
            Directory = Path(number),
            Configuration = Configuration(number, Servers, $"http://{address(number)}:28080"),
            Http = new Uri($"http://{address(number)}:28080"),
        })))];
    }

    public IReadOnlyList<HostProcess> Hosts { get; }

    /// <summary>The hosts' Akka addresses.</summary>
    public ImmutableArray<string> Addresses { get; }

    /// <summary>The value of <c>raft.servers</c>, in HOCON.</summary>
    private string Servers => ServersOf(_members);

    public HostProcess this[string id] => Hosts.Single(host => host.Id == id);

    /// <summary>Returns a host's Akka address.</summary>
    public Akka.Actor.Address AddressOf(HostProcess host) =>
        Akka.Actor.Address.Parse(Addresses[int.Parse(host.Id[1..], CultureInfo.InvariantCulture) - 1]);

    /// <summary>
    /// Returns free ports below the ephemeral range, so that no outgoing connection takes a host's port while the host
    /// restarts.
    /// </summary>
    public static int[] FreePorts(int count)
    {
        var ports = new HashSet<int>();
        while (ports.Count < count)
        {
            var port = 20000 + (Interlocked.Increment(ref _lastPort) % Ports);
            try
            {
                using var listener = new TcpListener(IPAddress.Loopback, port);
                listener.Start();
                ports.Add(port);
            }
            catch (SocketException)
            {
                // The port is in use. Try the next one.
            }
        }

        return [.. ports];
    }

    /// <summary>
    /// Returns a host's HOCON configuration. Even-numbered hosts keep their journal in SQLite and the others use the default,
    /// so every test covers both unless it selects one with <see cref="WithJournal"/>.
    /// </summary>
    public static string Configuration(int number, string servers, string http) => $$"""
        raft {
          group = kv
          server-id = n{{number}}
          servers = {{servers}}
          storage { directory = "./data", provider = {{(number % 2 == 0 ? "sqlite" : "files")}} }
        }
        host.http-url = "{{http}}"

        """;

    /// <summary>Selects a host's journal implementation (<c>raft.storage.provider</c>).</summary>
    public static HostOptions WithJournal(HostOptions options, string journal) =>
        options with { Configuration = $"{options.Configuration}raft.storage.provider = {journal}\n" };

    /// <summary>
    /// Returns a configuration with a listening address and no server list, for a host that joins a group or whose journal
    /// already holds the group's configuration.
    /// </summary>
    public static string JoiningConfiguration(int number, int port, string http) => Configuration(number, "[]", http)
        + $"akka.remote.dot-netty.tcp {{ hostname = \"127.0.0.1\", port = {port} }}\n";

    /// <summary>Starts the group's members, and waits for a leader.</summary>
    public async Task StartAsync()
    {
        var members = Hosts.Take(_members).ToArray();
        foreach (var host in members)
        {
            host.Start();
        }

        await LeaderAsync(members);
    }

    /// <summary>Waits until the given hosts (by default all) agree that one of them is the leader, and returns it.</summary>
    public async Task<HostProcess> LeaderAsync(params HostProcess[] among)
    {
        among = among.Length == 0 ? [.. Hosts] : among;
        HostProcess? leader = null;
        await EventuallyAsync(async () =>
        {
            var statuses = await Task.WhenAll(among.Select(static host => host.Client.StatusAsync()));
            Assert.All(statuses, static status => Assert.NotNull(status));
            var leaderId = Assert.Single(statuses.Select(static status => status!.Leader).Distinct());
            leader = Assert.Single(among, host => host.Id == leaderId);
            Assert.Equal("leader", statuses.Single(status => status!.ServerId == leaderId)!.Role);
        });
        return leader!;
    }

    /// <summary>
    /// Waits until the given hosts (by default all) have the same revision, at least <paramref name="atLeast"/>, and the
    /// same keys. Returns those keys.
    /// </summary>
    public async Task<HostListing> ConvergedAsync(long atLeast = 0, string prefix = "", params HostProcess[] among)
    {
        among = among.Length == 0 ? [.. Hosts] : among;
        HostListing? common = null;
        await EventuallyAsync(async () =>
        {
            var statuses = await Task.WhenAll(among.Select(static host => host.Client.StatusAsync()));
            Assert.All(statuses, static status => Assert.NotNull(status));
            var applied = Assert.Single(statuses.Select(static status => status!.LastApplied).Distinct());
            Assert.Equal(applied, statuses.Max(static status => status!.CommitIndex));
            var listings = await Task.WhenAll(among.Select(host => host.Client.ListAsync(prefix)));
            var revision = Assert.Single(listings.Select(static listing => listing.AppliedIndex).Distinct());
            Assert.True(revision >= atLeast, $"the revision is {revision}, expected at least {atLeast}");
            common = listings[0];
            Assert.All(listings, listing => Assert.Equal(common.Keys, listing.Keys));
        });
        return common!;
    }

    /// <summary>Retries an assertion until it passes or a generous timeout elapses, and returns the time it took.</summary>
    public async Task<TimeSpan> EventuallyAsync(Func<Task> assertion, TimeSpan? timeout = null)
    {
        var clock = Stopwatch.StartNew();
        while (true)
        {
            try
            {
                await assertion();
                return clock.Elapsed;
            }
            catch (Exception failure) when (failure is Xunit.Sdk.XunitException or HttpRequestException or TaskCanceledException)
            {
                if (clock.Elapsed > (timeout ?? Timeout))
                {
                    Log($"timed out after {clock.Elapsed}");
                    await LogStatusAsync();
                    throw;
                }
            }

            await Task.Delay(PollInterval);
        }
    }

    /// <summary>Logs each server's status, to help diagnose a failed test.</summary>
    private async Task LogStatusAsync()
    {
        foreach (var host in Hosts)
        {
            try
            {
                Log($"{host.Id}: {(await host.Client.GetPathAsync("/status")).Text}");
            }
            catch (Exception exception) when (exception is HttpRequestException or TaskCanceledException)
            {
                Log($"{host.Id}: {exception.Message}");
            }
        }
    }

    public void Log(string line) =>
        _log.WriteLine($"{DateTime.UtcNow.ToString("HH:mm:ss.fff", CultureInfo.InvariantCulture)}Z {line}");

    /// <summary>Kills all processes and copies their output to the test output, to help diagnose a failure.</summary>
    public void Dispose()
    {
        foreach (var host in Hosts)
        {
            host.Dispose();
        }

        foreach (var host in Hosts)
        {
            _log.WriteLine(
                $"== {host.Id}, standard error\n{Tail(host.Error)}\n== {host.Id}, standard output\n{Tail(host.Output)}");
        }

        _directory.Dispose();
    }

    public string Path(int number) => _directory[$"n{number}"];

    public string Path(string name) => _directory[name];

    private string ServersOf(int count) => $"[ {string.Join(
        ", ", Addresses.Take(count).Select(static (address, index) => $"{{ id = n{index + 1}, address = \"{address}\" }}"))} ]";

    private static HostOptions Same(HostOptions options) => options;

    private static string Tail(string text) => text.Length <= 20_000 ? text : "…" + text[^20_000..];
}
