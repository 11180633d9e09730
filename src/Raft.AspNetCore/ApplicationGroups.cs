using System.Collections.Immutable;
using Akka.Actor;
using Microsoft.Extensions.Hosting;
using Raft.Actors;
using Raft.Actors.Settings;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Coordination;
using Raft.Hosting;
using Raft.Partitions;

namespace Raft.AspNetCore;

/// <summary>An application's groups with their endpoints. They are known once its host has started.</summary>
internal sealed class ApplicationGroups
{
    /// <summary>The route's parameter with the group's name.</summary>
    public const string Parameter = "raftGroup";

    private static readonly EndpointSettings Settings = new();

    private readonly Lazy<ImmutableArray<Group>> _groups;
    private readonly CancellationToken _started;

    public ApplicationGroups(IServiceProvider services, PolicyAccess access)
    {
        _groups = new(() =>
        {
            var servers = HostedServers.Of(services)
                .OrderBy(static server => server.System.Settings.Config.GetString("raft.group") != server.Settings.Group)
                .ToArray();
            var process = new ServedProcess(
                [.. servers.Select(static server => server.Settings.Group)], context => access.MayAsync(context, Role.Operate))
            {
                MaySeeReasons = context => access.MayAsync(context, Role.Read),
                IsPartitioned = group => services.GetKeyedService<PartitionClient>(group) is not null,
            };
            return [.. servers.Select(server => Serve(server, process))];
        });

        // The dashboard also shows what happened before anybody looked.
        _started = services.GetRequiredService<IHostApplicationLifetime>().ApplicationStarted;
        _started.Register(() => _ = _groups.Value);
    }

    private ImmutableArray<Group> All => _started.IsCancellationRequested ? _groups.Value : throw Starting();

    public GroupEndpoints EndpointsOf(HttpContext context) => GroupOf(context).Endpoints;

    public PartitionEndpoints PartitionsOf(HttpContext context)
    {
        var group = GroupOf(context).Server.Settings.Group;
        return context.RequestServices.GetKeyedService<PartitionClient>(group) is { } client
            ? new PartitionEndpoints(client, Settings)
            : throw NotFound($"group '{group}' is not of AddRaftPartitions or AddPartitionClient; name another by groups/NAME");
    }

    public ActorSystem SystemOf(HttpContext context) => GroupOf(context).Server.System;

    /// <summary>
    /// The locks of the named group, or of the only one that has any. Another state machine must never get their commands: if it
    /// threw at one, its group would stand still.
    /// </summary>
    public LockEndpoints LocksOf(HttpContext context)
    {
        var meant = context.Request.RouteValues.ContainsKey(Parameter) ? [GroupOf(context)] : All;
        if (meant.Any(static group => group.Server.StateMachineType() is null))
        {
            throw Starting();
        }

        return meant.RemoveAll(static group => group.Server.StateMachineType() != typeof(Coordinator)) switch
        {
            [var only] => only.Locks,
            [] => throw NotFound("there are no locks here; they take a group whose state machine is a Coordinator"),
            _ => throw NotFound("several groups give out locks; name one, as in groups/NAME/locks/…"),
        };
    }

    private static Group Serve(StartedServer server, ServedProcess process)
    {
        var (system, settings, actor, _) = server;
        var gateway = new RaftGateway(system, settings.Group, actor, Settings)
        {
            AsksLeader = settings.ApplyOnFollower == ApplyOnFollower.Redirect,
        };
        var history = system.ActorOf(
            Props.Create(() => new HistoryActor(settings.Group, settings.ServerId, actor, TimeProvider.System)));
        return new(server, new GroupEndpoints(system, gateway, history, Settings, process), new LockEndpoints(gateway, Settings));
    }

    private static RequestRefusedException Starting() =>
        new(StatusCodes.Status503ServiceUnavailable, "the application is starting; try again");

    private static RequestRefusedException NotFound(string reason) => new(StatusCodes.Status404NotFound, reason);

    private Group GroupOf(HttpContext context) => context.Request.RouteValues[Parameter] is string name
        ? All.FirstOrDefault(group => group.Server.Settings.Group == name)
            ?? throw NotFound($"this process has no server of a group '{RequestTarget.Shortened(name)}'; status names its groups")
        : All.FirstOrDefault() ?? throw NotFound("this process has no server of any group; add one by services.AddRaftGroup(…)");

    private sealed record Group(StartedServer Server, GroupEndpoints Endpoints, LockEndpoints Locks);
}
