using System.Collections.Immutable;
using Akka.Actor;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Startup;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Backups;
using Raft.Backups.Stores;
using Raft.Collections;
using Raft.Hosting;
using Raft.Hosting.Health;
using Raft.Locks;
using Raft.Messages;

namespace Raft.AspNetCore;

/// <summary>
/// Resolves an application's Raft groups and their endpoints, which become available once the host has started, or earlier if its
/// start waits for an operator.
/// </summary>
internal sealed class ApplicationGroups
{
    /// <summary>The route parameter that holds the group name.</summary>
    public const string Parameter = "raftGroup";

    private readonly EndpointSettings _settings;
    private readonly IServiceProvider _services;
    private readonly PolicyAuthorizer _access;
    private readonly MemoryBudget _budget;
    private readonly Served _served;

    // The application may start more servers once it runs, so what is served until then is not kept.
    private readonly Served _servedEarly;
    private readonly CancellationToken _started;

    public ApplicationGroups(IServiceProvider services, PolicyAuthorizer access)
    {
        _services = services;
        _access = access;
        _settings = services.GetService<EndpointSettings>() ?? new();
        _budget = services.GetService<MemoryBudget>()
            ?? new(MemoryBudget.SizeFor(GC.GetGCMemoryInfo().TotalAvailableMemoryBytes));
        (_served, _servedEarly) = (CreateServed(), CreateServed());

        // Initialize at startup, so that the dashboard's history includes events from before the first request.
        _started = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted;
        if (DesignTimeTool.Current is null)
        {
            _started.Register(() => _ = _served.Groups.Value);
        }
    }

    private Served Current => _started.IsCancellationRequested ? _served
        : _services.GetService<RaftRuntime>() is { } runtime && ProcessHealth.Of(runtime.ActorSystem).HeldStart is not null
            ? _servedEarly
        : throw Starting();

    private ImmutableArray<Group> All => Current.Groups.Value;

    public BackupEndpoints Backups => Current.Backups.Value;

    public IReadOnlyList<StartedServer> Servers => [.. All.Select(static group => group.Server)];

    public EndpointSettings Settings => _settings;

    /// <inheritdoc cref="EndpointSettings.MapsKeys" />
    public bool HostMapsKeys => _settings.MapsKeys;

    public static RaftRuntime? RuntimeOf(IServiceProvider services) => services.GetService<RaftRuntime>()
        ?? (services.GetService<ActorSystem>() is { } application ? RaftRuntime.Locate(application)?.Invoke() : null);

    /// <summary>
    /// Returns the servers of the builder, those started with <c>StartRaft</c> in the application's actor
    /// system, and those registered as services. The default group is first.
    /// </summary>
    public static StartedServer[] ServersOf(IServiceProvider services) =>
    [
        .. new[] { RuntimeOf(services)?.ActorSystem, ApplicationSystemOf(services) }.OfType<ActorSystem>().Distinct()
            .Where(static system => system.HasExtension<RaftExtension>())
            .SelectMany(static system => RaftExtension.Get(system).Servers)
            .OrderBy(static server => server.System.Settings.Config.GetString("raft.group") != server.Settings.Group),
        .. services.GetServices<StartedServer>(),
    ];

    /// <summary>Runs a request's endpoint within the memory budget, and converts a Raft failure to an error response.</summary>
    public async Task ServeAsync(HttpContext context, Func<Task> endpoint)
    {
        if (await TryProbeClientAsync(context))
        {
            return;
        }

        // Raft.Host has begun to track the request earlier.
        var memory = context.Features.Get<RequestMemory>() ?? new RequestMemory(_budget);
        context.Features.Set(memory);
        try
        {
            await endpoint();
        }
        catch (RaftRequestException failed) when (!context.Response.HasStarted)
        {
            await FailureResponse.WriteAsync(context, failed.Failure, _settings);
        }
        finally
        {
            memory.Release();
        }
    }

    public GroupEndpoints EndpointsOf(HttpContext context) => GroupOf(context).Endpoints;

