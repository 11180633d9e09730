using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The operator endpoint <c>POST /snapshots</c>, which takes a snapshot on this server.</summary>
internal sealed class SnapshotEndpoints(RaftGateway gateway, EndpointSettings settings)
{
    /// <summary>The timeout for taking a snapshot. It is long, because the state may be large.</summary>
    public static readonly TimeSpan SnapshotTimeout = TimeSpan.FromMinutes(10);

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, SnapshotEndpoints> resolve) =>
        routes.MapPost("/snapshots", context => resolve(context).TakeAsync(context));

    private async Task TakeAsync(HttpContext context)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly();
        var response = await gateway.AskLocalAsync(new TakeSnapshot(), Deadline.After(SnapshotTimeout), context.RequestAborted);
        await (response is GatewayResponse.Replied { Reply: SnapshotTaken taken }
            ? JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new SnapshotStatus(taken.Index, taken.Term, taken.Size))
            : FailureResponse.WriteAsync(context, response, settings));
    }
}
