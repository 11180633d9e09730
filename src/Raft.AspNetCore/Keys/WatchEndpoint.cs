using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// <c>GET /watch?from=&amp;prefix=</c>: streams committed key changes from a revision as server-sent events, in order and
/// without gaps. Any server can serve the stream as it applies the changes. An event's id is its revision. A disconnected
/// client resumes with <c>Last-Event-ID</c>, or with <c>from</c> set to the last id plus one.
/// </summary>
/// <param name="feed">The change feed.</param>
/// <param name="gateway">Queries the group for the index of the next change.</param>
/// <param name="settings">The HTTP settings.</param>
/// <param name="log">The log for disconnected slow clients.</param>
/// <param name="stopping">Cancelled when the host stops.</param>
internal sealed class WatchEndpoint(
    ChangeFeed feed, RaftGateway gateway, EndpointSettings settings, RateLimitedHttpLog log, CancellationToken stopping)
{
    private const string FromParameter = "from";

    // A client that reads nothing for this long is disconnected.
    private static readonly TimeSpan WriteTimeout = TimeSpan.FromSeconds(30);

    private int _watchers;

    /// <summary>Flushes the response.</summary>
    /// <exception cref="TimeoutException">The client has stopped reading.</exception>
    private static async Task FlushAsync(HttpContext context, CancellationToken cancellationToken)
    {
        var flush = context.Response.BodyWriter.FlushAsync(cancellationToken);
        if (!flush.IsCompletedSuccessfully)
        {
            await flush.AsTask().WaitAsync(WriteTimeout, cancellationToken);
        }
    }

    private static RequestRefusedException Refused(int status, string reason) => new(status, reason);

    /// <summary>Returns the start index that the client requested, or null if it specified none.</summary>
    private static long? From(HttpContext context, RequestTarget target)
    {
        if (context.Request.Headers["Last-Event-ID"] is [{ } last])
        {
            return last == "0" ? 1 : Number(last, "Last-Event-ID") + 1;
        }

        if (target.Parameter(FromParameter) is { } from)
        {
            return Number(from, FromParameter);
        }

        return null;
    }

    /// <summary>
    /// Queries the group for the index of the next change. The local feed cannot supply it, because this server may not have
    /// applied all committed entries.
    /// </summary>
    private async Task<long?> GetNextIndexAsync(HttpContext context)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        var response = await gateway.AskLocalAsync(new ReadChanges(0, default), deadline, context.RequestAborted);
        switch (response)
        {
            case GatewayResponse.Replied { Reply: ChangesRead read }:
                return read.Next;
            case GatewayResponse.Failed failed:
                await FailureResponse.WriteAsync(context, failed.Failure, settings);
                return null;
            default:
                throw Refused(
                    StatusCodes.Status504GatewayTimeout,
                    "timed out while querying the group for the index of the next change; try again");
        }
    }

    private static long Number(string text, string name) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var number) && number is > 0 and < long.MaxValue
            ? number
            : throw Refused(
                StatusCodes.Status400BadRequest, $"{name} '{RequestTarget.Truncate(text)}' is not a valid log index (1 or more)");

    public async Task WatchAsync(KeyRequest request)
    {
        var context = request.Context;
        request.AllowOnly(FromParameter, KeyRequest.PrefixParameter);
        var prefix = request.ReadPrefix();
        if ((From(context, request.Target) ?? await GetNextIndexAsync(context)) is not { } from)
        {
            return;
        }

        // A start index beyond the end of the log comes from a previous log: the group was lost and bootstrapped again.
        var isBeyondLog = false;
        if (from > feed.Last + 1)
        {
            if (await GetNextIndexAsync(context) is not { } next)
            {
                return;
            }

            isBeyondLog = from > next;
        }

        if (isBeyondLog || feed.IsCompacted(from))
        {
            throw Refused(
                StatusCodes.Status410Gone,
                (isBeyondLog
                    ? $"the log ends before {from}"
                    : $"changes up to {feed.CompactedIndex} are no longer retained on this server")
                + $"; list the keys, and watch from the list's {KeyHeaders.AppliedRevision} + 1");
        }

        if (Interlocked.Increment(ref _watchers) > settings.MaxWatchers.Count)
        {
            Interlocked.Decrement(ref _watchers);
            var setting = settings.MaxWatchers.Setting is { } name ? $" ({name})" : null;
            throw Refused(
                StatusCodes.Status503ServiceUnavailable,
                $"this server already has {settings.MaxWatchers.Count} watchers{setting}; try another server");
        }

        using var end = CancellationTokenSource.CreateLinkedTokenSource(context.RequestAborted, stopping);
        try
        {
            StreamedResponse.Prepare(context, "text/event-stream");
            WriteProgress(context, from);
            await FlushAsync(context, end.Token);
            await StreamAsync(context, new Watcher(prefix, request.Dictionary.Length) { From = from }, end.Token);
        }
        catch (OperationCanceledException)
        {
            // The client has disconnected, or the host is stopping. The client resumes from the last event that it read.
            context.Abort();
        }
        catch (TimeoutException)
        {
            log.Warn(
                $"disconnected a watcher at {context.Connection.RemoteIpAddress} that read nothing for "
                + $"{WriteTimeout.TotalSeconds:0} s");
            context.Abort();
        }
        finally
        {
            Interlocked.Decrement(ref _watchers);
        }
    }

    private async Task StreamAsync(HttpContext context, Watcher watcher, CancellationToken end)
    {
        // Changes of other keys do not restart this timer, or the id of a quiet prefix would grow stale.
        var keepAlive = Task.Delay(settings.WatchKeepAlive, end);
        for (var hadLeader = true; ;)
        {
            switch (Fill(context.Response.BodyWriter, watcher, out var moreAvailable))
            {
                case FillResult.Written:
                    break;
                case FillResult.NoChanges when await Task.WhenAny(keepAlive, moreAvailable) == moreAvailable:
                    hadLeader = true;
                    continue;
                case FillResult.NoChanges:
                    end.ThrowIfCancellationRequested();
                    keepAlive = Task.Delay(settings.WatchKeepAlive, end);

                    // End the stream only if this server has no leader at two keep-alives in a row, so that an ordinary
                    // election does not end it.
                    var hasLeader = await HasLeaderAsync(end);
                    if (!hasLeader && !hadLeader)
                    {
                        WriteText(
                            context,
                            "event: unavailable\ndata: {\"reason\":\"this server has no leader, so it may be missing "
                                + "changes; continue at another server\"}\n\n");
                        await FlushAsync(context, end);
                        return;
                    }

                    hadLeader = hasLeader;
                    WriteProgress(context, watcher.From);
                    break;
                default:
                    await EndCompactedStreamAsync(context, watcher, end);
                    return;
            }

            await FlushAsync(context, end);
        }
    }

    private async Task<bool> HasLeaderAsync(CancellationToken end) =>
        await gateway.StatusAsync(Deadline.After(settings.RequestTimeout), end) is ({ LeaderId.IsNone: false }, _);

    /// <summary>
    /// Writes roughly one chunk of pending changes to the connection's buffer. Only the watcher's position is kept between
    /// calls, so a client that stops reading does not prevent the feed from discarding changes.
    /// </summary>
    private FillResult Fill(PipeWriter output, Watcher watcher, out Task moreAvailable)
    {
        var changes = new List<KeyChange>();
        var state = feed.Take(
            watcher.From, watcher.Prefix, ChangeEventWriter.ChunkBytes, changes, out moreAvailable, out var next);
        if (state == FeedState.Compacted)
        {
            return FillResult.Compacted;
        }

        for (var (position, bytes) = (watcher.Written, 0); position < changes.Count; position++)
        {
            var change = changes[position] with { Key = changes[position].Key[watcher.DictionaryBytes..] };
            var endsCommand = position == changes.Count - 1 || changes[position + 1].Index != change.Index;
            watcher.From = change.Index;
            if (bytes > ChangeEventWriter.ChunkBytes || !watcher.Event.Write(output, change, endsCommand))
            {
                return FillResult.Written;
            }

            watcher.Written = endsCommand ? 0 : watcher.Written + 1;
            bytes += change.Size;
        }

        watcher.From = next;
        return changes.Count > 0 ? FillResult.Written : FillResult.NoChanges;
    }

    /// <summary>
    /// Ends a stream whose next change is no longer retained. In the middle of an event no error event can be sent, so the
    /// connection is aborted and the client discards the partial event.
    /// </summary>
    private async Task EndCompactedStreamAsync(HttpContext context, Watcher watcher, CancellationToken end)
    {
        if (watcher.Event.IsMidEvent)
        {
            log.Warn($"disconnected a watcher at {context.Connection.RemoteIpAddress} that was too slow to read a large change");
            context.Abort();
            return;
        }

        var compactedIndex = feed.CompactedIndex;
        WriteText(
            context,
            $"event: gone\ndata: {{\"reason\":\"changes up to {compactedIndex} are no longer retained on this server, "
                + $"but the watch is at {watcher.From}: the client was too slow, "
                + $"or this server installed a snapshot\",\"compactedIndex\":{compactedIndex}}}\n\n");
        await FlushAsync(context, end);
    }

    /// <summary>
    /// Sends the stream's position as an id, with which a standard EventSource resumes. The event has data, because some clients
    /// ignore the id of one that has none.
    /// </summary>
    private static void WriteProgress(HttpContext context, long next) => WriteText(
        context,
        string.Create(CultureInfo.InvariantCulture, $"id: {next - 1}\nevent: progress\ndata: {{\"index\":{next - 1}}}\n\n"));

    private static void WriteText(HttpContext context, string text) => Encoding.UTF8.GetBytes(text, context.Response.BodyWriter);

    private enum FillResult
    {
        Written,
        NoChanges,
        Compacted,
    }

    /// <summary>A watcher's position in the feed, which is the only state that the server keeps for it.</summary>
    private sealed class Watcher(byte[] prefix, int dictionaryBytes)
    {
        public required long From { get; set; }

        public byte[] Prefix { get; } = prefix;

        /// <summary>The length of the dictionary's name and its slash, which the events omit from each key.</summary>
        public int DictionaryBytes { get; } = dictionaryBytes;

        /// <summary>The number of changes of the command at <see cref="From"/> that have been written.</summary>
        public int Written { get; set; }

        /// <summary>The writer that tracks how much of the current change has been written.</summary>
        public ChangeEventWriter Event { get; } = new();
    }
}
