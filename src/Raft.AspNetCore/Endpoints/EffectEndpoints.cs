using System.Text.Json;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;
using Raft.Tables.Formats;
using Raft.Tables.Inspection;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// The endpoints under <c>/timers</c> or <c>/outbox</c>, which list, retry, drop, pause and resume (docs/operations/data.md).
/// </summary>
internal sealed partial class EffectEndpoints(DataSubject subject)
{
    private const int MaxLookupsInFlight = 32;

    private bool IsOutbox => subject == DataSubject.Outbox;

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, DataRequest> resolve)
    {
        // The lists show the application's data, so they are for operators too.
        var operated = routes.WithRequiredRole(Role.Operate, Role.Operate);
        var outbox = new EffectEndpoints(DataSubject.Outbox);
        outbox.MapAt(operated, "/outbox", "ordering-key", resolve);
        new EffectEndpoints(DataSubject.Timers).MapAt(operated, "/timers", "prefix", resolve);
        operated.MapDelete("/outbox/{id}", context => resolve(context).RespondAsync(outbox.DropAsync));
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "An operator asked to drop from the {Subject} of group {Group}: {Ids}")]
    private static partial void LogDrop(ILogger logger, DataSubject subject, string group, IEnumerable<string> ids);

    [LoggerMessage(Level = LogLevel.Warning, Message = "An operator asked to {Action} the {Subject} of group {Group}")]
    private static partial void LogPause(ILogger logger, string action, DataSubject subject, string group);

    private static ILogger LoggerOf(DataRequest request) =>
        request.Context.RequestServices.GetRequiredService<ILogger<EffectEndpoints>>();

    private static async Task<string[]> ReadIdsAsync(DataRequest request)
    {
        var expected = $"with 'listed', the body must be a JSON array of at most {DataQuery.MaxLimit} IDs or names";
        try
        {
            var body = request.Context.Request.Body;
            var ids = await JsonSerializer.DeserializeAsync<string?[]>(body, cancellationToken: request.Aborted);
            return ids is { Length: <= DataQuery.MaxLimit } && !ids.Contains(null)
                ? [.. ids.OfType<string>().Distinct()]
                : throw DataRequest.Invalid(expected);
        }
        catch (JsonException malformed)
        {
            throw DataRequest.Invalid($"{expected}: {malformed.Message}");
        }
    }

    /// <summary>Finds those of the IDs that are still pending, and that still pass the query's filters.</summary>
    private static async Task<DataPage<EffectView>> FindListedAsync(DataRequest request, DataQuery query, string[] ids)
    {
        if (query is not { Id: null, After: null })
        {
            throw DataRequest.Invalid("'listed' takes the IDs from the body, so leave out 'id' and 'cursor'");
        }

        var found = new List<EffectView>();
        var selected = ids.Where(id => id.StartsWith(query.Prefix ?? string.Empty, StringComparison.Ordinal));
        foreach (var batch in selected.Chunk(MaxLookupsInFlight))
        {
            var pages = await Task.WhenAll(
                batch.Select(id => request.OnlyGroup.ReadAsync<EffectView>(query with { Id = id }, request.Aborted)));
            found.AddRange(pages.SelectMany(static page => page.Items));
        }

        return new DataPage<EffectView>(found, Next: null);
    }

    private void MapAt(IEndpointRouteBuilder routes, string path, string filter, Func<HttpContext, DataRequest> resolve)
    {
        string[] listing = ["id", "parked", "type", filter, "limit", "cursor"];
        string[] changing = [.. listing, "all", "listed", "dry-run"];
        routes.MapGet(path, context => resolve(context).RespondAsync(ListAsync, listing));
        routes.MapPost($"{path}/retry", context => resolve(context).RespondAsync(RetryAsync, changing));
        routes.MapPost($"{path}/drop", context => resolve(context).RespondAsync(DropAsync, changing));
        routes.MapPost($"{path}/pause", context => resolve(context).RespondAsync(PauseAsync));
        routes.MapPost($"{path}/resume", context => resolve(context).RespondAsync(ResumeAsync));
    }

    private async Task<object> ListAsync(DataRequest request)
    {
        var query = request.ToQuery(subject);
        var listed = new List<EffectGroup>();
        foreach (var group in request.Groups)
        {
            var summary = await SummarizeAsync(group, request);
            var page = await group.ReadAsync<EffectView>(query, request.Aborted);
            listed.Add(new(
                group.Name, Undelivered: IsOutbox ? summary.Count : null, Pending: IsOutbox ? null : summary.Count,
                summary.Parked, summary.IsPaused, summary.IsCopy, summary.IsPausedBySetting, page.Items,
                DataRequest.Format(page.Next)));
        }

        return new EffectList(listed);
    }

    private async Task<EffectSummary> SummarizeAsync(DataGroup group, DataRequest request)
    {
        var summary = await group.SummarizeAsync(request.Aborted);
        return IsOutbox ? summary.Outbox : summary.Timers;
    }

    private Task<object> PauseAsync(DataRequest request) => SetPausedAsync(request, isPaused: true);

    private Task<object> ResumeAsync(DataRequest request) => SetPausedAsync(request, isPaused: false);

    private async Task<object> SetPausedAsync(DataRequest request, bool isPaused)
    {
        var group = request.OnlyGroup;

        // Before the change, whose outcome a failure of this read would hide. Only a resume needs it.
        var before = isPaused ? null : await SummarizeAsync(group, request);
        var logger = LoggerOf(request);
        LogPause(logger, isPaused ? "pause" : "resume", subject, group.Name);
        await group.SetPausedAsync(IsOutbox ? EffectKinds.Outbox : EffectKinds.Timers, isPaused, request.Aborted);
        var warning = $"raft.{(IsOutbox ? "outbox" : "timers")}.paused is on, and applies until the servers restart without it";
        return new PauseResult(group.Name, isPaused, before is { IsPausedBySetting: true } ? warning : null);
    }

    private Task<object> RetryAsync(DataRequest request) => ChangeAsync(request, EffectAction.Retry);

    private Task<object> DropAsync(DataRequest request) => ChangeAsync(request, EffectAction.Remove);

    /// <summary>Changes one page of the selection. The client repeats its request with the cursor until there is none.</summary>
    private async Task<object> ChangeAsync(DataRequest request, EffectAction action)
    {
        var query = request.ToQuery(subject) with { OmitsBodies = true };
        var listed = request.HasFlag("listed") ? await ReadIdsAsync(request) : null;
        var hasFilter = query is not { Id: null, IsParked: false, Type: null, OrderingKey: null, Prefix: null or "" };
        if (!hasFilter && listed is null && !request.HasFlag("all"))
        {
            throw DataRequest.Invalid("nothing is selected; give an ID or name, a filter such as --parked, or --all");
        }

        var (group, page) = (listed, query.Id) switch
        {
            (not null, _) => (request.OnlyGroup, await FindListedAsync(request, query, listed)),
            (_, not null) => await FindOneAsync(request, query),
            _ => (request.OnlyGroup, await request.OnlyGroup.ReadAsync<EffectView>(query, request.Aborted)),
        };
        var isDryRun = request.HasFlag("dry-run");
        var targets = isDryRun
            ? []
            : page.Items.FindAll(effect => action == EffectAction.Remove || effect.LastError is not null);
        if (action == EffectAction.Remove && targets.Count > 0)
        {
            var logger = LoggerOf(request);
            var ids = targets.ConvertAll(static effect => effect.Id);
            LogDrop(logger, subject, group.Name, ids);
        }

        var changed = await group.ChangeAsync(targets, action, query, request.Aborted);
        var matched = page.Items.ConvertAll(static effect => effect.Id);
        return new EffectChangeResult(
            group.Name, matched.Count, changed, Ids: isDryRun ? matched : null, Missing: listed?.Except(matched),
            DataRequest.Format(page.Next));
    }

    /// <summary>Finds a timer or message by its ID, unless the operator could mean another one.</summary>
    private async Task<(DataGroup, DataPage<EffectView>)> FindOneAsync(DataRequest request, DataQuery query)
    {
        OutboxId? id = IsOutbox ? OutboxId.Require(query.Id!) : null;
        var found = new List<(DataGroup Group, EffectView Effect)>();
        foreach (var candidate in IsOutbox ? request.Groups : [request.OnlyGroup])
        {
            var page = await candidate.ReadAsync<EffectView>(query, request.Aborted);
            found.AddRange(page.Items.Select(effect => (candidate, effect)));
        }

        // A copy keeps the IDs of its original, which may have delivered the message meanwhile.
        if (found is [var (group, only)] && (request.Groups.Count == 1 || id?.IsOf(group.Name, query.Id!) is true))
        {
            return (group, new DataPage<EffectView>([only], Next: null));
        }

        var name = RequestTarget.Truncate(query.Id!);
        var choices = found.Take(10).Select(static match => $"--group {match.Group.Name}");
        throw found.Count == 0
            ? new RequestRefusedException(
                StatusCodes.Status404NotFound,
                $"'{name}' is not pending; it may have {(IsOutbox ? "been delivered" : "fired")} or been dropped meanwhile")
            : new RequestRefusedException(
                StatusCodes.Status409Conflict, $"'{name}' is in a copy of its group; add {string.Join(" or ", choices)}");
    }
}
