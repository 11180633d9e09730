using System.Globalization;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Hosting;
using Raft.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// <c>GET /quota</c> returns the usage and the quota of a key-value store, and <c>PUT /quota?size=256MiB</c> sets the quota.
/// </summary>
/// <param name="send">Sends a <see cref="Read"/> or an <see cref="Apply"/> to the store.</param>
/// <param name="settings">The HTTP settings.</param>
internal sealed class QuotaEndpoints(Func<IRaftRequest, CancellationToken, Task<GatewayResponse>> send, EndpointSettings settings)
{
    private const string DictionaryParameter = "dictionary";
    private const string SizeParameter = "size";

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, QuotaEndpoints> resolve)
    {
        var operated = routes.WithRequiredRole(Role.Read, Role.Operate);
        operated.MapGet("/quota", context => resolve(context).GetAsync(context));
        operated.MapPut("/quota", context => resolve(context).SetAsync(context));
    }

    /// <summary>Returns the endpoints of a group of Raft.Host, all of whose dictionaries share one quota.</summary>
    public static QuotaEndpoints OfGroup(RaftGateway gateway, EndpointSettings settings) => new(
        (request, aborted) => request is Read read
            ? gateway.ReadAsync(read, null, Deadline.After(settings.RequestTimeout), aborted)
            : gateway.AdministerAsync(request, Deadline.After(settings.RequestTimeout), aborted),
        settings);

    /// <summary>
    /// Returns the endpoints of the application's dictionary that the request names. The name selects the group, and
    /// guarantees that the command never reaches another state machine.
    /// </summary>
    public static QuotaEndpoints OfDictionary(HttpContext context, RaftRuntime? runtime)
    {
        var name = Uri.UnescapeDataString(TargetOf(context).Parameter(DictionaryParameter) ?? throw new RequestRefusedException(
            StatusCodes.Status400BadRequest, "the dictionary is missing; name it with ?dictionary=NAME or --dictionary NAME"));
        if (runtime?.Builder.GroupOfDictionary(name) is null)
        {
            throw new RequestRefusedException(
                StatusCodes.Status404NotFound,
                $"this process has no dictionary '{RequestTarget.Truncate(name)}'; use a name that is passed to AddDictionary");
        }

        var client = runtime.ClientOfDictionary(name);
        return new((request, aborted) => SendAsync(client, request, aborted), new EndpointSettings());
    }

    private static RequestTarget TargetOf(HttpContext context) => context.Features.GetRequired<RequestTargetFeature>().Target;

    private static async Task<GatewayResponse> SendAsync(RaftClient client, IRaftRequest request, CancellationToken aborted)
    {
        try
        {
            if (request is Read)
            {
                var read = await client.RequestAsync<ReadResult>(request, null, aborted);
                return new GatewayResponse.Completed(read.Index, 0, RaftGateway.Bytes(read.Result));
            }

            var applied = await client.RequestAsync<Applied>(request, null, aborted);
            return new GatewayResponse.Completed(applied.Index, applied.Term, RaftGateway.Bytes(applied.Result));
        }
        catch (RaftRequestException failed)
        {
            return new GatewayResponse.Failed(failed.Failure);
        }
    }

    private static long ParseSize(string text)
    {
        var shift = text switch
        {
            [.., 'K', 'i', 'B'] => 10,
            [.., 'M', 'i', 'B'] => 20,
            [.., 'G', 'i', 'B'] => 30,
            _ => 0,
        };
        return long.TryParse(shift == 0 ? text : text[..^3], NumberStyles.None, CultureInfo.InvariantCulture, out var number)
            && number > 0 && number <= long.MaxValue >> shift
                ? number << shift
                : throw new RequestRefusedException(
                    StatusCodes.Status400BadRequest,
                    $"the size '{RequestTarget.Truncate(text)}' is invalid; give a positive number of bytes, KiB, MiB or GiB, "
                    + "as in size=256MiB");
    }

    private static Task WriteDecodeErrorAsync(HttpContext context, RaftOutcome outcome) => JsonResponse.ErrorAsync(
        context,
        StatusCodes.Status500InternalServerError,
        "the state machine returned an unexpected result; do the servers run different versions?",
        outcome);

    private async Task GetAsync(HttpContext context)
    {
        TargetOf(context).AllowOnly(DictionaryParameter);
        var response = await send(new Read(KeyValueQuery.Usage().Encode()), context.RequestAborted);
        await (response is not GatewayResponse.Completed completed ? FailureResponse.WriteAsync(context, response, settings)
            : KeyValueQueryResult.Decode(completed.Result) is KeyValueQueryResult.Usage usage
                ? JsonResponse.WriteAsync(
                    context, StatusCodes.Status200OK, new { Keys = usage.KeyCount, usage.UsedBytes, usage.QuotaBytes })
            : WriteDecodeErrorAsync(context, RaftOutcome.NotDone));
    }

    private async Task SetAsync(HttpContext context)
    {
        var target = TargetOf(context);
        target.AllowOnly(DictionaryParameter, SizeParameter);
        var quota = ParseSize(target.Parameter(SizeParameter) ?? string.Empty);
        var response = await send(KeyValueQuota.CreateRequest(quota), context.RequestAborted);
        await (response is not GatewayResponse.Completed completed ? FailureResponse.WriteAsync(context, response, settings)
            : KeyValueResult.Decode(completed.Result)?.Kind == KeyValueResultKind.Committed
                ? JsonResponse.WriteAsync(
                    context, StatusCodes.Status200OK, new { Outcome = JsonResponse.Text(RaftOutcome.Done), QuotaBytes = quota })
            : WriteDecodeErrorAsync(context, RaftOutcome.Unknown));
    }
}
