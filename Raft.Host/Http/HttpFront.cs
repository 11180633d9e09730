using System.Collections.Immutable;
using Akka.Actor;
using Microsoft.AspNetCore.Http.Features;
using Microsoft.AspNetCore.Server.Kestrel.Core;
using Microsoft.Extensions.Logging.Console;
using Raft.Actors.Health;
using Raft.Actors.Protocol;
using Raft.Actors.Watching;
using Raft.Collections.KeyValue;
using Raft.Host.Access;
using BadHttpRequestException = Microsoft.AspNetCore.Http.BadHttpRequestException;

namespace Raft.Host.Http;

/// <summary>Puts HTTP in front of one node.</summary>
internal static class HttpFront
{
    /// <summary>Room for a key of 1 MiB, each byte percent-encoded, and for the rest of the line.</summary>
    public const int MaxRequestLineBytes = (3 * KeyValueLimits.MaxKeyBytes) + (256 * 1024);

    // After a grace period, a client that takes an answer more slowly is cut off. It would hold the answer for hours.
    private static readonly MinDataRate SlowestReader = new(bytesPerSecond: 4096, gracePeriod: TimeSpan.FromSeconds(10));

    /// <summary>
    /// Larger than a value may be, so that the host itself refuses a body above the value's limit, with a reason. It reads
    /// and discards the excess, so that the client sees the reason and not a broken connection.
    /// </summary>
    public const int MaxRequestBodyBytes = 8 * 1024 * 1024;

    /// <summary>Builds the web application; it serves once it is started.</summary>
    /// <param name="system">The actor system, to reach the leader through.</param>
    /// <param name="settings">The settings.</param>
    /// <param name="groups">
    /// This server's groups. The first has the paths without a group, and each has its own below <c>/groups/</c>.
    /// </param>
    public static WebApplication Build(ActorSystem system, HttpFrontSettings settings, params IReadOnlyList<ServedGroup> groups)
    {
        // Empty: no appsettings.json, no ASPNETCORE_ variables. All settings come from the HOCON files.
        var builder = WebApplication.CreateEmptyBuilder(new WebApplicationOptions());
        AddConsole(builder.Logging, settings.LogsJson);
        builder.Logging.SetMinimumLevel(Microsoft.Extensions.Logging.LogLevel.Warning);

        // The host handles signals itself: it stops HTTP, the node and the actor system in that order.
        builder.Services.AddSingleton<IHostLifetime, NoLifetime>();
        builder.Services.AddRoutingCore();
        var budget = new MemoryBudget(settings.Limits.MaxMemory);
        builder.Services.AddSingleton(budget);
        if (settings.Endpoint.IsSecure)
        {
            builder.Services.AddSingleton(_ => new HttpsCertificates(system, settings.Users.TakesCertificates));
        }

        builder.WebHost.UseKestrelCore()
            .UseSockets(static sockets => sockets.MaxReadBufferSize = HeadReader.ReadAheadBytes)
            .ConfigureKestrel(kestrel => Configure(kestrel, settings, budget));

        var application = builder.Build();
        var origins = new OriginCheck(settings.Names);
        application.Use((context, next) => WithMemoryAsync(context, next, budget));
        application.Use(AnswerErrorsAsync);
        application.Use(RouteKeys);
        application.Use((context, next) => RefuseForeign(context, next, origins));
        application.UseRouting();
        var access = new AccessCheck(settings.Users);
        application.Use((context, next) => RequireRole(context, next, access));
        var names = groups.Count > 1 ? groups.Select(static group => group.Name).ToImmutableArray() : [];
        var cluster = ClusterMembers.Of(system);
        foreach (var group in groups)
        {
            var below = application.MapGroup(RequestTarget.GroupPrefix + group.Name);
            var gateway = new RaftGateway(system, group, settings);
            Map(EndpointsOf(group, gateway, system, settings, names, cluster), Places(group == groups[0]));
            var data = group.Feed is { } feed
                ? KeyEndpoints(group, feed, gateway, settings, application)
                : [new EndpointPart(new LockEndpoints(gateway, settings).Map, new(Role.Read, Role.Write))];

            // The short paths of what only one kind of group has are those of the first group of that kind.
            Map(data, Places(group == groups.First(other => other.Feed is null == group.Feed is null)));

            IEndpointRouteBuilder[] Places(bool isShort) => isShort ? [below, application] : [below];
        }

        new SupportEndpoints(system).Map(application);
        DashboardPage.Map(application.MapGroup(string.Empty).WithMetadata(new RoleNeeded(Role.None, Role.Operate)));
        return application;

        static void Map(EndpointPart[] parts, IEndpointRouteBuilder[] places)
        {
            foreach (var part in parts)
            {
                Array.ForEach(places, place => part.Map(place.MapGroup(string.Empty).WithMetadata(part.Needs)));
            }
        }
    }

