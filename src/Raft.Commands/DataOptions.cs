using System.CommandLine;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text.Json.Nodes;
using Raft.AspNetCore.Contracts;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary>The options and the paging that the commands for tables, timers and the outbox share.</summary>
internal sealed class DataOptions(ServerOptions servers)
{
    private const int MaxCursorInUrl = 2048;

    public static readonly string LargestPage = $"&limit={DataQuery.MaxLimit}";

    public Option<long?> Limit { get; } =
        CommandHelpers.Number("--limit", "The most to show. Default: 100", 1, DataQuery.MaxLimit);

    public Option<string> Cursor { get; } = CommandHelpers.NonEmpty<string>("--cursor", "Continue where a page has ended");

    /// <summary>Returns a query string with the given ones of these options, as parameters with the same names.</summary>
    public static string ToQuery(ParseResult parsed, params IEnumerable<Option> options) => "?" + string.Concat(
        from option in options
        let result = parsed.GetResult(option)
        where result is { Implicit: false }
        select Parameter(option.Name[2..], result.GetValueOrDefault<object>()));

    public static string Parameter(string name, object? value) => value switch
    {
        null or false => string.Empty,
        true => $"&{name}=true",
        _ => $"&{name}={Uri.EscapeDataString(Convert.ToString(value, CultureInfo.InvariantCulture)!)}",
    };

    /// <summary>Repeats a request with the cursor of each response, until one has none.</summary>
    /// <exception cref="HttpRequestException">A request failed.</exception>
    public async IAsyncEnumerable<JsonObject> RequestPagesAsync(
        ParseResult parsed, HttpMethod method, string path, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        using var client = servers.ServersOf(parsed);
        var cursor = parsed.GetValue(Cursor);
        do
        {
            var isLong = cursor?.Length > MaxCursorInUrl;
            client.SetHeader(DataQuery.CursorHeader, isLong ? cursor : null);
            var page = await client.SendJsonAsync(method, isLong ? path : path + Parameter("cursor", cursor), cancellationToken);
            cursor = page.Read<PageEnd>().Cursor;
            yield return page;
        }
        while (cursor is not null);
    }
}
