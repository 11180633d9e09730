using System.Net;
using System.Net.Sockets;
using Akka.Configuration;
using Microsoft.AspNetCore.Builder;
using Microsoft.AspNetCore.Hosting.Server;
using Microsoft.AspNetCore.Hosting.Server.Features;
using Microsoft.AspNetCore.Routing;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Startup;
using Raft.AspNetCore.Requests;
using Raft.Collections;
using Raft.Host.Http;
using Raft.Host.Settings;
using Raft.Host.Telemetry;
using Raft.Locks;

namespace Raft.Tests.Host.Http;

/// <summary>Runs the HTTP API on a free port, backed by a fake Raft actor or by an unreplicated state machine.</summary>
internal sealed class HttpApiFixture : IAsyncDisposable
{
    private static readonly Config Quiet = ConfigurationFactory.ParseString("akka { loglevel = OFF, stdout-loglevel = OFF }");

    private readonly ActorSystem _system;
    private readonly IActorRef _raft;
    private readonly WebApplication _application;

    private HttpApiFixture(ActorSystem system, IActorRef raft, WebApplication application)
    {
        _system = system;
        _raft = raft;
        _application = application;
        var address = application.Services.GetRequiredService<IServer>()
            .Features.Get<IServerAddressesFeature>()!.Addresses.Single();
        Client = new HttpClient(new SocketsHttpHandler { AllowAutoRedirect = false }) { BaseAddress = new Uri(address) };
    }

    public HttpClient Client { get; }

    /// <summary>The memory budget for large requests and responses.</summary>
    public MemoryBudget Memory => _application.Services.GetRequiredService<MemoryBudget>();

    public IEndpointRouteBuilder Routes => _application;

    public static RaftStatus Status => new(
        "kv", new ServerId("n1"), RaftRole.Follower, 3, default, new ServerId("n2"), "akka.tcp://raft@127.0.0.1:4054", 7, 7, 1, 8,
        3, 8,
        new Configuration([new Server(new ServerId("n1"), "akka.tcp://raft@127.0.0.1:4053")]), 0, TimeSpan.FromMilliseconds(12),
        ImmutableArray<FollowerStatus>.Empty);

    public static Task<HttpApiFixture> StartAsync(Func<IRaftRequest, object?> respond) =>
        StartAsync(respond, static settings => settings);

    public static async Task<HttpApiFixture> StartAsync(
        Func<IRaftRequest, object?> respond,
        Func<HttpApiSettings, HttpApiSettings> configure,
        ChangeFeed? feed = null,
        Func<ActorSystem, ServedGroup[]>? others = null,
        Config? config = null)
    {
        var system = ActorSystem.Create("http", Quiet.WithFallback(config ?? Config.Empty));
        var raft = system.ActorOf(Props.Create(() => new FakeRaft(respond)), "raft-kv");
        var settings = new HttpApiSettings
        {
            Endpoint = new HttpEndpoint(IPAddress.Loopback, 0),
            RequestTimeout = TimeSpan.FromSeconds(5),
            MaxHold = TimeSpan.Zero,
        };
        settings = configure(settings);
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        builder.AddLogging("n1");
        builder.AddHttpApi(settings);
        ServedGroup[] groups = [new("kv", raft, feed ?? new ChangeFeed(1 << 20)), .. others?.Invoke(system) ?? []];
        Array.ForEach(groups, group => builder.Services.AddSingleton(group.ToServer(system)));
        var application = builder.Build();
        application.MapHttpApi(settings);
        await application.StartAsync();
        return new HttpApiFixture(system, raft, application);
    }

    /// <summary>
    /// Starts the HTTP API, backed by a real key-value state machine that applies each command immediately.
    /// </summary>
    public static Task<HttpApiFixture> StartWithStateMachineAsync() => StartWithStateMachineAsync(static settings => settings);

    /// <summary>Starts the HTTP API with modified settings, backed by a real key-value state machine.</summary>
    public static Task<HttpApiFixture> StartWithStateMachineAsync(
        Func<HttpApiSettings, HttpApiSettings> configure, ChangeFeed? feed = null) =>
        StartAsync(UnreplicatedHandler(), configure, feed);

    /// <summary>
    /// Creates a request handler backed by a new key-value state machine that applies each command immediately.
    /// </summary>
    public static Func<IRaftRequest, object?> UnreplicatedHandler() =>
        UnreplicatedHandler(new KeyValueStateMachine(), static () => 0);

    /// <summary>Creates a request handler that applies each command immediately to the given state machine.</summary>
    public static Func<IRaftRequest, object?> UnreplicatedHandler(
        IStateMachine machine, Func<long> logTime, Func<int>? level = null)
    {
        var index = 0L;
        return request =>
        {
            switch (request)
            {
                case Apply { Command: byte[] bytes } apply:
                    index++;
                    var command = new Command(index, 1, bytes, null, apply.Extensions, Timestamp: 0)
                    {
                        LogTime = logTime(),
                        Level = level?.Invoke() ?? GroupLevel.Newest,
                    };
                    return new Applied(index, 1, machine.Apply(command));
                case Read read:
                    return new ReadResult(index, machine.Query(read.Query));
                case GetStatus:
                    return Status;
                default:
                    return null;
            }
        };
    }

    /// <summary>Opens a raw TCP connection, for requests that a regular HTTP client would not send.</summary>
    public async Task<NetworkStream> ConnectAsync()
    {
        var socket = new Socket(SocketType.Stream, ProtocolType.Tcp);
        await socket.ConnectAsync(IPAddress.Loopback, Client.BaseAddress!.Port);
        return new NetworkStream(socket, ownsSocket: true);
    }

    /// <summary>Stops the Raft actor, as a shutdown does before HTTP requests have drained.</summary>
    public Task StopRaftAsync() => _raft.GracefulStop(TimeSpan.FromSeconds(10));

    public async ValueTask DisposeAsync()
    {
        Client.Dispose();
        await _application.StopAsync();
        await _application.DisposeAsync();
        await _system.Terminate();
    }
}

/// <summary>A fake server. It holds keys if it has a change feed, and otherwise locks.</summary>
internal sealed record ServedGroup(string Name, IActorRef Raft, ChangeFeed? Feed)
{
    public StartedServer ToServer(ActorSystem system)
    {
        var settings = new RaftSettings { Group = Name, ServerId = new("n1"), ApplyOnFollower = ApplyOnFollower.Forward };
        var machine = Feed is null ? typeof(Coordinator) : typeof(KeyValueStateMachine);
        return new StartedServer(system, settings, Raft, () => machine) { Changes = Feed };
    }
}
