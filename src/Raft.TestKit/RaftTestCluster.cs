using System.Diagnostics;
using Microsoft.Extensions.Logging;
using Raft.Hosting;
using Raft.TestKit.Groups;

namespace Raft.TestKit;

/// <summary>
/// Real servers in the test's process, each with its own actor system, loopback port and temporary directory. A test can kill
/// them and cut the network between them, in real time. <see cref="RaftTestGroup"/> has the same calls in virtual time, and is
/// faster and deterministic. Not thread-safe.
/// </summary>
/// <remarks>
/// The servers' processes are named <c>n1</c>, <c>n2</c> and so on, and client-only ones <c>c1</c>, <c>c2</c>. An unknown name
/// causes an <see cref="ArgumentException"/>. A call that waits for a condition throws a <see cref="TimeoutException"/> after 60
/// seconds.
/// </remarks>
/// <example><code>
/// await using var cluster = RaftTestCluster.Start(3, raft => raft.AddGroup&lt;Warehouse&gt;("stock"));
/// var client = await cluster.StartClientAsync();
/// var cart = Sys.ActorOf(Props.Create&lt;Cart&gt;(cluster[client].GetClient("stock").Actor));
/// await cluster.KillAsync(await cluster.LeaderAsync());
/// </code></example>
public sealed class RaftTestCluster : IAsyncDisposable
{
    private static readonly TimeSpan CallTimeout = TimeSpan.FromSeconds(60);
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(25);

    private readonly DirectoryInfo _directory = Directory.CreateTempSubdirectory("raft-cluster-");
    private readonly Action<RaftBuilder> _configure;
    private readonly ILoggerFactory? _loggers;
    private readonly List<ClusterProcess> _servers;
    private readonly List<ClusterProcess> _clients = [];
    private List<string> _groups = [];

    private RaftTestCluster(int processes, Action<RaftBuilder> configure, ILoggerFactory? loggers)
    {
        _configure = configure;
        _loggers = loggers;
        _servers = [.. ClusterProcess.FindFreeAddresses(processes).Select((address, index) => new ClusterProcess(
            $"n{index + 1}", address, () => StartRuntime(configure, $"raft.server-id = n{index + 1}")))];
    }

    /// <summary>The names of the processes that have servers.</summary>
    public IReadOnlyList<string> Servers => _servers.ConvertAll(static server => server.Name);

    private IEnumerable<ClusterProcess> Processes => _servers.Concat(_clients);

    /// <summary>Returns the servers and clients of one process. After a restart they are new ones.</summary>
    /// <param name="process">The process's name.</param>
    /// <exception cref="InvalidOperationException">The process was killed.</exception>
    public RaftRuntime this[string process] =>
        Find(process).Runtime ?? throw new InvalidOperationException($"{process} was killed; call StartAsync first.");

    /// <inheritdoc cref="this[string]" path="/summary|/exception"/>
    /// <param name="process">The process's number, from 0. Its name is <c>n1</c> for 0, and so on.</param>
    public RaftRuntime this[int process] => this[_servers[process].Name];

    /// <summary>Starts the processes. It does not wait for a leader, because clients do that.</summary>
    /// <param name="processes">The number of processes, at least 1.</param>
    /// <param name="configure">Declares the groups, as in the application. It is called for each start of a process.</param>
    /// <param name="loggers">Receives the servers' logs. By default they go to the console.</param>
    /// <returns>The cluster. Disposing of it stops the servers, and deletes their data.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public static RaftTestCluster Start(int processes, Action<RaftBuilder> configure, ILoggerFactory? loggers = null)
    {
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(processes);
        ArgumentNullException.ThrowIfNull(configure);
        var cluster = new RaftTestCluster(processes, configure, loggers);
        try
        {
            cluster._servers.ForEach(static server => server.Start());
            cluster._groups = [.. cluster[0].Builder.Groups.Select(static group => group.Name)];
            return cluster;
        }
        catch
        {
            cluster.DisposeAsync().AsTask().GetAwaiter().GetResult();
            throw;
        }
    }

    /// <summary>Starts a process that runs no servers (<c>Raft:ClientOnly</c>), and returns its name.</summary>
    /// <param name="configure">Declares its groups, as with <c>AddClient</c>. The default is that of the servers.</param>
    /// <exception cref="RaftConfigurationException">A setting is invalid.</exception>
    public async Task<string> StartClientAsync(Action<RaftBuilder>? configure = null)
    {
        var address = ClusterProcess.FindFreeAddresses(1)[0];
        var settings = $$"""
            raft.client-only = on
            akka.remote.dot-netty.tcp { hostname = "{{address.Host}}", port = {{address.Port}} }
            """;
        var client = new ClusterProcess($"c{_clients.Count + 1}", address, () => StartRuntime(configure ?? _configure, settings));
        _clients.Add(client);

        // The isolated processes must drop its messages before it sends any.
        await ApplyCutsAsync(client).ConfigureAwait(false);
        await StartAsync(client.Name).ConfigureAwait(false);
        return client.Name;
    }

