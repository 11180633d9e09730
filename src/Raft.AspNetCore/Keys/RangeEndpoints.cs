using System.Globalization;
using System.Text;
using System.Text.Unicode;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Tables.Formats;

namespace Raft.AspNetCore.Keys;

/// <summary><c>GET /kv?prefix=</c> lists a page of keys, and <c>DELETE /kv?prefix=</c> deletes keys atomically.</summary>
internal static class RangeEndpoints
{
    private const string AfterParameter = "after";
    private const string CursorParameter = "cursor";
    private const string LimitParameter = "limit";
    private const string ValuesParameter = "values";
    private const string PartialParameter = "partial";
    private const int DefaultLimit = 100;

    // A byte of the result takes two as UTF-16, and up to six as an escape in JSON. If keys expand further, JsonResponse charges
    // the rest.
    private const int CostPerByte = 9;

    public static async Task ListAsync(KeyRequest request)
    {
        request.AllowOnly(
            KeyRequest.PrefixParameter, AfterParameter, CursorParameter, LimitParameter, ValuesParameter,
            KeyRequest.ConsistencyParameter, KeyRequest.MaxStalenessParameter);
        var prefix = request.ReadPrefix();
        var (after, since) = ReadStart(request, prefix);
        var limit = ReadLimit(request);
        if (request.HasFlag(ValuesParameter))
        {
            var query = KeyValueQuery.Range(prefix, after, limit);
            var (range, state) = await request.ReadRangeAsync(query, CostPerByte);
            var lines = range.Entries.Select(entry => ToLine(request, new(entry.Key, entry.Version, entry.TimeToLive))
                .WithValue(entry.Value.Span).WithDeadline(entry.Deadline));
            await RespondAsync(request, state, since, lines, range.Truncated ? range.Entries[^1].Key.ToArray() : null);
        }
        else
        {
            var query = KeyValueQuery.List(prefix, after, limit);
            var (list, state) = await request.ReadAsync<KeyValueQueryResult.KeyList>(query, CostPerByte);
            var lines = list.Entries.Select(entry => ToLine(request, entry));
            await RespondAsync(request, state, since, lines, list.Truncated ? list.Entries[^1].Key.ToArray() : null);
        }
    }

    public static async Task DeleteAsync(KeyRequest request)
    {
        request.AllowOnly(KeyRequest.PrefixParameter, PartialParameter);
        request.RefuseConditionHeaders();

        // An unset shell variable must not delete everything.
        var prefix = request.ReadPrefix();
        if (prefix.Length == request.Dictionary.Length)
        {
            throw KeyRequest.Invalid("give a key, or a prefix that is not empty, as in DELETE /kv?prefix=tmp/");
        }

        var deletion = new PrefixDeletion(prefix, request.HasFlag(PartialParameter));
        var (result, term) = await request.WriteAsync(new Apply(deletion.Encode()));
        var truncated = result.Kind == KeyValueResultKind.PrefixHasMore;
        if (truncated && !deletion.AllowsPart)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                $"more keys have the prefix than one request deletes ({KeyValueLimits.MaxTransactionKeys} keys, or "
                + $"{KeyValueLimits.MaxPageBytes} bytes of keys), so none was deleted; use a longer prefix, or repeat the "
                + $"request with {PartialParameter}=true until 'truncated' is false");
        }

        request.Context.Response.Headers[KeyHeaders.Revision] = KeyRequest.Text(result.Version);
        await request.RespondAsync(new PrefixDeleted(result.Number, truncated, term));
    }

    private static KeyLine ToLine(KeyRequest request, ListedKey listed)
    {
        var key = listed.Key.Span[request.Dictionary.Length..];
        return new()
        {
            Key = request.Encode(listed.Key),
            PlainKey = Utf8.IsValid(key) ? Encoding.UTF8.GetString(key) : null,
            Version = listed.Version,
            TtlMs = listed.TimeToLive,
        };
    }

    /// <summary>Responds with the oldest page's revision, because a watch from a later one would miss changes.</summary>
    private static Task RespondAsync(
        KeyRequest request, GatewayResponse.Completed state, long since, IEnumerable<KeyLine> keys, byte[]? last)
    {
        var revision = Math.Min(since, state.Index);
        request.WriteStateHeaders(state with { Index = revision });
        var cursor = last is null ? null : KeyCursor.Format(last, revision);
        return request.RespondAsync(new KeyPage(keys, Truncated: last is not null, cursor, revision));
    }

    private static (byte[] After, long Since) ReadStart(KeyRequest request, byte[] prefix)
    {
        var cursor = request.Target.Parameter(CursorParameter) ?? request.Context.Request.Headers[DataQuery.CursorHeader];
        var after = request.Target.Parameter(AfterParameter) is { Length: > 0 } text ? text : null;
        if (cursor is null)
        {
            return (after is null ? [] : request.Decode(after, $"value of '{AfterParameter}'"), long.MaxValue);
        }

        var (key, revision) = KeyCursor.Parse(cursor);
        return after is null && key.Length <= KeyValueLimits.MaxKeyBytes && key.AsSpan().StartsWith(prefix)
            ? (key, revision ?? long.MaxValue)
            : throw KeyRequest.Invalid("the cursor is from another list; keep its prefix and dictionary, and give no 'after'");
    }

    private static int ReadLimit(KeyRequest request) => request.Target.Parameter(LimitParameter) switch
    {
        null => DefaultLimit,
        var text when int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var limit)
            && limit is >= 1 and <= KeyValueLimits.MaxListedKeys => limit,
        var text => throw KeyRequest.Invalid(
            $"limit '{RequestTarget.Truncate(text)}' must be a number from 1 to {KeyValueLimits.MaxListedKeys}"),
    };
}
