using System.Runtime.CompilerServices;
using Raft.AspNetCore.Keys;
using Raft.Collections.StateMachine;
using Raft.Tables.Formats;

namespace Raft.Commands;

/// <summary>A key that a server or a backup has.</summary>
/// <param name="Key">The key, without the name of the command's dictionary.</param>
/// <param name="Value">The value; empty if only keys were requested.</param>
/// <param name="Version">The key's version.</param>
/// <param name="TimeToLive">The milliseconds that it has left; null if it is permanent.</param>
/// <param name="Deadline">When it expires, in milliseconds since the Unix epoch; null unless its time runs in an outage.</param>
internal sealed record StoredKey(byte[] Key, byte[] Value, long Version, long? TimeToLive, long? Deadline);

/// <summary>Reads the keys of a running group, page by page. Each page is of one moment, but the whole list is not.</summary>
/// <param name="client">The servers.</param>
/// <param name="path">The path of <c>/kv</c>, with a query that names any dictionary.</param>
internal sealed class ServerKeys(FailoverHttpClient client, string path)
{
    // A web server takes 8 KiB in a URL, and 32 KiB in headers. Only Raft.Host takes a longer URL.
    private const int MaxCursorInUrl = 2048;
    private const int MaxCursorInHeader = 28 * 1024;

    public int PageSize { get; init; } = KeyValueLimits.MaxListedKeys;

    /// <exception cref="HttpRequestException">A request failed.</exception>
    public async IAsyncEnumerable<StoredKey> ReadAsync(
        byte[] prefix, string? cursor, bool withValues, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var list = $"{path}&prefix={PercentEncoding.Encode(prefix)}&limit={PageSize}"
            + DataOptions.Parameter("values", withValues);
        var start = StartAt(cursor);
        while (true)
        {
            using var response = await client.SendAsync(HttpMethod.Get, list + start, body: null, cancellationToken);
            var page = (await FailoverHttpClient.ReadJsonAsync(response, cancellationToken)).Read<KeyPage>();
            foreach (var line in page.Keys)
            {
                var value = withValues ? line.ReadValue() : [];
                yield return new(KeyOptions.Decode(line.Key!), value, line.Version!.Value, line.TtlMs, line.ReadDeadline());
            }

            if (!page.Truncated)
            {
                client.SetHeader(DataQuery.CursorHeader, null);
                yield break;
            }

            start = page.Cursor is { } next ? StartAt(next) : $"&after={page.Keys.Last().Key}";
        }
    }

    private string StartAt(string? cursor)
    {
        var isInHeader = cursor?.Length is > MaxCursorInUrl and <= MaxCursorInHeader;
        client.SetHeader(DataQuery.CursorHeader, isInHeader ? cursor : null);
        return DataOptions.Parameter("cursor", isInHeader ? null : cursor);
    }
}
