using Akka.Actor;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Hosting.Health;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The endpoints common to all groups, regardless of their state machine.</summary>
internal sealed class GroupEndpoints
{
    private readonly MemberEndpoints _members;
    private readonly SnapshotEndpoints _snapshots;
    private readonly EntryEndpoints _entries;
    private readonly VerifyEndpoints _verify;
    private readonly UpgradeEndpoints _upgrade;
    private readonly StatusEndpoints _status;
    private readonly DashboardEndpoints _dashboard;

    public GroupEndpoints(
        ActorSystem system, RaftGateway gateway, IActorRef history, EndpointSettings settings, HostProcessInfo process)
    {
        var health = new ServerHealth(system, gateway.Group);
        _members = new(gateway, system, settings);
        _snapshots = new(gateway, settings);
        _entries = new(gateway, settings);
        _verify = new(gateway);
        _upgrade = new(gateway, settings);
        _status = new(gateway, health, settings, process);
        _dashboard = new(history, health, process);
    }

    /// <summary>Maps the endpoints, each with its required role.</summary>
    /// <param name="routes">The route builder.</param>
    /// <param name="resolve">
    /// Resolves a request's group. This is deferred, because an application maps its routes before its groups start.
    /// </param>
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, GroupEndpoints> resolve)
    {
        var readable = routes.WithRequiredRole(Role.Read, Role.Operate);
        MemberEndpoints.Map(readable, context => resolve(context)._members);
        EntryEndpoints.Map(readable, context => resolve(context)._entries);
        VerifyEndpoints.Map(readable, context => resolve(context)._verify);
        UpgradeEndpoints.Map(readable, context => resolve(context)._upgrade);
        StatusEndpoints.Map(readable, context => resolve(context)._status);
        DashboardEndpoints.Map(readable, context => resolve(context)._dashboard);
        SnapshotEndpoints.Map(routes.WithRequiredRole(Role.Operate, Role.Operate), context => resolve(context)._snapshots);
    }
}
