using System.Text;
using System.Text.Json;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Locks.Messages;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Lists the held locks, semaphores and elections at <c>/locks</c>, with their holders and waiters.</summary>
internal sealed class LockListEndpoint(RaftGateway gateway, EndpointSettings settings)
{
    // The names may contain the application's data, so only operators may list them.
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, LockListEndpoint> resolve) =>
        routes.WithRequiredRole(Role.Operate, Role.Operate).MapGet("/locks", context => resolve(context).ListAsync(context));

    private static ListedLock Show(ListedResource resource)
    {
        var (holders, waiting) = LockEndpoints.Show(resource.First, resource.Name);
        return new(resource.Name, resource.Permits, resource.HolderCount, resource.WaiterCount, holders, waiting);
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
        var next = page.HasMore ? DataRequest.Format(Encoding.UTF8.GetBytes(page.Resources[^1].Name)) : null;
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new LockList(page.Resources.Select(Show), next));
    }
}
