using System.Globalization;
using Raft.Actors.Client;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Partitions;
using Raft.Partitions.Model;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The endpoints under <c>/partitions</c>: the status of a partitioned group, and operator commands such as split and merge
/// (docs/partitions.md).
/// </summary>
internal sealed class PartitionEndpoints(PartitionClient client, EndpointSettings settings)
{
    /// <summary>The values of the <c>use</c> parameter, in the order of <see cref="ServerUse"/>.</summary>
    public static readonly string[] Uses = ["full", "no-leaders", "none"];

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, PartitionEndpoints> of)
    {
        routes.MapGet("/partitions", context => of(context).ShowAsync(context));
        routes.MapPost("/partitions/{id}/split", context => of(context).SplitAsync(context));
        routes.MapPost("/partitions/{id}/merge", context => of(context).MergeAsync(context));
        routes.MapPost("/partitions/{id}/verify", context => of(context).VerifyAsync(context));
        routes.MapPost("/partitions/cancel", context => of(context).CancelAsync(context));
        routes.MapPut("/partitions/servers/{id}", context => of(context).SetUseAsync(context));
    }

    private static string IdOf(HttpContext context) => (string)context.Request.RouteValues["id"]!;

    private static RequestTarget Allow(HttpContext context, params ReadOnlySpan<string> parameters)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.Allow(parameters);
        return target;
    }

    private static int Number(string? text, string what) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new RequestRefusedException(StatusCodes.Status400BadRequest, $"{what} must name a partition, such as 7");

    private static object ShowOrder(PartitionMap map) => new
    {
        map.Generation,
        Reshaping = map.Reshaping is { } rest ? new { rest.From, rest.To, Slots = rest.Slots.Length } : null,
    };

    private static object Show(PartitionReport report) => new
    {
        report.Map.Generation,
        IsReshaping = report.Map is not { Reshaping: null, Move: null },
        Partitions = report.Partitions.Select(partition => new
        {
            partition.Id,
            Slots = report.Map.SlotsOf(partition.Id).Length,
            partition.Leader,
            EntriesPerSecond = partition.EntriesPerSecond is { } load ? (long?)Math.Round(load) : null,
            report.Map.Find(partition.Id)!.Replicas,
            partition.Behind,
            partition.Plans,
        }),
        Servers = report.Map.Servers.Select(server => new
        {
            server.Id,
            State = !server.IsMember ? "removed" : report.SilentServers.Contains(server.Id) ? "silent" : "up",
            server.Zone,
            Use = Uses[(int)server.Use],
            Replicas = report.Map.Partitions.Count(partition => partition.Replicas.Contains(server.Id)),
            Leaders = report.Partitions.Count(partition => partition.Leader == server.Id),
        }),
    };

    private Task ShowAsync(HttpContext context) => AnswerAsync(context, client.GetStatusAsync(context.RequestAborted), Show);

    private Task SplitAsync(HttpContext context)
    {
        _ = Allow(context);
        return AnswerAsync(context, client.SplitAsync(Number(IdOf(context), "the path"), context.RequestAborted), ShowOrder);
    }

    private Task MergeAsync(HttpContext context)
    {
        var source = Number(IdOf(context), "the path");
        var target = Number(Allow(context, "into").Parameter("into"), "the parameter 'into'");
        return AnswerAsync(context, client.MergeAsync(source, target, context.RequestAborted), ShowOrder);
    }

    private Task VerifyAsync(HttpContext context) => AnswerAsync(
        context,
        client.VerifyReplicasAsync(Number(IdOf(context), "the path"), VerifyEndpoints.SourceOf(context), context.RequestAborted),
        VerifyEndpoints.Show);

    private Task CancelAsync(HttpContext context)
    {
        _ = Allow(context);
        return AnswerAsync(context, client.CancelReshapingAsync(context.RequestAborted), ShowOrder);
    }

    private Task SetUseAsync(HttpContext context) =>
        Array.IndexOf(Uses, Allow(context, "use").Parameter("use")) is >= 0 and var use
            ? AnswerAsync(context, client.SetUseAsync(IdOf(context), (ServerUse)use, context.RequestAborted), ShowOrder)
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"the parameter 'use' must be one of {string.Join(", ", Uses)}");

    private async Task AnswerAsync<T>(HttpContext context, Task<T> request, Func<T, object> show)
    {
        try
        {
            await JsonAnswer.WriteAsync(context, StatusCodes.Status200OK, show(await request));
        }
        catch (RaftRequestException failed)
        {
            await FailureAnswer.WriteAsync(context, failed.Failure, settings);
        }
    }
}
