using System.Globalization;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Hosting.Entities;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The endpoints under <c>/entities</c>, which show persistent actors' data (docs/guide/entities.md).</summary>
internal static class EntityEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, DataRequest> resolve)
    {
        // The ID is a parameter, because persistence IDs often contain slashes.
        var operated = routes.WithRequiredRole(Role.Operate, Role.Operate);
        operated.MapGet("/entities", context => resolve(context).RespondAsync(ListAsync, "match", "limit", "cursor"));
        operated.MapGet(
            "/entities/events", context => resolve(context).RespondAsync(ReadEventsAsync, "id", "match", "limit", "cursor"));
        operated.MapGet(
            "/entities/snapshots", context => resolve(context).RespondAsync(ReadSnapshotsAsync, "id", "limit", "cursor"));
    }

    private static async Task<object> ListAsync(DataRequest request)
    {
        var filter = new EntityFilter(null, request.GetText("match"));
        var page = await InspectorOf(request).ListAsync(filter, CursorOf(request), request.Limit, request.Aborted);
        return new EntityList(page.Items, Format(page.Cursor));
    }

    private static async Task<object> ReadEventsAsync(DataRequest request)
    {
        var filter = new EntityFilter(await FindEntityAsync(request), request.GetText("match"));
        var page = await InspectorOf(request).ReadEventsAsync(filter, CursorOf(request), request.Limit, request.Aborted);
        return new EventList(page.Items, Format(page.Cursor));
    }

    private static async Task<object> ReadSnapshotsAsync(DataRequest request)
    {
        var entity = await FindEntityAsync(request) ?? throw DataRequest.Invalid("the parameter 'id' must name an entity");
        var page = await InspectorOf(request).ReadSnapshotsAsync(entity, CursorOf(request), request.Limit, request.Aborted);
        return new EntitySnapshotList(page.Items, Format(page.Cursor));
    }

    /// <summary>Returns the ID that the request names, if any. A mistyped one must not look like an empty history.</summary>
    private static async Task<string?> FindEntityAsync(DataRequest request)
    {
        var entity = request.GetText("id");
        return entity is null || await InspectorOf(request).ExistsAsync(entity, request.Aborted)
            ? entity
            : throw new RequestRefusedException(
                StatusCodes.Status404NotFound,
                $"there is no entity '{RequestTarget.Truncate(entity)}'; 'raftctl entity list' shows them");
    }

    private static IEntityInspector InspectorOf(DataRequest request) => request.Entities?.Inspector
        ?? throw new RequestRefusedException(StatusCodes.Status404NotFound, "no group of entities was found; see AddPersistence");

    private static string? Format(long? cursor) => cursor?.ToString(CultureInfo.InvariantCulture);

    private static long? CursorOf(DataRequest request) => request.GetText("cursor") switch
    {
        null => null,
        var text when long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var cursor) => cursor,
        var text => throw DataRequest.Invalid(
            $"'{RequestTarget.Truncate(text)}' is not a cursor of this list; copy it from the previous page"),
    };
}
