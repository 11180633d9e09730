using System.Globalization;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Gateway;

/// <summary>
/// Converts a Raft failure to an HTTP response. After 503 the client can safely retry. After 500 or 504 the request may have
/// been applied, so it must not retry blindly.
/// </summary>
internal static class FailureResponse
{
    private static readonly TimeSpan DefaultRetryAfter = TimeSpan.FromSeconds(1);

    /// <summary>Returns the HTTP status code for a failure.</summary>
    public static int Status(RaftFailure failure) => failure switch
    {
        TooLarge { IsResult: true } => StatusCodes.Status500InternalServerError,
        TooLarge => StatusCodes.Status413PayloadTooLarge,
        QuotaExceeded or DiskFull or OutboxFull => StatusCodes.Status507InsufficientStorage,
        InvalidRequest => StatusCodes.Status400BadRequest,
        IdempotencyConflict { Outcome: RaftOutcome.NotDone } => StatusCodes.Status422UnprocessableEntity,
        IdempotencyConflict => StatusCodes.Status500InternalServerError,
        // The requested data no longer exists. A retry cannot succeed, regardless of the command's outcome.
        ChangesCompacted or SessionExpired or ResultNotRetained => StatusCodes.Status410Gone,
        SnapshotNotFound => StatusCodes.Status404NotFound,
        ConfigurationRefused or SnapshotNotTaken or SkipRefused or CommandSkipped or CommandNotSupported { IsPermanent: true }
            or RestoreRefused { Outcome: RaftOutcome.NotDone }
            or LeadershipTransferFailed { Outcome: RaftOutcome.NotDone } => StatusCodes.Status409Conflict,
        StateMachineFailed or CommandFailed or WrongResultType => StatusCodes.Status500InternalServerError,
        StorageFailed { Outcome: RaftOutcome.Unknown } => StatusCodes.Status500InternalServerError,
        { Outcome: RaftOutcome.Unknown } => StatusCodes.Status504GatewayTimeout,
        { Outcome: RaftOutcome.NotDone } => StatusCodes.Status503ServiceUnavailable,
        _ => StatusCodes.Status500InternalServerError,
    };

    /// <summary>Returns how long the client should wait before retrying, or null if it should not retry.</summary>
    public static TimeSpan? RetryAfter(RaftFailure failure) => failure switch
    {
        Overloaded overloaded => overloaded.RetryAfter,
        _ when Status(failure) == StatusCodes.Status503ServiceUnavailable => DefaultRetryAfter,
        _ => null,
    };

    /// <summary>Sets the header Retry-After, in whole seconds, if the client should retry.</summary>
    public static void SetRetryAfter(HttpResponse response, RaftFailure failure)
    {
        if (RetryAfter(failure) is { } wait)
        {
            var seconds = Math.Max(1, (long)Math.Ceiling(wait.TotalSeconds));
            response.Headers.RetryAfter = seconds.ToString(CultureInfo.InvariantCulture);
        }
    }

    /// <summary>Writes the error for a gateway response that the endpoint does not handle itself.</summary>
    /// <exception cref="NotSupportedException">
    /// The response is not a failure, and therefore does not match the request.
    /// </exception>
    public static Task WriteAsync(HttpContext context, GatewayResponse response, EndpointSettings settings) => response switch
    {
        GatewayResponse.Failed failed => WriteAsync(context, failed.Failure, settings),
        GatewayResponse.NoResponse noResponse => WriteAsync(context, noResponse),
        _ => throw new NotSupportedException(response.GetType().Name),
    };

    /// <summary>
    /// Writes the error for a request that Raft rejected or failed to complete. In redirect mode, a follower redirects to the
    /// leader's URL.
    /// </summary>
    public static Task WriteAsync(HttpContext context, RaftFailure failure, EndpointSettings settings)
    {
        var leader = failure is NotLeader { LeaderId.IsNone: false } notLeader ? notLeader.LeaderId.Value : null;
        if (leader is not null && settings.WritesOnFollower == WritesOnFollower.Redirect)
        {
            return RedirectAsync(context, leader, failure, settings);
        }

        return ErrorAsync(context, failure, failure.Message, leader);
    }

    /// <summary>Writes the error for a request without a usable response: 504 for a timeout, otherwise 500.</summary>
    private static Task WriteAsync(HttpContext context, GatewayResponse.NoResponse noResponse) => JsonResponse.ErrorAsync(
        context,
        noResponse.TimedOut ? StatusCodes.Status504GatewayTimeout : StatusCodes.Status500InternalServerError,
        noResponse.Error,
        noResponse.Outcome);

    private static Task RedirectAsync(HttpContext context, string leader, RaftFailure failure, EndpointSettings settings)
    {
        if (!settings.HttpAddresses.TryGetValue(leader, out var address))
        {
            var reason = $"the leader is {leader}, but this node does not know its HTTP address; "
                + $"set host.http-addresses.{leader}";
            return ErrorAsync(context, failure, reason, leader);
        }

        // The raw target is already percent-encoded, so it is appended unchanged.
        var target = context.Features.GetRequired<RequestTargetFeature>().Raw;
        context.Response.Headers.Location = address.GetLeftPart(UriPartial.Authority) + target;
        return JsonResponse.WriteAsync(
            context,
            StatusCodes.Status307TemporaryRedirect,
            new ErrorBody($"this node is not the leader; send to {leader} at {address}", JsonResponse.Text(failure.Outcome))
            {
                Leader = leader,
            });
    }

    private static Task ErrorAsync(HttpContext context, RaftFailure failure, string message, string? leader)
    {
        SetRetryAfter(context.Response, failure);
        var body = new ErrorBody(message, JsonResponse.Text(failure.Outcome))
        {
            Leader = leader,
            Permanent = failure.IsPermanent,
            Redundant = failure.IsRedundant ? true : null,
        };
        return JsonResponse.WriteAsync(context, Status(failure), body);
    }
}
