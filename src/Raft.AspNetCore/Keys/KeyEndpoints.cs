using System.Globalization;
using Microsoft.AspNetCore.Http.Features;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>The endpoints for one key: <c>/kv/{key}</c>, or <c>/kv?key=</c>.</summary>
internal static class KeyEndpoints
{
    private const string TimeToLiveParameter = "ttl-ms";
    private const string AddParameter = "add";
    private const int ChunkBytes = 64 * 1024;

    public static async Task GetAsync(KeyRequest request)
    {
        request.AllowOnly(KeyRequest.ConsistencyParameter, KeyRequest.MaxStalenessParameter);
        var key = request.ReadKey();
        var ifMatch = request.Context.Request.Headers.IfMatch;
        var condition = ifMatch.Count > 0 ? ConditionParser.IfMatch(ifMatch) : KeyValueCondition.Present;
        var (value, state) = await request.ReadAsync<KeyValueQueryResult.Value>(KeyValueQuery.Get(key), costPerByte: 1);
        var context = request.Context;
        request.WriteStateHeaders(state);
        if (!value.Exists)
        {
            await WriteMissingKeyAsync(request, key);
            return;
        }

        if (condition.Kind == ConditionKind.Version && condition.Version != value.Version)
        {
            await WriteConditionErrorAsync(context, exists: true, value.Version);
            return;
        }

        WriteVersionHeaders(context, value.Version);
        if (value.TimeToLive is { } timeToLive)
        {
            context.Response.Headers[KeyHeaders.TimeToLive] = KeyRequest.Text(timeToLive);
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

    public static async Task PutAsync(KeyRequest request)
    {
        request.AllowOnly(ConditionParser.ExpectParameter, TimeToLiveParameter);
        var key = request.ReadKey();
        var condition = ConditionParser.Read(request.Context.Request.Headers, request.Target);
        var time = request.Target.Parameter(TimeToLiveParameter);
        var timeToLive = time switch
        {
            null or KeyLine.Permanent => 0,
            KeyLine.Keep => KeyValueCommand.KeepTimeToLive,
            _ => ParseTimeToLive(time),
        };
        var value = await ValueBodyReader.ReadAsync(request.Context, request.Deadline);
        var put = KeyValueCommand.Put(key, value, condition) with
        {
            TimeToLive = timeToLive,
            IsPermanent = time == KeyLine.Permanent,
        };
        await RequireValidAsync(request, put);
        await WriteAsync(request, put);
    }

    public static Task RenewAsync(KeyRequest request)
    {
        request.AllowOnly(ConditionParser.ExpectParameter, TimeToLiveParameter);
        RefuseBody(request, "PATCH only renews a key, and takes no body; use PUT to change the value");
        var timeToLive = ParseTimeToLive(request.Target.Parameter(TimeToLiveParameter) ?? string.Empty);
        var condition = ConditionParser.Read(request.Context.Request.Headers, request.Target);
        return WriteAsync(request, KeyValueCommand.Renew(request.ReadKey(), timeToLive, condition));
    }

    public static Task DeleteAsync(KeyRequest request)
    {
        request.AllowOnly(ConditionParser.ExpectParameter);
        var condition = ConditionParser.Read(request.Context.Request.Headers, request.Target);
        return WriteAsync(request, KeyValueCommand.Delete(request.ReadKey(), condition));
    }

    public static async Task IncrementAsync(KeyRequest request)
    {
        request.AllowOnly(AddParameter, TimeToLiveParameter);
        request.RefuseConditionHeaders();
        RefuseBody(request, "POST adds the parameter 'add' to a number, and takes no body; use PUT to write a value");
        var text = request.Target.Parameter(AddParameter) ?? string.Empty;
        if (!long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var delta))
        {
            throw KeyRequest.Invalid(
                $"{AddParameter} '{RequestTarget.Truncate(text)}' must be a 64-bit integer, as in POST /kv/hits?add=1; use PUT "
                + "to write a value");
        }

        var key = request.ReadKey();
        var timeToLive = request.Target.Parameter(TimeToLiveParameter) is { } time ? ParseTimeToLive(time) : 0;
        await RequireValidAsync(request, KeyValueCommand.Put(key, KeyIncrement.Format(1)));
        var (min, max) = request.Group.RangeOf(key);
        var (result, term) = await request.WriteAsync(new Apply(new KeyIncrement(key, delta, timeToLive, min, max).Encode()));
        if (result.Kind != KeyValueResultKind.Incremented)
        {
            throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                result.Kind == KeyValueResultKind.NotANumber
                    ? "the key's value is not a 64-bit integer; write a number to it, or delete it"
                    : $"adding {text} would take the key out of its range, {KeyRequest.Text(min)} to {KeyRequest.Text(max)}; "
                        + "write another number to it, or delete it");
        }

        WriteVersionHeaders(request.Context, result.Version);
        await request.RespondAsync(new KeyIncremented(result.Number, result.TimeToLive, result.Version, term));
    }

