using System.Globalization;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The operator endpoint <c>POST /entries/{index}/skip?term=TERM</c>, which makes all replicas skip a log entry.
/// </summary>
internal sealed class EntryEndpoints(RaftGateway gateway, EndpointSettings settings)
{
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, EntryEndpoints> resolve) =>
        routes.MapPost("/entries/{index}/skip", context => resolve(context).SkipAsync(context));

    private static long ParsePositiveNumber(string? text, string description) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number > 0
            ? number
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"{description} must be a positive integer; see /status for its value");

    private async Task SkipAsync(HttpContext context)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.AllowOnly("term");
        var skip = new SkipEntry(
            ParsePositiveNumber((string?)context.Request.RouteValues["index"], "the entry index"),
            ParsePositiveNumber(target.Parameter("term"), "the parameter 'term'"));
        await (await gateway.AdministerAsync(skip, Deadline.After(settings.RequestTimeout), context.RequestAborted) switch
        {
            GatewayResponse.Replied { Reply: EntrySkipped skipped } =>
                JsonResponse.WriteAsync(
                    context, StatusCodes.Status200OK, new SkipResult(skipped.Index, skipped.Term, skipped.At)),
            var other => FailureResponse.WriteAsync(context, other, settings),
        });
    }
}