    private static void AddConsole(ILoggingBuilder logging, bool isJson)
    {
        if (isJson)
        {
            logging.AddJsonConsole(Stamp);
            return;
        }

        logging.AddSimpleConsole(static console =>
        {
            Stamp(console);
            console.SingleLine = true;
        });

        static void Stamp(ConsoleFormatterOptions console)
        {
            console.UseUtcTimestamp = true;
            console.TimestampFormat = "yyyy-MM-ddTHH:mm:ss.fffZ ";
        }
    }

    /// <summary>Makes what answers for any group. Each part can be mapped at several paths.</summary>
    private static EndpointPart[] EndpointsOf(
        ServedGroup group,
        RaftGateway gateway,
        ActorSystem system,
        HttpFrontSettings settings,
        ImmutableArray<string> names,
        ClusterMembers? cluster)
    {
        var health = new ServerHealth(system, group.Name, HealthLimits.Default);
        return
        [
            new(new MemberEndpoints(gateway, system, settings).Map, new(Role.Read, Role.Operate)),
            new(new SnapshotEndpoints(gateway, settings).Map, new(Role.Operate, Role.Operate)),
            new(new EntryEndpoints(gateway, settings).Map, new(Role.Read, Role.Operate)),
            new(new StatusEndpoints(gateway, health, settings, names, cluster).Map, new(Role.Read, Role.Operate)),
            new(new DashboardEndpoints(group.History, health, settings, names).Map, new(Role.Read, Role.Operate)),
        ];
    }

    /// <summary>Makes what answers for the keys of a group.</summary>
    private static EndpointPart[] KeyEndpoints(
        ServedGroup group, ChangeFeed feed, RaftGateway gateway, HttpFrontSettings settings, WebApplication application)
    {
        var shares = new SessionShares(settings.Limits.MaxSessionsPerClient, group.SessionTimeout, TimeProvider.System);
        var (log, stopping) = (LogOf(application.Services), application.Lifetime.ApplicationStopping);
        return
        [
            new(new KeyValueEndpoints(gateway, settings, shares).Map, new(Role.Read, Role.Write)),
            new(new SessionEndpoints(gateway, settings, shares).Map, new(Role.Read, Role.Write)),
            new(new WatchEndpoint(feed, gateway, settings, log, stopping).Map, new(Role.Read, Role.Write)),
        ];
    }

