using Microsoft.AspNetCore.Authorization;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.Extensions.Hosting;
using Raft.AspNetCore;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.Hosting;

/// <summary>
/// Extension methods that expose the process's Raft groups over HTTP, for operators and <c>raftctl</c> (docs/guide/hosting.md).
/// </summary>
public static class RaftEndpointExtensions
{
    // A policy that always succeeds. Without it, the application's fallback policy would apply in addition to the policies
    // passed to MapRaft.
    private static readonly AuthorizationPolicy AllowAllPolicy =
        new AuthorizationPolicyBuilder().RequireAssertion(static _ => true).Build();

    /// <summary>
    /// Maps the dashboard and the status, health, membership, backup, snapshot, data and lock endpoints of every group that
    /// has a server in this host. A process that is only a client gets <c>health/live</c> and <c>health/ready</c>.
    /// </summary>
    /// <param name="routes">The application, or one of its route groups.</param>
    /// <param name="prefix">
    /// The path of the dashboard, under which all other endpoints are mapped. The default is <c>/raft</c>.
    /// </param>
    /// <param name="read">The name of the authorization policy for viewing the groups' status, but not their data.</param>
    /// <param name="write">The name of the policy that also allows acquiring locks and adding to counters.</param>
    /// <param name="operate">
    /// The name of the policy that also allows membership changes, leadership transfer, and exporting or replacing all data.
    /// </param>
    /// <returns>A builder for further conventions, such as <c>RequireHost</c>.</returns>
    /// <exception cref="InvalidOperationException">The application has no policy with one of the given names.</exception>
    /// <remarks>
    /// Each group is mapped under <c>{prefix}/groups/{name}</c>. The group named by <c>Raft:Group</c>, or else the first
    /// group, is also mapped directly under the prefix.
    /// <para>Each policy includes the permissions of the policies before it. If no policy is given, only <c>health/live</c>
    /// and <c>health/ready</c> are accessible, except to callers on loopback in the Development environment. Cross-origin browser
    /// requests cannot change anything, so cookie authentication is safe. A request that was forwarded, or whose <c>Host</c> is
    /// neither loopback nor the address at which it arrived, satisfies a policy only with a credential.</para>
    /// <para>The application's fallback policy and <c>AllowAnonymous</c> have no effect on these endpoints, whereas
    /// <c>RequireAuthorization</c> on the result also applies to the probes. Only the dashboard redirects to a login page; other
    /// paths return 401 or 403. Logging, HTTPS, allowed hosts and connection limits are left to the application.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// app.MapRaft(read: "Staff", operate: "Operators");
    /// </code>
    /// </example>
    public static IEndpointConventionBuilder MapRaft(
        this IEndpointRouteBuilder routes,
        string prefix = "/raft",
        string? read = null,
        string? write = null,
        string? operate = null)
    {
        ArgumentNullException.ThrowIfNull(routes);
        ArgumentNullException.ThrowIfNull(prefix);
        var access = new PolicyAuthorizer(
            routes.ServiceProvider, (Role.Read, read), (Role.Write, write), (Role.Operate, operate));
        var groups = new ApplicationGroups(routes.ServiceProvider, access);
        var all = routes.MapGroup(prefix).WithMetadata(AllowAllPolicy, RescuePolicy.Exemption).ExcludeFromDescription();
        foreach (var groupRoutes in new[] { all, all.MapGroup($"{RequestTarget.GroupPrefix}{{{ApplicationGroups.Parameter}}}") })
        {
            GroupEndpoints.Map(groupRoutes, groups.EndpointsOf);
            LockEndpoints.Map(groupRoutes.WithRequiredRole(Role.Read, Role.Write), groups.LocksOf);
            LockListEndpoint.Map(groupRoutes, groups.LockListOf);
            MapKeys(groupRoutes, groups);
            TableEndpoints.Map(groupRoutes, groups.DataOf);
            EntityEndpoints.Map(groupRoutes, groups.DataOf);
            EffectEndpoints.Map(groupRoutes, groups.DataOf);
            SettingsEndpoint.Map(groupRoutes, groups.SystemOf, groups.Settings.ShownSections);
        }

        ClusterEndpoints.Map(all, () => groups.Servers, groups.KindOf, groups.Settings);
        BackupEndpoints.Map(all, _ => groups.Backups);
        ArchiveEndpoints.Map(all, () => groups.Backups.Archive);
        DashboardPage.Map(all.WithRequiredRole(Role.None, Role.Operate), access.TryChallengeAsync);
        all.AddEndpointFilter(async (invocation, next) =>
        {
            await ErrorMiddleware.InvokeAsync(invocation.HttpContext, async context =>
            {
                context.Features.Set(TargetOf(context));
                if (RequestSource.Of(context).GetCrossOriginRejection() is { } reason)
                {
                    throw new RequestRefusedException(StatusCodes.Status403Forbidden, reason);
                }

                await access.RequireAsync(context, RequiredRole.For(context));
                await groups.ServeAsync(context, async () => await next(invocation));
            });
            return Results.Empty;
        });
        return all;
    }

