using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Raft.Actors.Startup;
using Raft.AspNetCore;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Host.Security;
using Raft.Hosting;
using Raft.Messages;
using static Raft.Host.Security.UserAuthentication;

namespace Raft.Host.Http;

/// <summary>The host's HTTP API: the endpoints of <c>MapRaft</c>, the key-value routes, and their protections.</summary>
internal static class HttpApi
{
    /// <summary>
    /// The maximum length of a request line: a fully percent-encoded key of 1 MiB, plus the remainder of the line.
    /// </summary>
    public const int MaxRequestLineBytes = (3 * KeyValueLimits.MaxKeyBytes) + (256 * 1024);

    // After a grace period, a client that reads more slowly is disconnected. It would otherwise keep the response in memory
    // for hours.
    private static readonly MinDataRate MinResponseRate = new(bytesPerSecond: 4096, gracePeriod: TimeSpan.FromSeconds(10));

    /// <summary>
    /// Kestrel's body size limit. It exceeds the maximum value size, so that the host rejects an oversized value with its own
    /// error message. The excess is read and discarded, so that the client sees that message instead of a connection reset.
    /// </summary>
    public const int MaxRequestBodyBytes = 8 * 1024 * 1024;

    /// <summary>Adds Kestrel with the host's limits, and the users.</summary>
    public static void AddHttpApi(this WebApplicationBuilder builder, HttpApiSettings settings)
    {
        var heapBytes = GC.GetGCMemoryInfo().TotalAvailableMemoryBytes;
        var budget = new MemoryBudget(MemoryBudget.SizeFor(heapBytes, settings.Limits.MaxMemory), "host.http.max-memory");
        builder.Services.AddRoutingCore().AddSingleton(budget).AddSingleton<EndpointSettings>(settings);
        UserAuthentication.AddTo(builder.Services, settings.Users, settings.AdmitsAnyone);
        if (settings.Endpoint.IsSecure)
        {
            builder.Services.AddSingleton(services =>
                new HttpsCertificates(ApplicationGroups.ServersOf(services)[0].System, settings.Users.AcceptsCertificates));
        }

        builder.WebHost.UseKestrelCore()
            .UseSockets(static sockets => sockets.MaxReadBufferSize = BudgetedHeaderReader.ReadAheadBytes)
            .ConfigureKestrel(kestrel => Configure(kestrel, settings, budget));
    }

    /// <summary>Maps all endpoints. This starts the Raft servers, because the key-value routes need their change feeds.</summary>
    public static void MapHttpApi(this WebApplication application, HttpApiSettings settings)
    {
        UseProtections(application, settings);
        application.MapRaft(prefix: string.Empty, ReadPolicy, WritePolicy, OperatePolicy);

        var servers = ApplicationGroups.ServersOf(application.Services);
        var stores = Array.FindAll(servers, settings.HoldsKeys);
        foreach (var store in stores)
        {
            var prefix = RequestTarget.GroupPrefix + store.Settings.Group;
            MapKeys(application, store, settings, store == stores[0] ? [prefix, string.Empty] : [prefix]);
        }

        OpenApiEndpoint.Map(application);
        new SupportEndpoints(servers[0].System).Map(application);
    }

    private static void UseProtections(WebApplication application, HttpApiSettings settings)
    {
        var budget = application.Services.GetRequiredService<MemoryBudget>();
        var origins = new OriginCheck(settings.AllowedHosts);
        application.Use((context, next) => TrackMemoryAsync(context, next, budget));
        application.Use(ErrorMiddleware.InvokeAsync);
        application.Use(ConnectionLimiter.RefuseOverflowAsync);
        application.Use(ExplainRoutingErrorsAsync);
        application.Use(RouteKeys);
        application.Use((context, next) => RejectCrossOrigin(context, next, origins));
        application.UseRouting().UseAuthentication().UseAuthorization();

        // MapRaft guards only its own endpoints. This guards every request, so that a new route cannot be left open.
        var access = new PolicyAuthorizer(
            application.Services, (Role.Read, ReadPolicy), (Role.Write, WritePolicy), (Role.Operate, OperatePolicy));
        application.Use(async (context, next) =>
        {
            if (!settings.Users.IsOpen)
            {
                await access.RequireAsync(context, RequiredRole.For(context));
            }
            else if (!settings.AdmitsAnyone)
            {
                RequireLocalCaller(context);
            }

            await next(context);
        });
    }

    private static void RequireLocalCaller(HttpContext context)
    {
        if (RelayedRequest.FindSign(context) is { } sign && RequiredRole.For(context) != Role.None)
        {
            throw new RequestRefusedException(
                StatusCodes.Status403Forbidden,
                $"this request {sign}, and a server without users admits only local callers; define host.http.users, or set "
                + "host.insecure = http if the proxy restricts access");
        }
    }

