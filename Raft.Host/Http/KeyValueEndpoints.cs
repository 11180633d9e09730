using System.Globalization;
using Microsoft.AspNetCore.Http.Features;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Keys;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.Host.Http;

/// <summary>The endpoints of the key-value store: <c>/kv/{key}</c>, and <c>/kv</c> for listing keys.</summary>
internal sealed class KeyValueEndpoints(RaftGateway gateway, HttpApiSettings settings, SessionQuota quota)
{
    /// <summary>The internal route of every request for a key. It does not contain the key itself.</summary>
    public const string KeyRoute = "/kv/key";

    /// <summary>The header with the key's version, which is the revision of its last write.</summary>
    public const string RevisionHeader = "X-Raft-Revision";

    /// <summary>The header with the applied revision of the replica that served the read.</summary>
    public const string AppliedHeader = "X-Raft-Applied-Revision";

    /// <summary>
    /// The header with the maximum staleness of the result in milliseconds, sent with <c>consistency=bounded</c>.
    /// </summary>
    public const string StalenessHeader = "X-Raft-Staleness-Ms";

    /// <summary>The header with the milliseconds that a key has left. A permanent key has none.</summary>
    public const string TimeToLiveHeader = "X-Raft-TTL-Ms";

    private const string TimeToLiveParameter = "ttl-ms";
    private const string ConsistencyParameter = "consistency";
    private const string MaxStalenessParameter = "max-staleness-ms";
    private const string PrefixParameter = "prefix";
    private const string AfterParameter = "after";
    private const string LimitParameter = "limit";
    private const int DefaultListLimit = 100;
    private const int ChunkBytes = 64 * 1024;

    // One byte of a key can expand to three UTF-16 characters (six bytes) when percent-encoded, plus three bytes of JSON.
    private const int ListCostPerByte = 9;

    private readonly ReadConcurrencyLimiter _readLimiter = new();

    public void Map(IEndpointRouteBuilder routes)
    {
        routes.MapMethods(KeyRoute, [HttpMethods.Get, HttpMethods.Head], (RequestDelegate)GetAsync);
        routes.MapPut(KeyRoute, (RequestDelegate)PutAsync);
        routes.MapPatch(KeyRoute, (RequestDelegate)RenewAsync);
        routes.MapDelete(KeyRoute, (RequestDelegate)DeleteAsync);
        routes.MapGet("/kv", (RequestDelegate)ListAsync);
    }

    private static RequestTarget Target(HttpContext context) => context.Features.GetRequired<RequestTargetFeature>().Target;

