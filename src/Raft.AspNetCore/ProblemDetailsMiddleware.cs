using System.Collections.Frozen;
using System.Data;
using Microsoft.AspNetCore.Mvc;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore;

/// <summary>Converts a <see cref="RaftRequestException"/> of an application's endpoint to problem details (RFC 9457).</summary>
/// <param name="rejections">The exception types with which handlers reject a request on purpose.</param>
/// <param name="isDevelopment">Whether the caller may see every failure's message.</param>
/// <param name="logger">Receives the messages of all failures but rejections.</param>
internal sealed partial class ProblemDetailsMiddleware(Type[] rejections, bool isDevelopment, ILogger logger)
{
    // A failure has only the name of its exception's type. It comes from another process, so it is never used to load a type.
    private readonly FrozenSet<string> _rejections = rejections
        .SelectMany(static rejection => rejection.Assembly.GetTypes().Where(rejection.IsAssignableFrom).Append(rejection))
        .Select(static type => WithoutTypeArguments(type.ToString()))
        .ToFrozenSet(StringComparer.Ordinal);

    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        try
        {
            await next(context);
        }
        catch (RaftRequestException failed) when (!context.Response.HasStarted)
        {
            await RespondAsync(context, failed.Failure);
        }
    }

    private static int StatusOf(RaftFailure failure) => (failure, FailureResponse.Status(failure)) switch
    {
        (CommandFailed failed, _) when failed.ExceptionType == typeof(ConstraintException).FullName =>
            StatusCodes.Status409Conflict,

        // The application's caller knows nothing of sessions, and would take a client error for "not applied".
        ({ Outcome: RaftOutcome.Unknown }, < StatusCodes.Status500InternalServerError) => StatusCodes.Status504GatewayTimeout,
        ({ Outcome: RaftOutcome.Done }, _) => StatusCodes.Status500InternalServerError,
        (SessionExpired, _) => StatusCodes.Status503ServiceUnavailable,
        (_, var status) => status,
    };

    private static string Describe(RaftOutcome outcome) => outcome switch
    {
        RaftOutcome.NotDone => "The failed operation changed nothing. Earlier ones of this request are not undone.",
        RaftOutcome.Done => "The operation was applied, but its result is unavailable.",
        _ => "The operation may have been applied.",
    };

    [LoggerMessage("A request to {Endpoint} failed with status {Status}: {Reason}")]
    private static partial void LogFailure(ILogger logger, LogLevel level, string? endpoint, int status, string reason);

    private static string WithoutTypeArguments(string typeName) => typeName.Split('[')[0];

    private bool IsRejection(string typeName) => _rejections.Contains(WithoutTypeArguments(typeName));

    private string? FindRejection(RaftFailure failure) => failure switch
    {
        CommandFailed command when IsRejection(command.ExceptionType) => command.Reason,
        StateMachineFailed { ExceptionType: { } type } query when IsRejection(type) => query.Reason,
        _ => null,
    };

    private Task RespondAsync(HttpContext context, RaftFailure failure)
    {
        var rejection = FindRejection(failure);
        var status = rejection is null ? StatusOf(failure) : StatusCodes.Status422UnprocessableEntity;
        if (rejection is null)
        {
            var level = status switch
            {
                < StatusCodes.Status500InternalServerError => LogLevel.Information,
                StatusCodes.Status500InternalServerError => LogLevel.Error,
                _ => LogLevel.Warning,
            };
            var endpoint = context.GetEndpoint()?.DisplayName;
            LogFailure(logger, level, endpoint, status, failure.Message);
        }

        // Any failure's message may quote an exception, a row or a server's address.
        var problem = new ProblemDetails
        {
            Status = status,
            Detail = rejection ?? (isDevelopment ? failure.Message : Describe(failure.Outcome)),
            Extensions = { ["failure"] = failure.GetType().Name, ["outcome"] = JsonResponse.Text(failure.Outcome) },
        };
        context.Response.Clear();
        context.Response.Headers.CacheControl = "no-store";
        FailureResponse.SetRetryAfter(context.Response, failure);
        return Results.Problem(problem).ExecuteAsync(context);
    }
}
