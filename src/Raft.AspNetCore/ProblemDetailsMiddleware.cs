using System.Data;
using Microsoft.AspNetCore.Mvc;
using Raft.Actors.Client;
using Raft.Actors.Protocol.Payloads;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.AspNetCore;

/// <summary>Converts a <see cref="RaftRequestException"/> of an application's endpoint to problem details (RFC 9457).</summary>
/// <param name="errors">The exception types with which handlers reject a request on purpose.</param>
/// <param name="isDevelopment">Whether the caller may see every failure's message.</param>
/// <param name="logger">Receives the messages of all failures but rejections.</param>
internal sealed partial class ProblemDetailsMiddleware(RaftErrorMap errors, bool isDevelopment, ILogger logger)
{
    public async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        var commands = CommandScope.Enter();
        try
        {
            await next(context);
        }
        catch (Exception thrown) when (FailureOf(thrown) is { } failed && !context.Response.HasStarted)
        {
            // A caller would repeat a request that is not done, and with it the commands that have succeeded.
            var isPartial = failed.Outcome == RaftOutcome.NotDone && commands.MayHaveChangedData;
            await RespondAsync(context, ToProblem(context, failed, isPartial), isPartial ? null : failed.Failure);
        }
        catch (Exception thrown)
            when (errors.CoversEndpoints && errors.IsMapped(thrown.GetType()) && !context.Response.HasStarted)
        {
            var error = new HandlerError(thrown.GetType().ToString(), thrown.Message, ExceptionDetails.Serialize(thrown));
            var problem = new ProblemDetails();
            if (!errors.TryDescribe(error, problem))
            {
                throw;
            }

            await RespondAsync(context, problem, failure: null);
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

    // The lock client reports the host's stop as a cancellation.
    private static RaftRequestException? FailureOf(Exception thrown) =>
        (thrown is OperationCanceledException ? thrown.InnerException : thrown) as RaftRequestException;

    private static string Describe(RaftFailure failure) => failure switch
    {
        IdempotencyConflict { Outcome: RaftOutcome.NotDone } => "The idempotency key was used for another request.",
        { Outcome: RaftOutcome.NotDone } => "The operation changed nothing.",
        { Outcome: RaftOutcome.Done } => "The operation was applied, but its result is unavailable.",
        _ => "The operation may have been applied.",
    };

    [LoggerMessage("A request to {Endpoint} failed with status {Status}: {Reason}")]
    private static partial void LogFailure(ILogger logger, LogLevel level, string? endpoint, int status, string reason);

    private static Task RespondAsync(HttpContext context, ProblemDetails problem, RaftFailure? failure)
    {
        context.Response.Clear();
        context.Response.Headers.CacheControl = "no-store";
        if (failure is not null)
        {
            FailureResponse.SetRetryAfter(context.Response, failure);
        }

        return Results.Problem(problem).ExecuteAsync(context);
    }

    private ProblemDetails ToProblem(HttpContext context, RaftRequestException failed, bool isPartial)
    {
        var failure = failed.Failure;
        var outcome = JsonResponse.Text(isPartial ? RaftOutcome.Unknown : failure.Outcome);
        var problem = new ProblemDetails { Extensions = { ["failure"] = failure.GetType().Name, ["outcome"] = outcome } };

        // The application has chosen the status of a domain error, which means that its own command was not applied.
        if (failed is { Outcome: RaftOutcome.NotDone, HandlerError: { } error } && errors.TryDescribe(error, problem))
        {
            return problem;
        }

        if (!isPartial && failed is { Outcome: RaftOutcome.NotDone, HandlerError: { } thrown }
            && thrown.Is<InvalidCursorException>())
        {
            problem.Status = StatusCodes.Status400BadRequest;
            problem.Detail = thrown.Message;
            return problem;
        }

        var status = StatusOf(failure);
        if (isPartial && status != StatusCodes.Status500InternalServerError)
        {
            status = StatusCodes.Status504GatewayTimeout;
        }

        var level = status switch
        {
            < StatusCodes.Status500InternalServerError => LogLevel.Information,
            StatusCodes.Status500InternalServerError => LogLevel.Error,
            _ => LogLevel.Warning,
        };
        var endpoint = context.GetEndpoint()?.DisplayName;
        LogFailure(logger, level, endpoint, status, failure.Message);

        // Any failure's message may quote an exception, a row or a server's address.
        problem.Status = status;
        problem.Detail = (isDevelopment, isPartial) switch
        {
            (true, _) => failure.Message,
            (_, true) => "A part of the request may have been applied.",
            _ => Describe(failure),
        };
        return problem;
    }
}