    private static void MapKeys(WebApplication application, StartedServer store, HttpApiSettings settings, string[] prefixes)
    {
        var gateway = new RaftGateway(store.System, store.Settings.Group, store.Actor, settings);
        var quota = new SessionQuota(settings.Limits.MaxSessionsPerClient, store.Settings.Sessions.Timeout, TimeProvider.System);
        var watch = new WatchEndpoint(
            store.Changes!, gateway, settings, LogOf(application.Services), application.Lifetime.ApplicationStopping);
        var keys = new SessionKeyGroup(gateway, settings, quota) { Watch = watch };
        var sessions = new SessionEndpoints(gateway, settings, quota);
        foreach (var prefix in prefixes)
        {
            var routes = application.MapGroup(prefix).WithRequiredRole(Role.Read, Role.Write);
            KeyRoutes.Map(routes, _ => new(keys));
            sessions.Map(routes);
        }
    }

    private static RateLimitedHttpLog LogOf(IServiceProvider services) =>
        new(services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(HttpApi)));

    private static void Configure(KestrelServerOptions kestrel, HttpApiSettings settings, MemoryBudget budget)
    {
        var log = LogOf(kestrel.ApplicationServices);
        var fileLimit = ConnectionLimiter.ReadFileLimit();
        var maxConnections = ConnectionLimiter.Fit(settings.Limits.MaxConnections, fileLimit);
        if (maxConnections < settings.Limits.MaxConnections)
        {
            log.Warn(
                $"lowered host.http.max-connections to {maxConnections}, because this process may open only {fileLimit} "
                + "files; raise that limit (ulimit -n, LimitNOFILE)");
        }

        var limiter = new ConnectionLimiter(maxConnections, log);
        kestrel.AddServerHeader = false;
        kestrel.Limits.MaxRequestLineSize = MaxRequestLineBytes;
        kestrel.Limits.MaxRequestBufferSize = MaxRequestLineBytes;
        kestrel.Limits.MinResponseDataRate = MinResponseRate;
        kestrel.Limits.MaxRequestBodySize = MaxRequestBodyBytes;
        kestrel.ConfigureEndpointDefaults(listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            listen.Use(next => connection => limiter.ServeAsync(connection, next));
            kestrel.ApplicationServices.GetService<HttpsCertificates>()?.Use(listen);
            listen.Use(next => connection => BudgetedHeaderReader.ServeAsync(connection, next, budget));
        });
        if (settings.Endpoint.Address is { } address)
        {
            kestrel.Listen(address, settings.Endpoint.Port);
        }
        else
        {
            kestrel.ListenAnyIP(settings.Endpoint.Port);
        }
    }

    /// <summary>
    /// Rewrites requests for a key to a single route. Routing never sees the key, because its bytes need not be valid text
    /// and may resemble another path.
    /// </summary>
    private static Task RouteKeys(HttpContext context, RequestDelegate next)
    {
        var raw = context.Features.GetRequired<IHttpRequestFeature>().RawTarget;
        var target = RequestTarget.Parse(raw);
        context.Features.Set(new RequestTargetFeature(raw, target));
        if (target.Key is not null)
        {
            context.Request.Path = target.Group + KeyRoutes.Path;
        }

        return next(context);
    }

    /// <summary>Tracks a request's memory reservation, and releases it when the request ends.</summary>
    private static async Task TrackMemoryAsync(HttpContext context, RequestDelegate next, MemoryBudget budget)
    {
        var memory = new RequestMemory(budget);
        context.Features.Set(memory);
        try
        {
            await next(context);
        }
        finally
        {
            memory.Release();
            context.Features.GetRequired<BudgetedHeaderReader>().Release();
        }
    }

    private static Task RejectCrossOrigin(HttpContext context, RequestDelegate next, OriginCheck origins)
    {
        var source = RequestSource.Of(context);
        return origins.GetRejection(source) is { } reason
            ? throw new RequestRefusedException(StatusCodes.Status403Forbidden, reason)
            : next(context);
    }

    private static async Task ExplainRoutingErrorsAsync(HttpContext context, RequestDelegate next)
    {
        await next(context);
        if (context.Response is { HasStarted: false, ContentType: null, StatusCode: >= StatusCodes.Status400BadRequest })
        {
            await WriteNoRouteErrorAsync(context);
        }
    }

    private static Task WriteNoRouteErrorAsync(HttpContext context) => JsonResponse.ErrorAsync(
        context,
        context.Response.StatusCode,
        context.Response.StatusCode == StatusCodes.Status405MethodNotAllowed
            ? $"{context.Request.Method} is not allowed here; allowed: {context.Response.Headers.Allow}"
            : "there is nothing here; open / in a browser, or try /metrics, /kv/{key}, /kv, /watch, /sessions, /locks/{name}, "
                + "/members, /status, /health/live or /health/ready, or these below /groups/{group}; see /openapi.json",
        RaftOutcome.NotDone);
}
