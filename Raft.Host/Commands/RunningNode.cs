using System.Collections.Immutable;
using System.Net;
using Akka;
using Akka.Actor;
using Raft.Actors.Servers;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.Collections;
using Raft.Host.Http;
using Raft.Host.Settings;
using Raft.Host.Telemetry;
using Raft.Hosting;
using Raft.Locks;
using Raft.Messages;

namespace Raft.Host.Commands;

/// <summary>A running server: its actor system, a Raft node for each of its groups, and its HTTP API.</summary>
internal sealed class RunningNode
{
    private readonly NodeConfiguration _configuration;
    private readonly ImmutableArray<ServedGroup> _groups;
    private readonly CoordinatedShutdown _shutdown;

    private RunningNode(NodeConfiguration configuration, ActorSystem system, ImmutableArray<ServedGroup> groups)
    {
        _configuration = configuration;
        System = system;
        _groups = groups;
        _shutdown = CoordinatedShutdown.Get(system);
    }

    /// <summary>The actor system.</summary>
    public ActorSystem System { get; }

    /// <summary>A one-line description of the server's addresses and groups.</summary>
    public string Description =>
        $"{_configuration.Raft.ServerId}: {_configuration.Host.Http}, {System.GetAddress()}, "
        + $"group{(_groups.Length > 1 ? "s" : "")} {string.Join(", ", _groups.Select(static group => group.Name))}";

    /// <summary>A task that completes when the actor system has terminated, for any reason.</summary>
    public Task Terminated => System.WhenTerminated;

    /// <summary>A one-line description of why the actor system terminated unexpectedly.</summary>
    public string TerminationReason =>
        $"{_configuration.Raft.ServerId}: the actor system has shut itself down, because of "
        + (_shutdown.ShutdownReason is { } reason ? $"{reason.GetType().Name} ({reason})" : "a call of ActorSystem.Terminate");

    /// <summary>Starts the server. If that fails, everything that was already started is shut down.</summary>
    /// <exception cref="HostStartException">The server failed to start; the message is a single line.</exception>
    public static async Task<RunningNode> StartAsync(NodeConfiguration configuration)
    {
        RequireFreePorts(configuration);
        using var telemetry = new Ownership<HostTelemetry>(new HostTelemetry(configuration.Raft.ServerId.Value));
        var runtime = StartRuntime(configuration);
        var system = runtime.ActorSystem;
        try
        {
            ImmutableArray<ServedGroup> groups = [.. runtime.Servers.Select(Serve)];
            var settings = HttpApiSettings.Create(configuration);
            var httpApi = HttpApi.Build(system, settings, groups);
            BackupEndpoints.Map(httpApi, _ => new BackupEndpoints(runtime.Backups, settings));
            telemetry.Value.Map(httpApi);
            try
            {
                await httpApi.StartAsync();
            }
            catch (IOException exception)
            {
                throw new HostStartException(
                    $"failed to serve HTTP on {configuration.Host.Http} (host.http-url): {exception.Message}", exception);
            }

            CoordinatedShutdown.Get(system).AddTask(
                CoordinatedShutdown.PhaseServiceUnbind,
                "stop-http",
                () => StopHttpAsync(httpApi, configuration.Host.ShutdownTimeout));
            CoordinatedShutdown.Get(system).AddTask(
                CoordinatedShutdown.PhaseBeforeActorSystemTerminate, "stop-telemetry", () => StopAsync(telemetry.Value));
            telemetry.Transfer();
            return new RunningNode(configuration, system, groups);
        }
        catch
        {
            await system.Terminate();
            throw;
        }
    }

    /// <summary>Returns whether the node of every group is running and has a known leader.</summary>
    public async Task<bool> HasLeaderAsync()
    {
        try
        {
            var responses = await Task.WhenAll(
                _groups.Select(static group => group.Raft.Ask<object>(new GetStatus(), TimeSpan.FromSeconds(1))));
            return responses.All(static response => response is RaftStatus { LeaderId.IsNone: false });
        }
        catch (AskTimeoutException)
        {
            return false;
        }
    }

    /// <summary>
    /// Shuts down gracefully, so that no client is left waiting: the node responds to its in-flight requests (in an earlier
    /// phase of Akka's coordinated shutdown), the HTTP server delivers those responses, and then the actor system terminates.
    /// </summary>
    public Task StopAsync() => _shutdown.Run(CoordinatedShutdown.ClrExitReason.Instance);

    /// <summary>Checks the ports of all nodes before any of them starts.</summary>
    /// <exception cref="HostStartException">A port is in use; the message names it.</exception>
    public static void RequireFreePorts(params ReadOnlySpan<NodeConfiguration> configurations)
    {
        foreach (var configuration in configurations)
        {
            var http = configuration.Host.Http;
            PortCheck.RequireFree(
                configuration.RemoteHost, configuration.RemotePort, "akka.remote.dot-netty.tcp.port, RAFT_PORT");
            PortCheck.RequireFree(http.Address ?? IPAddress.IPv6Any, http.Port, "host.http-url, RAFT_HTTP_PORT");
        }
    }

    private static RaftRuntime StartRuntime(NodeConfiguration configuration)
    {
        try
        {
            return RaftRuntime.Start(raft =>
            {
                raft.AddHocon(configuration.System).SystemName = configuration.Host.SystemName;
                foreach (var group in configuration.Groups.Select(static settings => settings.Group))
                {
                    _ = configuration.Host.LockGroups.Contains(group)
                        ? raft.AddGroup(group, static () => new Coordinator())
                        : raft.AddGroup(group, static feed => new KeyValueStateMachine(feed));
                }
            });
        }
        catch (JournalInUseException inUse)
        {
            throw new HostStartException(inUse.Message, inUse);
        }
        catch (Exception failure) when (failure is not RaftConfigurationException)
        {
            throw new HostStartException(
                $"failed to start the actor system at {configuration.RemoteHost}:{configuration.RemotePort}: "
                + failure.GetBaseException().Message,
                failure);
        }
    }

    private static ServedGroup Serve(StartedServer server)
    {
        var (system, settings, raft, _) = server;
        return new ServedGroup(settings.Group, raft, server.Changes)
        {
            History = system.ActorOf(
                Props.Create(() => new HistoryActor(settings.Group, settings.ServerId, raft, TimeProvider.System)),
                $"history-{settings.Group}"),
            SessionTimeout = settings.Sessions.Timeout,
        };
    }

    private static async Task<Done> StopHttpAsync(WebApplication httpApi, TimeSpan timeout)
    {
        using var timeoutSource = new CancellationTokenSource(timeout);
        try
        {
            await httpApi.StopAsync(timeoutSource.Token);
        }
        catch (OperationCanceledException)
        {
            // Some requests did not finish in time; disposing aborts them.
        }

        await httpApi.DisposeAsync();
        return Done.Instance;
    }

    private static async Task<Done> StopAsync(HostTelemetry telemetry)
    {
        // Dispose blocks while it flushes to the collector.
        await Task.Run(telemetry.Dispose);
        return Done.Instance;
    }

    /// <summary>Disposes its value unless ownership has been transferred.</summary>
    private sealed class Ownership<T>(T value) : IDisposable
        where T : IDisposable
    {
        private bool _isTransferred;

        public T Value => value;

        public void Transfer() => _isTransferred = true;

        public void Dispose()
        {
            if (!_isTransferred)
            {
                value.Dispose();
            }
        }
    }
}
