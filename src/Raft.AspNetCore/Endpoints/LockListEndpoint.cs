using System.Text;
using System.Text.Json;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Lists the held locks, semaphores and elections at <c>/locks</c>, with their holders and waiters.</summary>
internal sealed class LockListEndpoint(RaftGateway gateway, EndpointSettings settings)
{
    // The names may contain the application's data, so only operators may list them.
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, LockListEndpoint> resolve) =>
        routes.WithRequiredRole(Role.Operate, Role.Operate).MapGet("/locks", context => resolve(context).ListAsync(context));

    private static object Show(ListedResource resource)
    {
        return new
        {
            resource.Name,
            resource.Permits,
            resource.HolderCount,
            resource.WaiterCount,
            Holders = resource.First.Holders.Select(holder => new { Owner = OwnerOf(holder.Claim), holder.Token, holder.Value }),
            Waiting = resource.First.Waiting.Select(OwnerOf),
        };

        string OwnerOf(LockClaim claim) => LockRequest.OwnerNameOf(claim, resource.Name);
    }

    private async Task ListAsync(HttpContext context)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly("prefix", "limit", "cursor");
        var request = new DataRequest(context, []);
        var after = request.After is { } cursor ? Encoding.UTF8.GetString(cursor) : null;
        var list = new ListResources(request.GetText("prefix") ?? string.Empty, request.Limit, after);
        ReadOnlyMemory<byte> query = CoordinationJson.Write(list);
        var response = await gateway.ReadAsync(
            new Read(query), context.Connection.RemoteIpAddress, Deadline.After(settings.RequestTimeout), request.Aborted);
        if (response is not GatewayResponse.Completed completed)
        {
            await FailureResponse.WriteAsync(context, response, settings);
            return;
        }

        var page = JsonSerializer.Deserialize(completed.Result.Span, CoordinationJson.Default.ResourcePage)!;
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new
        {
            Locks = page.Resources.Select(Show),
            Cursor = page.HasMore ? DataRequest.Format(Encoding.UTF8.GetBytes(page.Resources[^1].Name)) : null,
        });
    }
}