    /// <summary>Waits until a majority confirms a leader, and returns the name of its process.</summary>
    /// <param name="group">The group's name. It may be left out if there is only one.</param>
    public async Task<string> LeaderAsync(string? group = null)
    {
        var name = group ?? (_groups is [var only] ? only : null);
        if (name is null || !_groups.Contains(name))
        {
            throw new ArgumentException($"name one of the groups {string.Join(", ", _groups)}", nameof(group));
        }

        ClusterProcess? leader = null;
        await WaitUntilAsync(
            async () => (leader = await FindLeaderAsync(name).ConfigureAwait(false)) is not null,
            $"group '{name}' elected no leader").ConfigureAwait(false);
        return leader!.Name;
    }

    /// <summary>
    /// Kills a process: it transfers no leadership, releases no lock, and its clients respond no more. Its files are kept.
    /// </summary>
    public Task KillAsync(string process) => Find(process).KillAsync(OthersThan(Find(process)));

    /// <summary>Starts a process that was killed, and waits until its servers respond. Its cut links stay cut.</summary>
    public async Task StartAsync(string process)
    {
        var started = Find(process);
        started.Start();
        await ApplyCutsAsync(started).ConfigureAwait(false);
        foreach (var group in _servers.Contains(started) ? _groups : [])
        {
            await WaitUntilAsync(
                async () => await GetStatusAsync(started, group).ConfigureAwait(false) is not null,
                $"{process} did not recover group '{group}'").ConfigureAwait(false);
        }
    }

    /// <summary>Kills a process and starts it again.</summary>
    public async Task RestartAsync(string process)
    {
        await KillAsync(process).ConfigureAwait(false);
        await StartAsync(process).ConfigureAwait(false);
    }

    /// <summary>Silently drops all messages between one process and the others, in both directions.</summary>
    /// <param name="process">The process's name. Its own clients still reach its own servers.</param>
    /// <remarks>Commands through that process's clients then fail after their timeout, by default 10 real seconds.</remarks>
    public Task IsolateAsync(string process)
    {
        Find(process).IsIsolated = true;
        return ApplyCutsAsync(Find(process));
    }

    /// <inheritdoc cref="IsolateAsync(string)" path="/summary|/remarks"/>
    /// <param name="process">The process's number, from 0.</param>
    public Task IsolateAsync(int process) => IsolateAsync(_servers[process].Name);

    /// <summary>Reconnects an isolated process to the others, and waits until its links carry messages.</summary>
    public Task ReconnectAsync(string process) => RestoreLinksAsync(() => Find(process).IsIsolated = false);

    /// <summary>Cuts the link between two processes, in both directions. Both still reach the others.</summary>
    public Task CutAsync(string process, string other)
    {
        AddCut(process, other);
        return CutOneWayAsync(other, process);
    }

    /// <summary>Drops the messages from one process to another, but not those in the other direction.</summary>
    /// <remarks>As with TCP, a new connection between the two needs both directions.</remarks>
    public Task CutOneWayAsync(string from, string to)
    {
        AddCut(from, to);
        return ApplyCutsAsync(Find(from));
    }

    /// <summary>Restores all cut links and isolated processes, and waits until the links carry messages.</summary>
    public Task HealAsync() => RestoreLinksAsync(() =>
    {
        foreach (var process in Processes)
        {
            process.IsIsolated = false;
            process.CutTo.Clear();
        }
    });

    /// <summary>Waits until every running server that is connected to its leader has applied every command so far.</summary>
    public async Task WaitForAgreementAsync()
    {
        foreach (var group in _groups)
        {
            long? target = null;
            await WaitUntilAsync(HasConvergedAsync, $"the servers of group '{group}' did not catch up").ConfigureAwait(false);

            async Task<bool> HasConvergedAsync()
            {
                if (await FindLeaderAsync(group).ConfigureAwait(false) is not { } leader)
                {
                    return false;
                }

                // The target is fixed, so that commands which keep arriving cannot prolong the wait.
                target ??= (await GetStatusAsync(leader, group).ConfigureAwait(false))?.LastLogIndex;
                var connected = _servers.Where(leader.IsConnectedTo);
                var all = await Task.WhenAll(connected.Select(server => GetStatusAsync(server, group))).ConfigureAwait(false);
                return target is { } last && all.All(status => status is not null && status.LastApplied >= last);
            }
        }
    }

