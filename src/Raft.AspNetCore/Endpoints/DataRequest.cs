using System.Buffers.Text;
using System.Globalization;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Hosting.Entities;
using Raft.Tables.Formats;

namespace Raft.AspNetCore.Endpoints;

/// <summary>A request for tables, timers, messages or entities.</summary>
/// <param name="context">The request.</param>
/// <param name="groups">The groups with a typed state machine, or the one of them that the request's path names.</param>
internal sealed class DataRequest(HttpContext context, IReadOnlyList<DataGroup> groups)
{
    public HttpContext Context => context;

    public CancellationToken Aborted => context.RequestAborted;

    public IReadOnlyList<DataGroup> Groups => groups;

    /// <summary>The group of entities; null if there is none, or the request's path names another group.</summary>
    public (string Name, IEntityInspector Inspector)? Entities { get; init; }

    public int Limit => GetNumber("limit", 1, DataQuery.MaxLimit) ?? new DataQuery(DataSubject.Rows).Limit;

    /// <summary>Where the previous page ended; null for the first page.</summary>
    public byte[]? After => (GetText("cursor") ?? (string?)context.Request.Headers[DataQuery.CursorHeader]) is { } text
        ? ParseCursor(text)
        : null;

    /// <summary>The group of a request that concerns one. It is never guessed, because another may be its copy.</summary>
    public DataGroup OnlyGroup => groups switch
    {
        [var only] => only,
        [] => throw new RequestRefusedException(
            StatusCodes.Status404NotFound,
            "no group with a TypedStateMachine<TState> was found; 'raftctl table list' shows them"),
        _ => throw Invalid(
            $"name one of the groups {string.Join(", ", groups.Select(static group => group.Name))} "
            + "with --group, or groups/NAME"),
    };

    public static RequestRefusedException Invalid(string reason) => new(StatusCodes.Status400BadRequest, reason);

    // The length shows that the cursor was copied whole.
    public static string? Format(byte[]? cursor) => cursor is null ? null : $"{Base64Url.EncodeToString(cursor)}.{cursor.Length}";

    public static byte[] ParseCursor(string text) =>
        text.Split('.') is [{ Length: > 0 } after, var lengthText]
        && Base64Url.IsValid(after, out var length) && length == ParseNumber(lengthText)
            ? Base64Url.DecodeFromChars(after)
            : throw Invalid($"'{RequestTarget.Truncate(text)}' is not a cursor of this list; copy it from the previous page");

    public async Task RespondAsync(Func<DataRequest, Task<object>> run, params string[] parameters)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly(parameters);
        try
        {
            await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, await run(this));
        }
        catch (IncompleteChangeException incomplete)
        {
            await JsonResponse.ErrorAsync(
                context, StatusCodes.Status500InternalServerError, incomplete.Message, RaftOutcome.Unknown);
        }
    }

    public string? GetText(string name) => (string?)context.Request.RouteValues[name] ?? (string?)context.Request.Query[name];

    public bool HasFlag(string name) => GetText(name) switch
    {
        null or "false" => false,
        "true" => true,
        _ => throw Invalid($"the parameter '{name}' must be true or false"),
    };

    public DataQuery ToQuery(DataSubject subject)
    {
        var query = new DataQuery(subject)
        {
            After = After,
            Table = GetText("table"),
            Id = GetText("id") ?? GetText("key"),
            IsParked = HasFlag("parked"),
            Type = GetText("type"),
            OrderingKey = GetText("ordering-key"),
            Prefix = GetText("prefix"),
        };
        return query with { Limit = Limit };
    }

    private static int? ParseNumber(string text) =>
        int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) ? number : null;

    private int? GetNumber(string name, int min, int max) => GetText(name) switch
    {
        null => null,
        var text when ParseNumber(text) is { } number && number >= min && number <= max => number,
        _ => throw Invalid($"the parameter '{name}' must be a number from {min} to {max}"),
    };
}
