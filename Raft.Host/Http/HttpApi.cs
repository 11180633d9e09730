using Akka.Actor;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Console;
using Raft.AspNetCore.Dashboard;
using Raft.AspNetCore.Endpoints;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Host.Security;
using Raft.Messages;

namespace Raft.Host.Http;

/// <summary>Builds the HTTP API of one node.</summary>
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

    /// <summary>Builds the web application without starting it.</summary>
    /// <param name="system">The actor system through which the leader is reached.</param>
    /// <param name="settings">The HTTP settings.</param>
    /// <param name="groups">
    /// This server's groups. Each is served under <c>/groups/</c>, and the first also at the root.
    /// </param>
    public static WebApplication Build(ActorSystem system, HttpApiSettings settings, params IReadOnlyList<ServedGroup> groups)
    {
        // The empty builder ignores appsettings.json and ASPNETCORE_ variables. All settings come from the HOCON files.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        AddConsole(builder.Logging, settings.LogsJson);
        builder.Logging.SetMinimumLevel(Microsoft.Extensions.Logging.LogLevel.Warning);

        // The host handles signals itself: it stops HTTP, the node and the actor system in that order.
        builder.Services.AddSingleton<IHostLifetime, NoopHostLifetime>();
        builder.Services.AddRoutingCore();
        var budget = new MemoryBudget(settings.Limits.MaxMemory);
        builder.Services.AddSingleton(budget);
        if (settings.Endpoint.IsSecure)
        {
            builder.Services.AddSingleton(_ => new HttpsCertificates(system, settings.Users.AcceptsCertificates));
        }

        builder.WebHost.UseKestrelCore()
            .UseSockets(static sockets => sockets.MaxReadBufferSize = BudgetedHeaderReader.ReadAheadBytes)
            .ConfigureKestrel(kestrel => Configure(kestrel, settings, budget));

        var application = builder.Build();
        var origins = new OriginCheck(settings.AllowedHosts);
        application.Use((context, next) => TrackMemoryAsync(context, next, budget));
        application.Use(ErrorMiddleware.InvokeAsync);
        application.Use(ExplainRoutingErrorsAsync);
        application.Use(RouteKeys);
        application.Use((context, next) => RejectCrossOrigin(context, next, origins));
        application.UseRouting();
        var access = new AccessCheck(settings.Users);
        application.Use((context, next) => RequireRole(context, next, access));
        var cluster = ClusterMembers.Of(system);
        var process = new HostProcessInfo(
            [.. groups.Select(static group => group.Name)],
            context => Task.FromResult(RefusalOf(Role.Operate, context, access) is null))
        {
            DashboardUrlOf = (server, configuration) => DashboardLinks.UrlOf(server, configuration, settings),
            Cluster = () => cluster?.View(),
        };
        foreach (var group in groups)
        {
            var groupRoutes = application.MapGroup(RequestTarget.GroupPrefix + group.Name);
            var gateway = new RaftGateway(system, group.Name, group.Raft, settings);
            var endpoints = new GroupEndpoints(system, gateway, group.History, settings, process);
            Array.ForEach(
                RouteBuilders(group == groups[0]), builderForGroup => GroupEndpoints.Map(builderForGroup, _ => endpoints));
            var dataEndpoints = group.Feed is { } feed
                ? KeyEndpoints(group, feed, gateway, settings, application)
                : [routes => LockEndpoints.Map(routes, _ => new LockEndpoints(gateway, settings))];

            // Key-value routes are mapped at the root for the first key-value group, and lock routes for the first lock
            // group.
            foreach (var builderForGroup in
                RouteBuilders(group == groups.First(other => other.Feed is null == group.Feed is null)))
            {
                Array.ForEach(dataEndpoints, map => map(builderForGroup.WithRequiredRole(Role.Read, Role.Write)));
            }

            IEndpointRouteBuilder[] RouteBuilders(bool includeRoot) => includeRoot ? [groupRoutes, application] : [groupRoutes];
        }

        new SupportEndpoints(system).Map(application);
        SettingsEndpoint.Map(application, _ => system, "host", "raft", "akka.remote");
        DashboardPage.Map(application.WithRequiredRole(Role.None, Role.Operate));
        return application;
    }

    private static void AddConsole(ILoggingBuilder logging, bool isJson)
    {
        if (isJson)
        {
            logging.AddJsonConsole(UseUtcTimestamps);
            return;
        }

        logging.AddSimpleConsole(static console =>
        {
            UseUtcTimestamps(console);
            console.SingleLine = true;
        });

        static void UseUtcTimestamps(ConsoleFormatterOptions console)
        {
            console.UseUtcTimestamp = true;
            console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
        }
    }

    /// <summary>Creates the endpoints of a key-value group.</summary>
    private static Action<IEndpointRouteBuilder>[] KeyEndpoints(
        ServedGroup group, ChangeFeed feed, RaftGateway gateway, HttpApiSettings settings, WebApplication application)
    {
        var quota = new SessionQuota(settings.Limits.MaxSessionsPerClient, group.SessionTimeout, TimeProvider.System);
        var log = LogOf(application.Services);
        var stopping = application.Lifetime.ApplicationStopping;
        return
        [
            new KeyValueEndpoints(gateway, settings, quota).Map,
            routes => QuotaEndpoints.Map(routes, _ => QuotaEndpoints.OfGroup(gateway, settings)),
            new SessionEndpoints(gateway, settings, quota).Map,
            new WatchEndpoint(feed, gateway, settings, log, stopping).Map,
        ];
    }

    private static RateLimitedHttpLog LogOf(IServiceProvider services) =>
        new(services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(HttpApi)));

    private static void Configure(KestrelServerOptions kestrel, HttpApiSettings settings, MemoryBudget budget)
    {
        var limiter = new ConnectionLimiter(settings.Limits.MaxConnections, budget, LogOf(kestrel.ApplicationServices));
        kestrel.AddServerHeader = false;

        // ConnectionLimiter counts connections only after their TLS handshake. This limit bounds those that never complete
        // it.
        kestrel.Limits.MaxConcurrentConnections = settings.Endpoint.IsSecure ? 2 * settings.Limits.MaxConnections : null;
        kestrel.Limits.MaxRequestLineSize = MaxRequestLineBytes;
        kestrel.Limits.MaxRequestBufferSize = MaxRequestLineBytes;
        kestrel.Limits.MinResponseDataRate = MinResponseRate;
        kestrel.Limits.MaxRequestBodySize = MaxRequestBodyBytes;
        kestrel.ConfigureEndpointDefaults(listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            kestrel.ApplicationServices.GetService<HttpsCertificates>()?.Use(listen);
            listen.Use(next => connection => limiter.ServeAsync(connection, next));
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
            context.Request.Path = target.Group + KeyValueEndpoints.KeyRoute;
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

    private static Task RequireRole(HttpContext context, RequestDelegate next, AccessCheck access)
    {
        if (RefusalOf(RequiredRole.For(context), context, access) is not { } refusal)
        {
            return next(context);
        }

        if (refusal.IsAuthenticated)
        {
            throw new RequestRefusedException(StatusCodes.Status403Forbidden, refusal.Reason);
        }

        context.Response.Headers.WWWAuthenticate = "Bearer";
        throw new RequestRefusedException(StatusCodes.Status401Unauthorized, refusal.Reason);
    }

    private static AccessCheck.Refusal? RefusalOf(Role needed, HttpContext context, AccessCheck access) =>
        access.Check(needed, context.Request.Headers.Authorization.ToString(), context.Connection.ClientCertificate);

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
                + "/members, /status, /health/live or /health/ready, or these below /groups/{group}",
        Outcome.NotDone);

    private sealed class NoopHostLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}
