using System.Globalization;
using System.Text;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;

namespace Raft.AspNetCore.Keys;

/// <summary>A request for the keys of one group. With <c>?dictionary=NAME</c>, all its keys are below <c>NAME/</c>.</summary>
internal sealed class KeyRequest
{
    public const string PrefixParameter = "prefix";
    public const string ConsistencyParameter = "consistency";
    public const string MaxStalenessParameter = "max-staleness-ms";

    private const string DictionaryParameter = "dictionary";

    private KeyRequest(HttpContext context, KeyGroup group)
    {
        Context = context;
        Group = group;
        Target = context.Features.GetRequired<RequestTargetFeature>().Target;
        RenewDeadline();
        Dictionary = ReadDictionaryName(context) is { } name ? Encoding.UTF8.GetBytes($"{name}/") : [];
    }

    public HttpContext Context { get; }

    public KeyGroup Group { get; }

    public RequestTarget Target { get; }

    public Deadline Deadline { get; private set; }

    /// <summary>The bytes that precede each key of the request in the store; empty if it names no dictionary.</summary>
    public byte[] Dictionary { get; }

    /// <summary>Creates an endpoint that reports a failed read or command as an error response.</summary>
    public static RequestDelegate Serve(KeyGroupResolver resolve, Func<KeyRequest, Task> endpoint) => async context =>
    {
        var group = await resolve(context);
        try
        {
            await endpoint(new KeyRequest(context, group));
        }
        catch (KeyRequestException failed)
        {
            await FailureResponse.WriteAsync(context, failed.Response, group.Settings);
        }
    };

    public static RequestRefusedException Invalid(string reason) => new(StatusCodes.Status400BadRequest, reason);

    public static KeyRequestException Undecodable(RaftOutcome outcome, string what = "the state machine's result") =>
        new(new GatewayResponse.NoResponse(
            $"failed to decode {what}; do the servers run different versions?", outcome, TimedOut: false));

    public static string? ReadDictionaryName(HttpContext context)
    {
        if (context.Features.GetRequired<RequestTargetFeature>().Target.Parameter(DictionaryParameter) is not { } text)
        {
            return null;
        }

        var name = PercentEncoding.Decode(text, DictionaryParameter, KeyValueLimits.MaxKeyBytes);
        return name.Length > 0 && !name.Contains((byte)'/') && System.Text.Unicode.Utf8.IsValid(name)
            ? Encoding.UTF8.GetString(name)
            : throw Invalid($"the dictionary '{RequestTarget.Truncate(text)}' is invalid; give a name in UTF-8, without a slash");
    }

    public static string Text(long number) => number.ToString(CultureInfo.InvariantCulture);

    /// <inheritdoc cref="RequestTarget.AllowOnly" />
    public void AllowOnly(params ReadOnlySpan<string> names) => Target.AllowOnly([.. names, DictionaryParameter]);

    /// <summary>Refuses a condition that the endpoint would ignore.</summary>
    public void RefuseConditionHeaders()
    {
        if (Context.Request.Headers is { IfMatch.Count: > 0 } or { IfNoneMatch.Count: > 0 })
        {
            throw Invalid("this request takes neither If-Match nor If-None-Match; put the condition into a transaction");
        }
    }

    /// <summary>Starts the timeout again, for a request that sends many reads and commands.</summary>
    public void RenewDeadline() => Deadline = Deadline.After(Group.Settings.RequestTimeout);

    /// <summary>Returns the stored form of the key in the request's path or query.</summary>
    public byte[] ReadKey() => Target.Key is { } text && Decode(text, "key") is { Length: > 0 } key
        ? key
        : throw Invalid("the key is missing or empty; give one of at least one byte, as in /kv?key=KEY");

    public byte[] ReadPrefix() => Decode(Target.Parameter(PrefixParameter), PrefixParameter);

    /// <summary>Returns the stored form of a percent-encoded key or prefix.</summary>
    public byte[] Decode(string? text, string partName, bool isInUrl = true)
    {
        var bytes = PercentEncoding.Decode(text, partName, KeyValueLimits.MaxKeyBytes - Dictionary.Length, isInUrl);
        return Dictionary is [] ? bytes : [.. Dictionary, .. bytes];
    }

    /// <summary>Returns a stored key as the client writes it in a URL.</summary>
    public string Encode(ReadOnlyMemory<byte> key) => PercentEncoding.Encode(key.Span[Dictionary.Length..]);

    public bool HasFlag(string name) => Target.Parameter(name) switch
    {
        null or "false" => false,
        "true" => true,
        _ => throw Invalid($"the parameter '{name}' must be true or false"),
    };

    public Task RespondAsync(object body) => JsonResponse.WriteAsync(Context, StatusCodes.Status200OK, body);