    public DataRequest DataOf(HttpContext context)
    {
        var named = context.Request.RouteValues.ContainsKey(Parameter) ? GroupOf(context).Gateway.Group : null;
        var runtime = RuntimeOf(_services);
        var others = StartedWithout(runtime).ToList();
        if (others.Exists(static group => group.Server.StateMachineType() is null))
        {
            throw Starting();
        }

        var built = from definition in runtime?.Builder.Groups ?? []
                    where definition.IsTyped
                    select new DataGroup(definition.Name, runtime!.GetClient(definition.Name));
        var started = from other in others
                      where other.IsTyped()
                      select new DataGroup(other.Server.Settings.Group, other.Client.Value);
        var entities = runtime?.Builder.Groups
            .FirstOrDefault(group => group.InspectEntities is not null && (named is null || group.Name == named));
        return new(context, [.. built.Concat(started).Where(group => named is null || group.Name == named)])
        {
            Entities = entities is null ? null : (entities.Name, entities.InspectEntities!(runtime!)),
        };
    }

    public ActorSystem SystemOf(HttpContext context) => GroupOf(context).Server.System;

    /// <summary>Returns the groups that hold keys, or the one of them that the request's path names.</summary>
    public KeyGroupSelection KeysOf(HttpContext context) =>
        new(Current.Keys.Value, context.Request.RouteValues[Parameter] as string);

    public LockEndpoints LocksOf(HttpContext context) => LockGroupOf(context).Locks;

    public LockListEndpoint LockListOf(HttpContext context) => new(LockGroupOf(context).Gateway, _settings);

    /// <summary>Names the kind of data that a server holds, which decides the endpoints that can show it.</summary>
    public string KindOf(StartedServer server) => server.StateMachineType() switch
    {
        null => "starting",
        _ when RuntimeOf(_services)?.Builder.FindGroup(server.Settings.Group) is { InspectEntities: not null } => "entities",
        var type when type == typeof(KeyValueStateMachine) => "keys",
        var type when type == typeof(Coordinator) => "locks",
        var type when type.IsAssignableTo(typeof(TypedStateMachine)) => "tables",
        _ => "custom",
    };

    /// <summary>
    /// Returns the requested group, or the only lock group. Lock commands must never reach another state machine, because an
    /// exception there would halt its group.
    /// </summary>
    private Group LockGroupOf(HttpContext context)
    {
        var candidates = context.Request.RouteValues.ContainsKey(Parameter) ? [GroupOf(context)] : All;
        if (candidates.Any(static group => group.Server.StateMachineType() is null))
        {
            throw Starting();
        }

        return candidates.RemoveAll(static group => !group.HasLocks) switch
        {
            [var only] => only,
            [] => throw NotFound("no lock group was found here; register one with AddLocks"),
            _ => throw NotFound("there are several lock groups; select one, as in groups/NAME/locks/…"),
        };
    }

    private Group CreateGroup(StartedServer server, HostProcessInfo process)
    {
        var (system, settings, actor, _) = server;
        var gateway = new RaftGateway(system, settings.Group, actor, _settings)
        {
            FollowsRedirects = settings.ApplyOnFollower == ApplyOnFollower.Redirect
                && _settings.WritesOnFollower == WritesOnFollower.Forward,
        };
        var history = system.ActorOf(
            Props.Create(() => new HistoryActor(settings.Group, settings.ServerId, actor, TimeProvider.System)),
            $"raft-history-{Guid.NewGuid():N}");
        var endpoints = new GroupEndpoints(system, gateway, history, _settings, process);
        return new(server, gateway, endpoints, new LockEndpoints(gateway, _settings));
    }

    private Served CreateServed() => new(
        new(CreateGroups),
        new(() => new BackupEndpoints(
            CreateBackupClient(RuntimeOf(_services)), RuntimeOf(_services)?.Archive, () => Servers, _settings)),
        new(CreateKeyGroups));

    private ImmutableArray<Group> CreateGroups()
    {
        var servers = ServersOf(_services);
        ServerHealth[] others =
            [.. servers.Skip(1).Select(static server =>
                new ServerHealth(server.System, server.Settings.Group))];
        var process = new HostProcessInfo(
            [.. servers.Select(static server => server.Settings.Group)],
            context => _access.IsAuthorizedAsync(context, Role.Operate))
        {
            MaySeeReasons = context => _access.IsAuthorizedAsync(context, Role.Read),
            OtherGroupsOf = context => context.Request.RouteValues.ContainsKey(Parameter) ? [] : others,
            DashboardUrlOf = _settings.DashboardUrlOf,
            Cluster = servers.Length > 0 ? _settings.ObserveCluster(servers[0].System) : static () => null,
        };
        return [.. servers.Select(server => CreateGroup(server, process))];
    }

