using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http.Features;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore;

/// <summary>The process's Raft groups over HTTP, for operators and <c>raftctl</c> (docs/aspnetcore.md).</summary>
public static class RaftEndpointExtensions
{
    // An endpoint without any policy would get the application's fallback policy on top of those that it has named for us.
    private static readonly AuthorizationPolicy DecidedLater =
        new AuthorizationPolicyBuilder().RequireAssertion(static _ => true).Build();

    /// <summary>
    /// Maps the dashboard, status, health, members, snapshots and locks of every group that has a server in this host, each
    /// below <c>{prefix}/groups/{name}</c>. One group is also right below the prefix: the one that <c>Raft:Group</c> names, or
    /// else the first.
    /// </summary>
    /// <remarks>
    /// Each policy also grants the rights of those before it. Without any, only <c>health/live</c> and <c>health/ready</c>
    /// answer. A browser may change something only from a page of the same origin, so a login by cookie is safe here.
    /// </remarks>
    /// <param name="routes">The application, or a group of its routes.</param>
    /// <param name="prefix">The path of the dashboard; everything else is below it.</param>
    /// <param name="read">The authorization policy of those who may see how the groups are, but not their data.</param>
    /// <param name="write">The policy of those who may also take locks and add to counters.</param>
    /// <param name="operate">The policy of those who may also change members and leader, and export and replace all data.</param>
    /// <returns>The endpoints, for conventions such as <c>RequireHost</c>.</returns>
    /// <exception cref="InvalidOperationException">The application has no policy of such a name.</exception>
    public static IEndpointConventionBuilder MapRaft(
        this IEndpointRouteBuilder routes,
        string prefix = "/raft",
        string? read = null,
        string? write = null,
        string? operate = null)
    {
        ArgumentNullException.ThrowIfNull(routes);
        ArgumentNullException.ThrowIfNull(prefix);
        var access = new PolicyAccess(routes.ServiceProvider, (Role.Read, read), (Role.Write, write), (Role.Operate, operate));
        var groups = new ApplicationGroups(routes.ServiceProvider, access);
        var all = routes.MapGroup(prefix).WithMetadata(DecidedLater).ExcludeFromDescription();
        foreach (var place in new[] { all, all.MapGroup($"{RequestTarget.GroupPrefix}{{{ApplicationGroups.Parameter}}}") })
        {
            GroupEndpoints.Map(place, groups.EndpointsOf);
            LockEndpoints.Map(place.Needing(Role.Read, Role.Write), groups.LocksOf);
            PartitionEndpoints.Map(place.Needing(Role.Read, Role.Operate), groups.PartitionsOf);
            SettingsEndpoint.Map(place, groups.SystemOf, "raft", "akka.remote");
        }

        DashboardPage.Map(all.Needing(Role.None, Role.Operate), access.SendsToLoginAsync);
        all.AddEndpointFilter(async (invocation, next) =>
        {
            await ErrorAnswers.AroundAsync(invocation.HttpContext, async context =>
            {
                context.Features.Set(TargetOf(context));
                if (RequestSource.Of(context).ForeignChange() is { } reason)
                {
                    throw new RequestRefusedException(StatusCodes.Status403Forbidden, reason);
                }

                await access.RequireAsync(context, RoleNeeded.By(context));
                await next(invocation);
            });
            return Results.Empty;
        });
        return all;
    }

    /// <summary>
    /// Of the path only a lock's or counter's part matters. It is taken as it was sent, because routing reads %2F and %252F
    /// alike, and from its end, because proxies and the application put anything before it.
    /// </summary>
    private static RequestTargetFeature TargetOf(HttpContext context)
    {
        var request = context.Request;
        var raw = context.Features.Get<IHttpRequestFeature>()?.RawTarget is { Length: > 0 } sent
            ? sent
            : request.Path + request.QueryString;
        var target = RequestTarget.Parse(raw);
        var segments = request.RouteValues[LockEndpoints.NameParameter] is string name ? name.Count('/') + 2 : 1;
        return new(raw, target with { Path = "/" + string.Join('/', target.Path.Split('/').TakeLast(segments)) });
    }
}
