using System.Globalization;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.Host.Http;

/// <summary>
/// The endpoints for client sessions: <c>POST /sessions</c> registers a session, <c>PUT /sessions/{id}</c> keeps it alive,
/// and <c>DELETE /sessions/{id}</c> closes it. A write with a session id and sequence number is applied only once, even if it
/// is retried on another server.
/// </summary>
internal sealed class SessionEndpoints(RaftGateway gateway, HttpApiSettings settings, SessionQuota quota)
{
    /// <summary>The request header with a write's session id.</summary>
    public const string SessionHeader = "X-Raft-Session";

    /// <summary>The request header with a write's sequence number within its session, starting at 1.</summary>
    public const string SequenceHeader = "X-Raft-Sequence";

    /// <summary>
    /// The request header with the lowest sequence number for which the client still awaits a result. It defaults to the
    /// write's own number, which suits a client that sends one write at a time.
    /// </summary>
    public const string LowestPendingHeader = "X-Raft-Lowest-Pending";

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapPost("/sessions", (RequestDelegate)RegisterAsync);
        routes.MapPut("/sessions/{id}", (RequestDelegate)(context =>
            SendAsync(context, new KeepSessionAlive(Id(context), Number(context.Request.Headers, LowestPendingHeader) ?? 1))));
        routes.MapDelete("/sessions/{id}", (RequestDelegate)(context => SendAsync(context, new CloseSession(Id(context)))));
    }

    /// <summary>Parses a write's session headers, or returns null if it has none.</summary>
    /// <exception cref="RequestRefusedException">A header is missing or is not a number.</exception>
    public static CommandSession? Read(IHeaderDictionary headers)
    {
        var session = Number(headers, SessionHeader);
        var sequence = Number(headers, SequenceHeader);
        var lowest = Number(headers, LowestPendingHeader);
        return (session, sequence) switch
        {
            ({ } id, { } number) => new CommandSession(id, number, lowest ?? number),
            (null, null) when lowest is null => null,
            _ => throw Refused($"a write in a session must have both {SessionHeader} and {SequenceHeader}"),
        };
    }

    private static long? Number(IHeaderDictionary headers, string name) => headers[name] switch
    {
        [] => null,
        [{ } text] when Number(text) is { } number => number,
        var other => throw Refused($"{name}: {RequestTarget.Truncate(other.ToString())} is not a positive integer"),
    };

    private static long? Number(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0 ? number : null;

    private static long Id(HttpContext context) =>
        (string?)context.Request.RouteValues["id"] is { } text && Number(text) is { } id
            ? id
            : throw Refused("the session id must be a positive integer");

    private static RequestRefusedException Refused(string reason) => new(StatusCodes.Status400BadRequest, reason);

    /// <summary>
    /// Registers a session if the client's quota allows it, so that one client cannot use up all of the group's sessions.
    /// </summary>
    private async Task RegisterAsync(HttpContext context)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly();
        var reservation = quota.TryReserve(context.Connection.RemoteIpAddress) ?? throw new RequestRefusedException(
            StatusCodes.Status429TooManyRequests,
            $"your address already has {settings.Limits.MaxSessionsPerClient} sessions on this server "
            + "(host.http.max-sessions-per-client): close some, or let them expire");
        var deadline = Deadline.After(settings.RequestTimeout);
        var response = await gateway.AdministerAsync(new RegisterSession(), deadline, context.RequestAborted);
        switch (response)
        {
            case GatewayResponse.Replied { Reply: SessionRegistered registered }:
                quota.OnRegistered(reservation, registered.SessionId);
                break;
            case GatewayResponse.Failed { Failure.Outcome: RaftOutcome.NotDone }:
                quota.Cancel(reservation);
                break;
        }

        await RespondAsync(context, response);
    }

    private async Task SendAsync(HttpContext context, IRaftRequest request)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly();
        var response = await gateway.AdministerAsync(request, Deadline.After(settings.RequestTimeout), context.RequestAborted);
        switch (response)
        {
            case GatewayResponse.Replied { Reply: SessionKeptAlive kept }:
                quota.OnUsed(kept.SessionId);
                break;
            case GatewayResponse.Replied { Reply: SessionClosed closed }:
                quota.OnClosed(closed.SessionId);
                break;
        }

        await RespondAsync(context, response);
    }

    private Task RespondAsync(HttpContext context, GatewayResponse response) => response switch
    {
        GatewayResponse.Replied { Reply: SessionRegistered registered } => JsonResponse.WriteAsync(
            context,
            StatusCodes.Status201Created,
            new SessionResult(registered.SessionId, (long)registered.Timeout.TotalMilliseconds, registered.MaxResults)),
        GatewayResponse.Replied { Reply: SessionKeptAlive or SessionClosed } =>
            JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new DoneResult()),
        _ => FailureResponse.WriteAsync(context, response, settings),
    };
}

/// <summary>The response of <c>POST /sessions</c>.</summary>
internal sealed record SessionResult(long Session, long TimeoutMs, int MaxResults) : DoneResult;