    /// <summary>Stops the processes, and deletes their data. Idempotent.</summary>
    public async ValueTask DisposeAsync()
    {
        var running = Processes.Select(static process => process.Runtime).OfType<RaftRuntime>();
        await Task.WhenAll(running.Select(static runtime => runtime.DisposeAsync().AsTask())).ConfigureAwait(false);
        if (Directory.Exists(_directory.FullName))
        {
            _directory.Delete(recursive: true);
        }
    }

    private static async Task<RaftStatus?> GetStatusAsync(ClusterProcess server, string group) =>
        await server.TryAskAsync(group, new GetStatus()).ConfigureAwait(false) as RaftStatus;

    private async Task<ClusterProcess?> FindLeaderAsync(string group)
    {
        foreach (var server in _servers.Where(server => !server.IsIsolated || _servers.Count == 1))
        {
            if (await server.TryAskAsync(group, new VerifyLeader()).ConfigureAwait(false) is not (null or RaftFailure))
            {
                return server;
            }
        }

        return null;
    }

    private async Task WaitUntilAsync(Func<Task<bool>> condition, string timeoutMessage)
    {
        var clock = Stopwatch.StartNew();
        while (!await condition().ConfigureAwait(false))
        {
            if (clock.Elapsed > CallTimeout)
            {
                throw new TimeoutException(
                    $"{timeoutMessage}, after {CallTimeout.TotalSeconds} s: {string.Join("; ", _servers.Select(Describe))}.");
            }

            await Task.Delay(PollInterval).ConfigureAwait(false);
        }

        string Describe(ClusterProcess server) => server.Runtime is null
            ? $"{server.Name} is down"
            : $"{server.Name} reaches {string.Join(", ", _servers.Where(server.Reaches).Select(static other => other.Name))}";
    }

    private async Task RestoreLinksAsync(Action removeCuts)
    {
        // Each link to a server is listed once.
        var cut = _servers
            .SelectMany((server, index) => Processes.Skip(index + 1).Select(other => (Server: server, Other: other)))
            .Where(static link => !link.Server.IsConnectedTo(link.Other))
            .ToList();
        removeCuts();
        foreach (var process in Processes)
        {
            await ApplyCutsAsync(process).ConfigureAwait(false);
        }

        var restored = cut.Where(static link => link.Server.IsConnectedTo(link.Other));
        await Task.WhenAll(restored.Select(link => WaitForLinkAsync(link.Server, link.Other))).ConfigureAwait(false);
    }

    private async Task WaitForLinkAsync(ClusterProcess server, ClusterProcess other)
    {
        if (await other.GetsResponseFromAsync(server).ConfigureAwait(false))
        {
            return;
        }

        await Task.WhenAll(server.DisconnectAsync(other), other.DisconnectAsync(server)).ConfigureAwait(false);
        await WaitUntilAsync(() => other.GetsResponseFromAsync(server), $"{other.Name} did not reach {server.Name} again")
            .ConfigureAwait(false);
    }

    private void AddCut(string from, string to) => Find(from).CutTo.Add(
        from != to ? Find(to) : throw new ArgumentException($"'{from}' has no link to itself; name two processes", nameof(to)));

    private async Task ApplyCutsAsync(ClusterProcess process)
    {
        foreach (var other in OthersThan(process))
        {
            await process.ApplyCutsAsync(other).ConfigureAwait(false);
            await other.ApplyCutsAsync(process).ConfigureAwait(false);
        }
    }

    private IEnumerable<ClusterProcess> OthersThan(ClusterProcess process) => Processes.Where(other => other != process);

    private ClusterProcess Find(string process) => Processes.FirstOrDefault(candidate => candidate.Name == process)
        ?? throw new ArgumentException(
            $"there is no process '{process}'; there are {string.Join(", ", Processes.Select(static known => known.Name))}",
            nameof(process));

    private RaftRuntime StartRuntime(Action<RaftBuilder> configure, string role)
    {
        var servers = _servers.Select(static server => $$"""{ id = {{server.Name}}, address = "{{server.Address}}" }""");
        var settings = $$"""
            {{role}}
            raft.servers = [{{string.Join(", ", servers)}}]
            raft.storage.directory = {{HoconText.Quote(_directory.FullName)}}
            akka.remote.dot-netty.tcp.applied-adapters = [trttl]
            """;
        return RaftRuntime.Start(
            raft =>
            {
                configure(raft);
                raft.AddHocon(settings);
            },
            loggers: _loggers);
    }
}
