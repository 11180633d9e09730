using System.Net;
using System.Net.Sockets;
using Akka.Remote;
using Akka.Remote.Transport;
using Microsoft.Extensions.Logging;
using Raft.Hosting;

namespace Raft.TestKit;

/// <summary>
/// Real servers in the test's process, each with its own actor system, loopback port and temporary directory, between which a
/// test can cut the network. Use it to test actors, in real time. To test a state machine, <see cref="RaftTestGroup"/> is
/// faster and deterministic. Not thread-safe.
/// </summary>
/// <example><code>
/// await using var cluster = RaftTestCluster.Start(3, raft => raft.AddGroup&lt;Warehouse&gt;("stock"));
/// var cart = Sys.ActorOf(Props.Create&lt;Cart&gt;(cluster[0].GetClient("stock").Actor));
/// await cluster.IsolateAsync(0);
/// </code></example>
public sealed class RaftTestCluster : IAsyncDisposable
{
    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raft-cluster-");
    private readonly List<RaftRuntime> _runtimes = [];
    private readonly HashSet<int> _isolated = [];
    private readonly List<Address> _addresses;

    private RaftTestCluster(int processes) => _addresses = FindFreeAddresses(processes);

    /// <summary>Returns the servers and clients of one process.</summary>
    /// <param name="process">The process's number, from 0. Its server ID is <c>n1</c> for 0, and so on.</param>
    public RaftRuntime this[int process] => _runtimes[process];

    /// <summary>Starts the processes. It does not wait for a leader, because clients do that.</summary>
    /// <param name="processes">The number of processes, at least 1.</param>
    /// <param name="configure">Declares the groups, as in the application. It is called for each process.</param>
    /// <param name="loggers">Receives the servers' logs. By default they go to the console.</param>
    /// <returns>The cluster. Disposing of it stops the servers, and deletes their data.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static RaftTestCluster Start(int processes, Action<RaftBuilder> configure, ILoggerFactory? loggers = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(processes);
        ArgumentNullException.ThrowIfNull(configure);
        var cluster = new RaftTestCluster(processes);
        try
        {
            for (var process = 0; process < processes; process++)
            {
                cluster.StartProcess(process, configure, loggers);
            }

            return cluster;
        }
        catch
        {
            cluster.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }

    /// <summary>Silently drops all messages between one process and the others, in both directions.</summary>
    /// <param name="process">The process's number, from 0. Its own clients still reach its own servers.</param>
    /// <remarks>Commands through that process's clients then fail after their timeout, by default 10 real seconds.</remarks>
    public async Task IsolateAsync(int process)
    {
        await ThrottleAsync(process, Blackhole.Instance).ConfigureAwait(false);
        _isolated.Add(process);
    }

    /// <summary>Reconnects all isolated processes.</summary>
    public async Task HealAsync()
    {
        foreach (var process in _isolated)
        {
            await ThrottleAsync(process, Unthrottled.Instance).ConfigureAwait(false);
        }

        _isolated.Clear();
    }

    /// <summary>Stops the servers, and deletes their data. Idempotent.</summary>
    public async ValueTask DisposeAsync()
    {
        await Task.WhenAll(_runtimes.Select(static runtime => runtime.DisposeAsync().AsTask())).ConfigureAwait(false);
        if (Directory.Exists(_directory.FullName))
        {
            _directory.Delete(recursive: true);
        }
    }

    private static List<Address> FindFreeAddresses(int count)
    {
        // All sockets stay bound until the last has its port, so that no port is chosen twice.
        var listeners = Enumerable.Range(0, count).Select(static _ => new TcpListener(IPAddress.Loopback, 0)).ToList();
        listeners.ForEach(static listener => listener.Start());
        var addresses = listeners.ConvertAll(static listener =>
            new Address("akka.trttl.tcp", "raft", "127.0.0.1", ((IPEndPoint)listener.LocalEndpoint).Port));
        listeners.ForEach(static listener => listener.Dispose());
        return addresses;
    }

    private void StartProcess(int process, Action<RaftBuilder> configure, ILoggerFactory? loggers)
    {
        var servers = _addresses.Select(static (address, index) => $$"""{ id = n{{index + 1}}, address = "{{address}}" }""");
        var settings = $$"""
            raft.server-id = n{{process + 1}}
            raft.servers = [{{string.Join(", ", servers)}}]
            raft.storage.directory = {{HoconText.Quote(_directory.FullName)}}
            akka.remote.dot-netty.tcp.applied-adapters = [trttl]
            """;
        _runtimes.Add(RaftRuntime.Start(
            raft =>
            {
                configure(raft);
                raft.AddHocon(settings);
            },
            loggers: loggers));
    }

    private async Task ThrottleAsync(int process, ThrottleMode mode)
    {
        var transport = ((IRemoteActorRefProvider)((ExtendedActorSystem)this[process].ActorSystem).Provider).Transport;
        foreach (var other in _addresses.Where(address => address != _addresses[process]))
        {
            var command = new SetThrottle(other, ThrottleTransportAdapter.Direction.Both, mode);
            if (!await transport.ManagementCommand(command).ConfigureAwait(false))
            {
                throw new InvalidOperationException(
                    $"Akka.Remote failed to throttle the link to {other}; remove your own setting of applied-adapters.");
            }
        }
    }
}
