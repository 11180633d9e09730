using System.Globalization;
using Raft.AspNetCore.Requests;
using Raft.Partitions;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The endpoints under <c>/partitions</c>: the status of a partitioned group, and operator commands such as split and merge
/// (docs/guide/partitions.md).
/// </summary>
internal sealed class PartitionEndpoints(PartitionClient client)
{
    /// <summary>The values of the <c>use</c> parameter, in the order of <see cref="ServerUse"/>.</summary>
    public static readonly string[] Uses = ["full", "no-leaders", "none"];

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, PartitionEndpoints> resolve)
    {
        routes.MapGet("/partitions", context => resolve(context).ShowAsync(context));
        routes.MapPost("/partitions/{id}/split", context => resolve(context).SplitAsync(context));
        routes.MapPost("/partitions/{id}/merge", context => resolve(context).MergeAsync(context));
        routes.MapPost("/partitions/{id}/verify", context => resolve(context).VerifyAsync(context));
        routes.MapGet("/partitions/{id}/survivors", context => resolve(context).ShowSurvivorsAsync(context));
        routes.MapPost("/partitions/{id}/recover", context => resolve(context).RecoverAsync(context));
        routes.MapPost("/partitions/{id}/reset", context => resolve(context).ResetAsync(context));
        routes.MapPost("/partitions/recover-all", context => resolve(context).RecoverAllAsync(context));
        routes.MapPost("/partitions/rebuild", context => resolve(context).RebuildAsync(context));
        routes.MapPost("/partitions/cancel", context => resolve(context).CancelAsync(context));
        routes.MapPut("/partitions/servers/{id}", context => resolve(context).SetUseAsync(context));
    }

    private static string IdOf(HttpContext context) => (string)context.Request.RouteValues["id"]!;

    private static RequestTarget Allow(HttpContext context, params ReadOnlySpan<string> parameters)
    {
        var target = context.Features.GetRequired<RequestTargetFeature>().Target;
        target.AllowOnly(parameters);
        return target;
    }

    private static int ParsePartitionId(string? text, string description) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            ? number
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"{description} must name a partition, such as 7");

    private static object ShowReshaping(PartitionMap map) => new
    {
        map.Generation,
        Reshaping = map.Reshaping is { } reshaping ? new { reshaping.From, reshaping.To, Slots = reshaping.Slots.Length } : null,
    };

    private static object Show(PartitionReport report) => new
    {
        report.Map.Generation,
        IsReshaping = report.Map is not { Reshaping: null, Move: null },
        HasUnfinishedMove = report.Map.Partitions.Any(static partition => partition.UnfinishedMove is not null),
        report.Map.ReshapingError,
        Partitions = report.Partitions.Select(partition => new
        {
            partition.Id,
            Slots = report.Map.SlotsOf(partition.Id).Length,
            partition.Leader,
            EntriesPerSecond = partition.EntriesPerSecond is { } load ? (long?)Math.Round(load) : null,
            report.Map.Find(partition.Id)!.Replicas,
            partition.Behind,
            partition.Plans,
            partition.Problem,
        }),
        Servers = report.Map.Servers.Select(server => new
        {
            server.Id,
            State = !server.IsMember ? "removed" : report.SilentServers.Contains(server.Id) ? "unreachable" : "up",
            server.Zone,
            Use = Uses[(int)server.Use],
            Replicas = report.Map.Partitions.Count(partition => partition.Replicas.Contains(server.Id)),
            Leaders = report.Partitions.Count(partition => partition.Leader == server.Id),
        }),
    };

    private Task ShowAsync(HttpContext context) => RespondAsync(context, client.GetStatusAsync(context.RequestAborted), Show);

    private Task SplitAsync(HttpContext context)
    {
        _ = Allow(context);
        return RespondAsync(
            context, client.SplitAsync(ParsePartitionId(IdOf(context), "the path"), context.RequestAborted), ShowReshaping);
    }

    private Task MergeAsync(HttpContext context)
    {
        var source = ParsePartitionId(IdOf(context), "the path");
        var target = ParsePartitionId(Allow(context, "into").Parameter("into"), "the parameter 'into'");
        return RespondAsync(context, client.MergeAsync(source, target, context.RequestAborted), ShowReshaping);
    }

    private Task VerifyAsync(HttpContext context) => RespondAsync(
        context,
        client.VerifyReplicasAsync(
            ParsePartitionId(IdOf(context), "the path"), VerifyEndpoints.SourceOf(context), context.RequestAborted),
        VerifyEndpoints.Show);

    private Task ShowSurvivorsAsync(HttpContext context)
    {
        _ = Allow(context);
        var id = ParsePartitionId(IdOf(context), "the path");
        return RespondAsync(context, client.FindLostAsync(id, context.RequestAborted), static lost => new
        {
            lost.Slots,
            lost.Partition.Replicas,
            Survivors = lost.Survivors.Select(
                static one => new { Id = one.ServerId.Value, one.LastLogIndex, one.LastLogTerm, one.NotServing }),
        });
    }

    private Task RecoverAsync(HttpContext context)
    {
        var id = ParsePartitionId(IdOf(context), "the path");
        var server = Allow(context, "from").Parameter("from");
        return RespondAsync(
            context, client.RecoverAsync(id, server, context.RequestAborted),
            map => new { map.Generation, RecoveringFrom = map.Find(id)!.Wanted[0] });
    }

    private Task RecoverAllAsync(HttpContext context)
    {
        _ = Allow(context);
        return RespondAsync(
            context, client.RecoverAllAsync(context.RequestAborted),
            static map => new { map.Generation, Partitions = map.Partitions.Select(static partition => partition.Id) });
    }

    private Task ResetAsync(HttpContext context)
    {
        _ = Allow(context);
        return RespondAsync(
            context, client.ResetAsync(ParsePartitionId(IdOf(context), "the path"), context.RequestAborted),
            static map => new { map.Generation, NewPartition = map.LastId });
    }

    private Task RebuildAsync(HttpContext context) =>
        bool.TryParse(Allow(context, "force").Parameter("force") ?? "false", out var force)
        ? RespondAsync(context, client.RebuildMapAsync(force, context.RequestAborted), static map => new
        {
            map.Generation,
            Partitions = map.Partitions.Select(partition => new
            {
                partition.Id,
                Slots = map.SlotsOf(partition.Id).Length,
                BeginsEmpty = partition.IsReset,
            }),
        })
        : throw new RequestRefusedException(StatusCodes.Status400BadRequest, "the parameter 'force' must be true or false");

    private Task CancelAsync(HttpContext context)
    {
        _ = Allow(context);
        return RespondAsync(context, client.CancelReshapingAsync(context.RequestAborted), ShowReshaping);
    }

    private Task SetUseAsync(HttpContext context) =>
        Array.IndexOf(Uses, Allow(context, "use").Parameter("use")) is >= 0 and var use
            ? RespondAsync(context, client.SetUseAsync(IdOf(context), (ServerUse)use, context.RequestAborted), ShowReshaping)
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, $"the parameter 'use' must be one of {string.Join(", ", Uses)}");

    private static async Task RespondAsync<T>(HttpContext context, Task<T> request, Func<T, object> show)
    {
        await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, show(await request));
    }
}
