using System.Text.Json;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;
using Raft.Tables.Rows;

namespace Raft.AspNetCore.Endpoints;

/// <summary>The endpoints under <c>/tables</c>, which show and write rows (docs/operations/data.md).</summary>
internal static class TableEndpoints
{
    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, DataRequest> resolve)
    {
        string[] parameters = ["key", "limit", "cursor"];
        var operated = routes.WithRequiredRole(Role.Operate, Role.Operate);
        operated.MapGet("/tables", context => resolve(context).RespondAsync(ListAsync));
        operated.MapGet("/tables/{table}/rows", context => resolve(context).RespondAsync(ReadRowsAsync, parameters));
        operated.MapGet("/tables/{table}/history", context => resolve(context).RespondAsync(ReadHistoryAsync, parameters));
        operated.MapPost("/tables", context => resolve(context).RespondAsync(WriteAsync, "dry-run", "keep-unknown"));
    }

    private static async Task<object> ListAsync(DataRequest request)
    {
        var listed = new List<TableGroup>();
        foreach (var group in request.Groups)
        {
            var summary = await group.SummarizeAsync(request.Aborted);
            var (tables, bytes, timers, outbox) = summary;
            listed.Add(new(group.Name, bytes, tables, timers, outbox, summary.IdempotencyKeys, summary.Requests));
        }

        return new TableList(listed, request.Entities?.Name);
    }

    private static async Task<object> WriteAsync(DataRequest request)
    {
        var group = request.OnlyGroup;
        var options = (request.HasFlag("dry-run") ? RowEditOptions.DryRun : RowEditOptions.None)
            | (request.HasFlag("keep-unknown") ? RowEditOptions.KeepUnknown : RowEditOptions.None);
        var lines = await ReadLinesAsync(request);
        return await new RowWriter(group, lines, options).WriteAsync(request.Aborted);
    }

    private static async Task<RowLine[]> ReadLinesAsync(DataRequest request)
    {
        var expected = $"the body must be a JSON array of at most {DataQuery.MaxLimit} rows";
        try
        {
            var body = request.Context.Request.Body;
            var lines = await JsonSerializer.DeserializeAsync<RowLine[]>(body, DataFormat.Options, request.Aborted);
            return lines is { Length: <= DataQuery.MaxLimit } ? lines : throw DataRequest.Invalid(expected);
        }
        catch (JsonException malformed)
        {
            throw DataRequest.Invalid($"{expected}: {malformed.Message}");
        }
    }

    private static async Task<object> ReadRowsAsync(DataRequest request)
    {
        var page = await ReadAsync<RowView>(request, request.ToQuery(DataSubject.Rows));
        return new RowList(page.Items, DataRequest.Format(page.Next));
    }

    private static async Task<object> ReadHistoryAsync(DataRequest request)
    {
        var query = request.ToQuery(DataSubject.History);
        if (query is { Id: null, Table: not RowKeys.RootTable })
        {
            throw DataRequest.Invalid("a history needs the row's key, as 'raftctl table rows' shows it");
        }

        var page = await ReadAsync<ChangeView>(request, query);

        // The page's last change is compared with the first of the next page.
        var older = page is { Items.Count: > 0, Next: { } next }
            ? (await request.OnlyGroup.ReadAsync<ChangeView>(query with { After = next, Limit = 1 }, request.Aborted)).Items
            : [];
        var changes = page.Items.Select(
            (change, position) => change.CompareWith(page.Items.ElementAtOrDefault(position + 1) ?? older.FirstOrDefault()));
        return new ChangeList(changes, page.Reach, DataRequest.Format(page.Next));
    }

    private static async Task<DataPage<T>> ReadAsync<T>(DataRequest request, DataQuery query)
    {
        var group = request.OnlyGroup;
        var page = await group.ReadAsync<T>(query, request.Aborted);
        if (page.Items.Count > 0)
        {
            return page;
        }

        // A mistyped name must not look like an empty table.
        var summary = await group.SummarizeAsync(request.Aborted);
        var names = summary.Tables.ConvertAll(static table => table.Name);
        return names.Contains(query.Table!) ? page : throw new RequestRefusedException(
            StatusCodes.Status404NotFound,
            $"group '{group.Name}' has no table '{RequestTarget.Truncate(query.Table!)}', only {string.Join(", ", names)}");
    }
}
