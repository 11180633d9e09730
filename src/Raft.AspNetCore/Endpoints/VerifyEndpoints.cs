using System.Text.Json;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary><c>POST /verify?source=SERVER</c> compares the group's replicas, and responds with the result.</summary>
internal sealed class VerifyEndpoints(RaftGateway gateway)
{
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, VerifyEndpoints> resolve) =>
        routes.MapPost("/verify", context => resolve(context).VerifyAsync(context));

    public static IntegrityView Show(IntegrityStatus status) => new(
        status.Problem, status.IsIsolated, status.Repairs, status.NotChecked, status.LastCheck is { } check ? Show(check) : null);

    private static CheckView Show(ConsistencyCheck check) => new(
        check.Index,
        JsonNamingPolicy.CamelCase.ConvertName(check.Outcome.ToString()),
        check.Summary,
        check.Source.IsNone ? null : check.Source.Value,
        [
            .. check.Replicas.Select(static replica => new ReplicaView(
                replica.ServerId.Value,
                JsonNamingPolicy.CamelCase.ConvertName(replica.Outcome.ToString()),
                replica.Hash?.ToString(),
                replica.LastAgreedIndex,
                replica.IsCopy)),
        ]);

    /// <summary>
    /// Parses <c>source</c>, the only allowed query parameter. Returns the empty server id if the parameter is missing.
    /// </summary>
    private static ServerId SourceOf(HttpContext context)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.AllowOnly("source");
        try
        {
            return target.Parameter("source") is { } source ? new ServerId(source) : default;
        }
        catch (ArgumentException invalid)
        {
            throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"the parameter 'source': {invalid.Message}");
        }
    }

    private async Task VerifyAsync(HttpContext context)
    {
        var check = await gateway.VerifyAsync(SourceOf(context), context.RequestAborted);
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, Show(check));
    }
}