    /// <summary>
    /// Responds with problem details when an endpoint throws a <see cref="RaftRequestException"/>. After 503 none of
    /// the request's commands was applied, and after 504 some may have been (docs/guide/aspnet-core.md, Problem details). The
    /// response has the additional fields <c>failure</c> and <c>outcome</c>.
    /// </summary>
    /// <param name="app">The application. Call this method after <c>UseExceptionHandler</c>, if you use that.</param>
    /// <param name="rejections">
    /// The exception types that your handlers throw on purpose, each with the types that derive from it. They
    /// become 422 with their message. Any other message is logged, and reaches the caller only in Development.
    /// </param>
    /// <returns>The same application, for chaining.</returns>
    /// <exception cref="ArgumentException">A type is no exception, or is one of .NET's core exceptions.</exception>
    /// <example><code>app.UseRaftProblemDetails(typeof(OutOfStockException));</code></example>
    public static IApplicationBuilder UseRaftProblemDetails(this IApplicationBuilder app, params Type[] rejections)
    {
        ArgumentNullException.ThrowIfNull(app);
        ArgumentNullException.ThrowIfNull(rejections);
        var errors = new RaftErrorMap();
        foreach (var rejection in rejections)
        {
            errors.Add(rejection, StatusCodes.Status422UnprocessableEntity, customize: null);
        }

        return UseProblemDetails(app, errors);
    }

    /// <summary>
    /// Responds with problem details when an endpoint throws a <see cref="RaftRequestException"/>, and gives your exceptions
    /// their statuses, whether a command, a query or the endpoint itself throws them (docs/guide/aspnet-core.md, Problem
    /// details).
    /// </summary>
    /// <param name="app">The application. Call this method after <c>UseExceptionHandler</c>, if you use that.</param>
    /// <param name="configure">Maps the exception types. A handler's other exceptions are logged, and become 500.</param>
    /// <returns>The same application, for chaining.</returns>
    /// <example><code>app.UseRaftProblemDetails(errors => errors.Map&lt;NotFoundException&gt;(404));</code></example>
    public static IApplicationBuilder UseRaftProblemDetails(this IApplicationBuilder app, Action<RaftErrorMap> configure)
    {
        ArgumentNullException.ThrowIfNull(app);
        ArgumentNullException.ThrowIfNull(configure);
        var errors = new RaftErrorMap { CoversEndpoints = true };
        configure(errors);
        return UseProblemDetails(app, errors);
    }

    private static void MapKeys(RouteGroupBuilder routes, ApplicationGroups groups)
    {
        QuotaEndpoints.Map(routes, context => new(groups.KeysOf(context).Select(context)));

        // An application's dictionaries hold its data protection keys, so they need the same role as its tables.
        var guarded = routes.WithRequiredRole(groups.HostMapsKeys ? Role.Read : Role.Operate, Role.Operate);
        guarded.MapGet("/dictionaries", context => groups.KeysOf(context).ListAsync(context));
        if (!groups.HostMapsKeys)
        {
            KeyRoutes.MapForOperators(guarded, context => groups.KeysOf(context).SelectByLocationAsync(context));
        }
    }

    private static IApplicationBuilder UseProblemDetails(IApplicationBuilder app, RaftErrorMap errors)
    {
        var isDevelopment = app.ApplicationServices.GetRequiredService<IHostEnvironment>().IsDevelopment();
        var logger = app.ApplicationServices.GetRequiredService<ILogger<ProblemDetailsMiddleware>>();
        return app.Use(new ProblemDetailsMiddleware(errors, isDevelopment, logger).InvokeAsync);
    }

    /// <summary>
    /// Parses the request target, keeping only the part of the path that identifies a lock or counter. It uses the raw path,
    /// because routing does not distinguish %2F from %252F, and counts segments from the end, because proxies and the
    /// application may add any prefix.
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