    private static long ParseTimeToLive(string text) =>
        long.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
        && milliseconds is > 0 and <= KeyValueLimits.MaxTimeToLive
            ? milliseconds
            : throw KeyRequest.Invalid(
                $"{TimeToLiveParameter} '{RequestTarget.Truncate(text)}' must be a number of milliseconds from 1 to "
                + $"{KeyValueLimits.MaxTimeToLive} (3,650 days); a PUT also takes 'keep' or 'permanent'");

    private static void RefuseBody(KeyRequest request, string reason)
    {
        if (request.Context.Features.Get<IHttpRequestBodyDetectionFeature>() is { CanHaveBody: true })
        {
            throw KeyRequest.Invalid(reason);
        }
    }

    private static async Task RequireValidAsync(KeyRequest request, KeyValueCommand put)
    {
        if (await request.Group.FindInvalidAsync([put], request.Context.RequestAborted) is { } invalid)
        {
            throw KeyRequest.Invalid(invalid.Reason);
        }
    }

    private static bool LacksDictionary(KeyRequest request, ReadOnlySpan<byte> key) =>
        request.Group.Dictionaries is not null && !key.Contains((byte)'/');

    private static Task WriteMissingKeyAsync(KeyRequest request, ReadOnlyMemory<byte> key)
    {
        var remedy = LacksDictionary(request, key.Span) ? $"; {DictionaryGroup.NamingRemedy}" : null;
        return JsonResponse.ErrorAsync(
            request.Context, StatusCodes.Status404NotFound, $"there is no such key{remedy}", RaftOutcome.Done);
    }

    private static void WriteVersionHeaders(HttpContext context, long version)
    {
        context.Response.Headers.ETag = $"\"{version}\"";
        context.Response.Headers[KeyHeaders.Revision] = KeyRequest.Text(version);
    }

    private static async Task WriteAsync(KeyRequest request, KeyValueCommand command)
    {
        var context = request.Context;
        var (result, term) = await request.WriteAsync(PermanentPuts.CreateRequest(command));
        switch (result.Kind)
        {
            case KeyValueResultKind.Written:
                WriteVersionHeaders(context, result.Version);
                await request.RespondAsync(new KeyWritten(result.Version, term, Replaced: result.Existed));
                break;
            case KeyValueResultKind.Deleted when !result.Existed && LacksDictionary(request, command.Key.Span):
                await WriteMissingKeyAsync(request, command.Key);
                break;
            case KeyValueResultKind.Deleted:
                context.Response.Headers[KeyHeaders.Revision] = KeyRequest.Text(result.Version);
                await request.RespondAsync(new KeyDeleted(result.Existed, term));
                break;
            case KeyValueResultKind.Committed:
                context.Response.Headers.ETag = $"\"{result.Version}\"";
                await request.RespondAsync(new KeyWritten(result.Version, term));
                break;
            case KeyValueResultKind.ConditionFailed when command.Condition.Kind == ConditionKind.None:
                await JsonResponse.ErrorAsync(
                    context, StatusCodes.Status404NotFound, "there is no such key; it may have expired", RaftOutcome.NotDone);
                break;
            case KeyValueResultKind.ConditionFailed:
                await WriteConditionErrorAsync(context, result.Existed, result.Version);
                break;
            default:
                throw KeyRequest.Undecodable(RaftOutcome.Unknown);
        }
    }

    private static Task WriteConditionErrorAsync(HttpContext context, bool exists, long version)
    {
        if (exists)
        {
            context.Response.Headers.ETag = $"\"{version}\"";
        }

        var state = exists ? $"exists with version {version}" : "does not exist";
        var body = new ErrorBody($"the condition failed: the key {state}", JsonResponse.Text(RaftOutcome.NotDone));
        return JsonResponse.WriteAsync(context, StatusCodes.Status412PreconditionFailed, body with { Version = version });
    }
}