    /// <summary>
    /// Runs a read under the concurrency limit, and holds its permit until memory for the result has been reserved.
    /// </summary>
    /// <param name="query">The query.</param>
    /// <param name="costPerByte">The bytes of memory that the response needs for each byte of the result.</param>
    /// <exception cref="KeyRequestException">The read failed.</exception>
    public async Task<(T Result, GatewayResponse.Completed State)> ReadAsync<T>(KeyValueQuery query, int costPerByte = 0)
        where T : KeyValueQueryResult
    {
        var consistency = ReadConsistencyLevel();
        var read = new Read(query.Encode(), consistency)
        {
            MaxStaleness = ReadMaxStaleness(consistency),
            Timeout = Group.Settings.RequestTimeout,
        };
        using var permit = await Group.ReadLimiter.WaitAsync(consistency, Deadline, Context.RequestAborted);
        var completed = Require(await Group.ReadAsync(Context, read, Deadline));
        if (costPerByte > 0)
        {
            Context.Features.Get<RequestMemory>()?.Reserve((long)completed.Result.Length * costPerByte);
        }

        return (KeyValueQueryResult.Decode(completed.Result) as T ?? throw Undecodable(RaftOutcome.NotDone), completed);
    }

    /// <summary>Reads a page of keys with their values and deadlines.</summary>
    /// <inheritdoc cref="ReadAsync" />
    public async Task<(KeyValueQueryResult.Range Result, GatewayResponse.Completed State)> ReadRangeAsync(
        KeyValueQuery query, int costPerByte = 0)
    {
        var (range, state) = await ReadAsync<KeyValueQueryResult.Range>(query with { WantsDeadlines = true }, costPerByte);

        // COMPAT(0.4.0): its servers ignore the limit of such a query.
        var isTooLong = range.Entries.Length > query.Limit;
        return (isTooLong ? range with { Entries = range.Entries[..query.Limit], Truncated = true } : range, state);
    }

    public void WriteStateHeaders(GatewayResponse.Completed state)
    {
        Context.Response.Headers[KeyHeaders.AppliedRevision] = Text(state.Index);
        if (state.Staleness is { } staleness)
        {
            Context.Response.Headers[KeyHeaders.Staleness] = Text((long)Math.Ceiling(staleness.TotalMilliseconds));
        }
    }

    /// <summary>Applies the request's only command, and returns its result and its term.</summary>
    /// <exception cref="KeyRequestException">The command failed for another reason than its condition.</exception>
    public async Task<(KeyValueResult Result, long Term)> WriteAsync(Apply apply) =>
        ReadResult(await Group.WriteAsync(Context, apply, Deadline));

    /// <summary>Applies a command outside of the client's session.</summary>
    /// <inheritdoc cref="WriteAsync" />
    public async Task<KeyValueResult> ApplyAsync(Apply apply) =>
        ReadResult(await Group.ApplyAsync(Context, apply, Deadline)).Result;

    private static GatewayResponse.Completed Require(GatewayResponse response) =>
        response as GatewayResponse.Completed ?? throw new KeyRequestException(response);

    private static (KeyValueResult Result, long Term) ReadResult(GatewayResponse response)
    {
        var completed = Require(response);
        return KeyValueResult.Decode(completed.Result) switch
        {
            null => throw Undecodable(RaftOutcome.Unknown),
            { LacksExpiryChoice: true } => throw new RequestRefusedException(
                StatusCodes.Status409Conflict,
                "nothing was written: a key expires, and its conditional write does not say what becomes of its time; give a "
                + "time to live, or else 'keep' or 'permanent' (in ttl-ms, in raftctl's --ttl, or in a transaction's 'ttl')"),
            { Kind: KeyValueResultKind.Malformed } refused =>
                throw Undecodable(RaftOutcome.NotDone, $"the command: {refused.Reason}"),
            { Refusal: { } exceeded } => throw new KeyRequestException(new GatewayResponse.Failed(exceeded)),
            var result => (result, completed.Term),
        };
    }

    private ReadConsistency ReadConsistencyLevel() => Target.Parameter(ConsistencyParameter) switch
    {
        null or "linearizable" => ReadConsistency.Linearizable,
        "follower" => ReadConsistency.Follower,
        "lease" => ReadConsistency.Lease,
        "bounded" => ReadConsistency.Bounded,
        "stale" => ReadConsistency.Stale,
        var other => throw Invalid(
            $"consistency '{RequestTarget.Truncate(other)}' is unknown; use linearizable, follower, lease, bounded or stale"),
    };

    private TimeSpan? ReadMaxStaleness(ReadConsistency consistency)
    {
        if (Target.Parameter(MaxStalenessParameter) is not { } text)
        {
            return null;
        }

        return consistency == ReadConsistency.Bounded
            && int.TryParse(text, NumberStyles.None, CultureInfo.InvariantCulture, out var milliseconds)
            ? TimeSpan.FromMilliseconds(milliseconds)
            : throw Invalid(
                $"{MaxStalenessParameter} '{RequestTarget.Truncate(text)}' must be a number of milliseconds, and requires "
                + "consistency=bounded");
    }
}

/// <summary>A read or a command of a <see cref="KeyRequest"/> has failed.</summary>
internal sealed class KeyRequestException(GatewayResponse response) : Exception("a request for keys failed")
{
    public GatewayResponse Response => response;
}
