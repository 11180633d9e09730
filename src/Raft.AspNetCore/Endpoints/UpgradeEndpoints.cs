using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary><c>POST /upgrade/finish</c> raises the group to the newest level that its servers support.</summary>
internal sealed class UpgradeEndpoints(RaftGateway gateway, EndpointSettings settings)
{
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, UpgradeEndpoints> resolve) =>
        routes.MapPost("/upgrade/finish", context => resolve(context).FinishAsync(context));

    private async Task FinishAsync(HttpContext context)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly();
        var deadline = Deadline.After(settings.RequestTimeout);
        await (await gateway.AdministerAsync(new FinishUpgrade(), deadline, context.RequestAborted) switch
        {
            GatewayResponse.Completed => JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new DoneResult()),
            var other => FailureResponse.WriteAsync(context, other, settings),
        });
    }
}