    private static byte[] Key(RequestTarget target)
    {
        var key = PercentEncoding.Decode(target.Key, "key", KeyValueLimits.MaxKeyBytes);
        return key.Length > 0
            ? key
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, "the key is empty; give a key of at least one byte after /kv/");
    }

    private Read Read(RequestTarget target, byte[] query) => new(query, Consistency(target))
    {
        MaxStaleness = MaxStaleness(target),
        Timeout = settings.RequestTimeout,
    };

    private static ReadConsistency Consistency(RequestTarget target) => target.Parameter(ConsistencyParameter) switch
    {
        null or "linearizable" => ReadConsistency.Linearizable,
        "follower" => ReadConsistency.Follower,
        "lease" => ReadConsistency.Lease,
        "bounded" => ReadConsistency.Bounded,
        "stale" => ReadConsistency.Stale,
        var other => throw new RequestRefusedException(
            StatusCodes.Status400BadRequest,
            $"consistency '{RequestTarget.Truncate(other)}' is unknown; use linearizable, follower, lease, bounded or stale"),
    };

    private static TimeSpan? MaxStaleness(RequestTarget target)
    {
        if (target.Parameter(MaxStalenessParameter) is not { } text)
        {
            return null;
        }

        return Consistency(target) == ReadConsistency.Bounded
            && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"{MaxStalenessParameter} '{RequestTarget.Truncate(text)}' must be a number of milliseconds, and requires "
                + "consistency=bounded");
    }

    private static long ParseTimeToLive(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
        && milliseconds is > 0 and <= KeyValueLimits.MaxTimeToLive
            ? milliseconds
            : throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"{TimeToLiveParameter} '{RequestTarget.Truncate(text)}' must be a number of milliseconds from 1 to "
                + $"{KeyValueLimits.MaxTimeToLive} (3,650 days); a PUT without it makes the key permanent");

    private static void WriteStateHeaders(HttpContext context, GatewayResponse.Completed completed)
    {
        context.Response.Headers[AppliedHeader] = Text(completed.Index);
        if (completed.Staleness is { } staleness)
        {
            context.Response.Headers[StalenessHeader] = Text((long)Math.Ceiling(staleness.TotalMilliseconds));
        }
    }

    private static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <summary>
    /// Runs a read under the concurrency limit, and holds its permit until memory for the result has been reserved.
    /// </summary>
    private async Task<GatewayResponse> ReadAsync(HttpContext context, Read read, Deadline deadline, int factor)
    {
        using var permit = await _readLimiter.WaitAsync(read.Consistency, deadline, context.RequestAborted);
        var response = await gateway.ReadAsync(read, context.Connection.RemoteIpAddress, deadline, context.RequestAborted);
        if (response is GatewayResponse.Completed completed)
        {
            context.Features.GetRequired<RequestMemory>().Reserve((long)completed.Result.Length * factor);
        }

        return response;
    }

    private async Task GetAsync(HttpContext context)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        var target = Target(context);
        target.AllowOnly(ConsistencyParameter, MaxStalenessParameter);
        var query = KeyValueQuery.Get(Key(target)).Encode();
        var response = await ReadAsync(context, Read(target, query), deadline, factor: 1);
        if (response is not GatewayResponse.Completed completed)
        {
            await FailureResponse.WriteAsync(context, response, settings);
            return;
        }

        if (KeyValueQueryResult.Decode(completed.Result) is not KeyValueQueryResult.Value value)
        {
            await WriteDecodeErrorAsync(context, RaftOutcome.NotDone);
            return;
        }

        WriteStateHeaders(context, completed);
        if (!value.Exists)
        {
            await JsonResponse.ErrorAsync(context, StatusCodes.Status404NotFound, "there is no such key", RaftOutcome.Done);
            return;
        }

        context.Response.Headers.ETag = $"\"{value.Version}\"";
        context.Response.Headers[RevisionHeader] = Text(value.Version);
        if (value.TimeToLive is { } timeToLive)
        {
            context.Response.Headers[TimeToLiveHeader] = Text(timeToLive);
        }

        context.Response.Headers.CacheControl = "no-store";
        context.Response.Headers.XContentTypeOptions = "nosniff";
        context.Response.ContentType = "application/octet-stream";
        context.Response.ContentLength = value.Bytes.Length;
        if (!HttpMethods.IsHead(context.Request.Method))
        {
            // Write in chunks; otherwise the whole value would be copied into the buffer of a client that is not reading.
            for (var offset = 0; offset < value.Bytes.Length; offset += ChunkBytes)
            {
                var chunk = value.Bytes.Slice(offset, Math.Min(ChunkBytes, value.Bytes.Length - offset));
                await context.Response.Body.WriteAsync(chunk, context.RequestAborted);
            }
        }
    }

    private async Task ListAsync(HttpContext context)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        var target = Target(context);
        target.AllowOnly(PrefixParameter, AfterParameter, LimitParameter, ConsistencyParameter, MaxStalenessParameter);
        var limit = DefaultListLimit;
        if (target.Parameter(LimitParameter) is { } text
            && (!int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out limit)
                || limit is < 1 or > KeyValueLimits.MaxListedKeys))
        {
            throw new RequestRefusedException(
                StatusCodes.Status400BadRequest,
                $"limit '{RequestTarget.Truncate(text)}' must be a number from 1 to {KeyValueLimits.MaxListedKeys}");
        }

        var prefix = PercentEncoding.Decode(target.Parameter(PrefixParameter), "prefix", KeyValueLimits.MaxKeyBytes);
        var after = PercentEncoding.Decode(target.Parameter(AfterParameter), "value of 'after'", KeyValueLimits.MaxKeyBytes);
        var query = KeyValueQuery.List(prefix, after, limit).Encode();
        var response = await ReadAsync(context, Read(target, query), deadline, ListCostPerByte);
        if (response is not GatewayResponse.Completed completed)
        {
            await FailureResponse.WriteAsync(context, response, settings);
        }
        else if (KeyValueQueryResult.Decode(completed.Result) is KeyValueQueryResult.KeyList list)
        {
            WriteStateHeaders(context, completed);
            await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, new
            {
                // Keys are percent-encoded as in a URL, because they need not be valid text.
                Keys = list.Entries.Select(static entry => new
                {
                    Key = PercentEncoding.Encode(entry.Key.Span),
                    entry.Version,
                    TtlMs = entry.TimeToLive,
                }),
                list.Truncated,
            });
        }
        else
        {
            await WriteDecodeErrorAsync(context, RaftOutcome.NotDone);
        }
    }

    private async Task PutAsync(HttpContext context)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        var target = Target(context);
        target.AllowOnly(ConditionParser.ExpectParameter, TimeToLiveParameter);
        var key = Key(target);
        var condition = ConditionParser.Read(context.Request.Headers, target);
        var timeToLive = target.Parameter(TimeToLiveParameter) switch
        {
            null => 0,
            "keep" => KeyValueCommand.KeepTimeToLive,
            var text => ParseTimeToLive(text),
        };
        var value = await ValueBodyReader.ReadAsync(context, deadline);
        await WriteAsync(context, KeyValueCommand.Put(key, value, condition) with { TimeToLive = timeToLive }, deadline);
    }

    private async Task RenewAsync(HttpContext context)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        var target = Target(context);
        target.AllowOnly(ConditionParser.ExpectParameter, TimeToLiveParameter);
        if (context.Features.GetRequired<IHttpRequestBodyDetectionFeature>().CanHaveBody)
        {
            throw new RequestRefusedException(
                StatusCodes.Status400BadRequest, "PATCH only renews a key, and takes no body; use PUT to change the value");
        }

        var timeToLive = ParseTimeToLive(target.Parameter(TimeToLiveParameter) ?? string.Empty);
        var condition = ConditionParser.Read(context.Request.Headers, target);
        await WriteAsync(context, KeyValueCommand.Renew(Key(target), timeToLive, condition), deadline);
    }

    private async Task DeleteAsync(HttpContext context)
    {
        var deadline = Deadline.After(settings.RequestTimeout);
        var target = Target(context);
        target.AllowOnly(ConditionParser.ExpectParameter);
        var condition = ConditionParser.Read(context.Request.Headers, target);
        await WriteAsync(context, KeyValueCommand.Delete(Key(target), condition), deadline);
    }

    private async Task WriteAsync(HttpContext context, KeyValueCommand command, Deadline deadline)
    {
        var session = SessionEndpoints.Read(context.Request.Headers);
        var response = await gateway.WriteAsync(
            KeyValueCommandCodec.Encode(command),
            session,
            context.Connection.RemoteIpAddress,
            deadline,
            context.RequestAborted);
        if (response is not GatewayResponse.Completed completed)
        {
            await FailureResponse.WriteAsync(context, response, settings);
            return;
        }

        if (session is { } used)
        {
            quota.OnUsed(used.SessionId);
        }

        var result = KeyValueResult.Decode(completed.Result);
        switch (result?.Kind)
        {
            case KeyValueResultKind.Written:
                context.Response.Headers.ETag = $"\"{result.Version}\"";
                context.Response.Headers[RevisionHeader] = Text(result.Version);
                await JsonResponse.WriteAsync(
                    context,
                    StatusCodes.Status200OK,
                    new
                    {
                        Outcome = JsonResponse.Text(RaftOutcome.Done),
                        result.Version,
                        completed.Term,
                        Replaced = result.Existed,
                    });
                break;
            case KeyValueResultKind.Deleted:
                context.Response.Headers[RevisionHeader] = Text(result.Version);
                await JsonResponse.WriteAsync(
                    context,
                    StatusCodes.Status200OK,
                    new { Outcome = JsonResponse.Text(RaftOutcome.Done), Deleted = result.Existed, completed.Term });
                break;
            case KeyValueResultKind.Committed:
                context.Response.Headers.ETag = $"\"{result.Version}\"";
                await JsonResponse.WriteAsync(
                    context,
                    StatusCodes.Status200OK,
                    new { Outcome = JsonResponse.Text(RaftOutcome.Done), result.Version, completed.Term });
                break;
            case KeyValueResultKind.ConditionFailed when command.Condition.Kind == ConditionKind.None:
                await JsonResponse.ErrorAsync(
                    context, StatusCodes.Status404NotFound, "there is no such key; it may have expired", RaftOutcome.NotDone);
                break;
            case KeyValueResultKind.ConditionFailed:
                if (result.Existed)
                {
                    context.Response.Headers.ETag = $"\"{result.Version}\"";
                }

                await JsonResponse.WriteAsync(
                    context,
                    StatusCodes.Status412PreconditionFailed,
                    new ErrorBody(
                        result.Existed
                            ? $"the condition failed: the key exists with version {result.Version}"
                            : "the condition failed: the key does not exist",
                        JsonResponse.Text(RaftOutcome.NotDone))
                    { Version = result.Version });
                break;
            case KeyValueResultKind.QuotaExceeded:
                await FailureResponse.WriteAsync(context, result.Refusal!, settings);
                break;
            case KeyValueResultKind.Malformed:
                await JsonResponse.ErrorAsync(
                    context,
                    StatusCodes.Status500InternalServerError,
                    $"the state machine failed to decode the command: {result.Reason}; do the servers run different versions?",
                    RaftOutcome.NotDone);
                break;
            default:
                await WriteDecodeErrorAsync(context, RaftOutcome.Unknown);
                break;
        }
    }

    private static Task WriteDecodeErrorAsync(HttpContext context, RaftOutcome outcome) => JsonResponse.ErrorAsync(
        context,
        StatusCodes.Status500InternalServerError,
        "failed to decode the state machine's result; do the servers run different versions?",
        outcome);
}
