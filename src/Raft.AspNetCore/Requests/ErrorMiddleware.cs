namespace Raft.AspNetCore.Requests;

/// <summary>
/// Middleware that marks each response as Raft's, and converts exceptions to error responses, which state whether the request was
/// applied.
/// </summary>
internal static partial class ErrorMiddleware
{
    /// <summary>The header that distinguishes the Raft endpoints from an application's fallback route.</summary>
    public const string EndpointHeader = "X-Raft-Endpoint";

    public static async Task InvokeAsync(HttpContext context, RequestDelegate next)
    {
        context.Response.Headers[EndpointHeader] = "true";
        try
        {
            await next(context);
        }
        catch (RequestRefusedException refused) when (!context.Response.HasStarted)
        {
            if (refused.Status == StatusCodes.Status503ServiceUnavailable)
            {
                context.Response.Headers.RetryAfter = "1";
            }

            await JsonResponse.ErrorAsync(context, refused.Status, refused.Message, RaftOutcome.NotDone);
        }
        catch (BadHttpRequestException bad) when (!context.Response.HasStarted)
        {
            // Kestrel throws this for a truncated or malformed body. The body is read before anything is applied.
            await JsonResponse.ErrorAsync(context, bad.StatusCode, bad.Message, RaftOutcome.NotDone);
        }
        catch (OperationCanceledException) when (context.RequestAborted.IsCancellationRequested)
        {
            // The client has disconnected, so no response is needed.
        }
        catch (Exception unexpected) when (!context.Response.HasStarted)
        {
            var logger = context.RequestServices.GetRequiredService<ILoggerFactory>().CreateLogger(typeof(ErrorMiddleware));
            LogUnexpected(logger, context.Request.Method, unexpected);
            var isReadOnly = HttpMethods.IsGet(context.Request.Method) || HttpMethods.IsHead(context.Request.Method);
            await JsonResponse.ErrorAsync(
                context,
                StatusCodes.Status500InternalServerError,
                $"the host failed: {unexpected.Message}",
                isReadOnly ? RaftOutcome.NotDone : RaftOutcome.Unknown);
        }
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "{Method} request failed unexpectedly")]
    private static partial void LogUnexpected(ILogger logger, string method, Exception exception);
}