    private static LimitedLog LogOf(IServiceProvider services) =>
        new(services.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(HttpFront)));

    private static void Configure(KestrelServerOptions kestrel, HttpFrontSettings settings, MemoryBudget budget)
    {
        var gate = new ConnectionGate(settings.Limits.MaxConnections, budget, LogOf(kestrel.ApplicationServices));
        kestrel.AddServerHeader = false;

        // The gate counts connections after their TLS handshake. This bounds those that never finish one.
        kestrel.Limits.MaxConcurrentConnections = settings.Endpoint.IsSecure ? 2 * settings.Limits.MaxConnections : null;
        kestrel.Limits.MaxRequestLineSize = MaxRequestLineBytes;
        kestrel.Limits.MaxRequestBufferSize = MaxRequestLineBytes;
        kestrel.Limits.MinResponseDataRate = SlowestReader;
        kestrel.Limits.MaxRequestBodySize = MaxRequestBodyBytes;
        kestrel.ConfigureEndpointDefaults(listen =>
        {
            listen.Protocols = HttpProtocols.Http1;
            kestrel.ApplicationServices.GetService<HttpsCertificates>()?.Use(listen);
            listen.Use(next => connection => gate.ServeAsync(connection, next));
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
    /// Sends requests with a key to one route. Routing never sees the key, because its bytes need not be text and may look
    /// like another path.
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

    /// <summary>Counts the memory that a request holds, and releases it at the request's end.</summary>
    private static async Task WithMemoryAsync(HttpContext context, RequestDelegate next, MemoryBudget budget)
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
            context.Features.GetRequired<HeadReader>().Release();
        }
    }

    private static Task RefuseForeign(HttpContext context, RequestDelegate next, OriginCheck origins)
    {
        var headers = context.Request.Headers;
        var source = new RequestSource(
            context.Request.Method,
            context.Features.GetRequired<RequestTargetFeature>().Target.Path,
            headers.Host.ToString(),
            headers.Origin.Count == 0 ? null : headers.Origin.ToString(),
            headers["Sec-Fetch-Site"] is { Count: > 0 } site ? site.ToString() : null);
        return origins.Refusal(source) is { } reason
            ? throw new RequestRefusedException(StatusCodes.Status403Forbidden, reason)
            : next(context);
    }

    private static Task RequireRole(HttpContext context, RequestDelegate next, AccessCheck access)
    {
        var needed = context.GetEndpoint()?.Metadata.GetMetadata<RoleNeeded>() ?? RoleNeeded.Otherwise;
        var reads = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
        if (access.Of(
            reads ? needed.Reading : needed.Changing,
            context.Request.Headers.Authorization.ToString(),
            context.Connection.ClientCertificate) is not { } refusal)
        {
            return next(context);
        }

        if (refusal.IsKnown)
        {
            throw new RequestRefusedException(StatusCodes.Status403Forbidden, refusal.Reason);
        }

        context.Response.Headers.WWWAuthenticate = "Bearer";
        throw new RequestRefusedException(StatusCodes.Status401Unauthorized, refusal.Reason);
    }

    private static async Task AnswerErrorsAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
            if (context.Response is { HasStarted: false, ContentType: null, StatusCode: >= StatusCodes.Status400BadRequest })
            {
                await NoRouteAsync(context);
            }
        }
        catch (RequestRefusedException refused) when (!context.Response.HasStarted)
        {
            if (refused.Status == StatusCodes.Status503ServiceUnavailable)
            {
                context.Response.Headers.RetryAfter = "1";
            }

            await JsonAnswer.ErrorAsync(context, refused.Status, refused.Message, Outcome.NotDone);
        }
        catch (BadHttpRequestException bad) when (!context.Response.HasStarted)
        {
            // Kestrel reports a body that is cut off or malformed. A body is read before anything is done.
            await JsonAnswer.ErrorAsync(context, bad.StatusCode, bad.Message, Outcome.NotDone);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has gone; there is nobody to answer.
        }
        catch (Exception unexpected) when (!context.Response.HasStarted)
        {
            var logger = context.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(HttpFront));
            logger.LogUnexpected(context.Request.Method, unexpected);
            var readsOnly = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
            await JsonAnswer.ErrorAsync(
                context,
                StatusCodes.Status500InternalServerError,
                $"the host failed: {unexpected.Message}",
                readsOnly ? Outcome.NotDone : Outcome.Unknown);
        }
    }

    private static Task NoRouteAsync(HttpContext context) => JsonAnswer.ErrorAsync(
        context,
        context.Response.StatusCode,
        context.Response.StatusCode == StatusCodes.Status405MethodNotAllowed
            ? $"{context.Request.Method} is not allowed here; allowed: {context.Response.Headers.Allow}"
            : "there is nothing here; open / in a browser, or try /metrics, /kv/{key}, /kv, /watch, /sessions, /locks/{name}, "
                + "/members, /snapshots/latest, /status, /health/live or /health/ready, or these below /groups/{group}",
        Outcome.NotDone);

    /// <summary>Endpoints of one kind.</summary>
    /// <param name="Map">Maps them; it can be called several times.</param>
    /// <param name="Needs">The roles that may use them, where they do not say otherwise themselves.</param>
    private sealed record EndpointPart(Action<IEndpointRouteBuilder> Map, RoleNeeded Needs);

    private sealed class NoLifetime : IHostLifetime
    {
        public Task WaitForStartAsync(CancellationToken cancellationToken) => Task.CompletedTask;

        public Task StopAsync(CancellationToken cancellationToken) => Task.CompletedTask;
    }
}

/// <summary>The HTTP front's log messages.</summary>
internal static partial class HttpFrontLog
{
    [LoggerMessage(Level = Microsoft.Extensions.Logging.LogLevel.Error, Message = "{Method} request failed unexpectedly")]
    public static partial void LogUnexpected(this ILogger logger, string method, Exception exception);
}