    /// <summary>Creates a store for each group of keys. Their commands must never reach another state machine.</summary>
    private KeyGroup[] CreateKeyGroups()
    {
        if (_settings.MapsKeys)
        {
            return [.. All.Where(group => _settings.HoldsKeys(group.Server))
                .Select(group => new GatewayKeyGroup(group.Gateway, _settings))];
        }

        var runtime = RuntimeOf(_services);
        var log = new RateLimitedHttpLog(_services.GetRequiredService<ILoggerFactory>().CreateLogger<WatchEndpoint>());
        var stopping = _services.GetRequiredService<IHostApplicationLifetime>().ApplicationStopping;
        return
        [
            .. from name in runtime?.Builder.Dictionaries.Select(static dictionary => dictionary.Group).Distinct() ?? []
               let local = All.FirstOrDefault(served => served.Gateway.Group == name)
               select new DictionaryGroup(runtime!, name, _settings)
               {
                   Watch = local?.Server.Changes is { } feed ? new(feed, local.Gateway, _settings, log, stopping) : null,
               },
        ];
    }

    /// <summary>Responds to a probe of a process that is only a client. Returns false for any other request.</summary>
    private async Task<bool> TryProbeClientAsync(HttpContext context)
    {
        var named = context.Request.RouteValues[Parameter] as string;
        if (context.GetEndpoint()?.Metadata.GetMetadata<ClientProbe>() is not { } probe
            || !All.IsEmpty
            || RuntimeOf(_services) is not { IsClientOnly: true } runtime
            || (named is not null && runtime.Builder.FindGroup(named) is null))
        {
            return false;
        }

        await probe.RespondAsync(context, runtime, named, await _access.IsAuthorizedAsync(context, Role.Read));
        return true;
    }

    // Resolving the actor system would create it.
    private static ActorSystem? ApplicationSystemOf(IServiceProvider services) =>
        RuntimeOf(services) is { } runtime && ProcessHealth.Of(runtime.ActorSystem).WithoutApplication is not null
            ? null
            : services.GetService<ActorSystem>();

    private static RequestRefusedException Starting() =>
        new(StatusCodes.Status503ServiceUnavailable, "the application is starting; try again");

    private static RequestRefusedException NotFound(string reason) => new(StatusCodes.Status404NotFound, reason);

    /// <summary>Creates a client for the builder's groups, and for those that were started without the builder.</summary>
    private BackupClient CreateBackupClient(RaftRuntime? runtime)
    {
        var codec = runtime?.Archive.Codec ?? ObjectCodec.Unencrypted;
        var others = StartedWithout(runtime).Select(group =>
            new GroupBackup(group.Server.System, group.Server.Settings.Group, () => group.Client.Value)
            {
                IsTyped = group.IsTyped,
                Replaced = new ReplacedStates(group.Server.System, group.Server.Settings.Group, codec, TimeProvider.System),
            });
        return new BackupClient([.. runtime?.Backups.Groups ?? [], .. others]);
    }

    private IEnumerable<Group> StartedWithout(RaftRuntime? runtime) =>
        All.Where(group => runtime?.Builder.FindGroup(group.Server.Settings.Group) is null);

    private Group GroupOf(HttpContext context) => context.Request.RouteValues[Parameter] is string name
        ? All.FirstOrDefault(group => group.Server.Settings.Group == name)
            ?? throw NotFound($"this process has no server of group '{RequestTarget.Truncate(name)}'; the status endpoint "
                + "lists its groups")
        : All.FirstOrDefault() ?? throw NotFound("this process has no server of any group; add one in services.AddRaft(…)");

    private sealed record Served(Lazy<ImmutableArray<Group>> Groups, Lazy<BackupEndpoints> Backups, Lazy<KeyGroup[]> Keys);

    private sealed record Group(StartedServer Server, RaftGateway Gateway, GroupEndpoints Endpoints, LockEndpoints Locks)
    {
        /// <summary>A client for a group that was started without the builder, which would otherwise provide one.</summary>
        public Lazy<RaftClient> Client { get; } = new(() =>
        {
            var address = ((ExtendedActorSystem)Server.System).Provider.DefaultAddress.ToString();
            var settings = new RaftClientSettings { Group = Server.Settings.Group, Contacts = [address] };
            return RaftClient.Start(Server.System, settings, $"operator-client-{Guid.NewGuid():N}");
        });

        public bool HasLocks => Server.StateMachineType() == typeof(Coordinator);

        public bool IsTyped() => typeof(TypedStateMachine).IsAssignableFrom(Server.StateMachineType());
    }
}
