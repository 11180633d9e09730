using System.Globalization;
using Raft.AspNetCore.Contracts;
using Raft.AspNetCore.Requests;
using Raft.Collections.StateMachine;
using Raft.Messages;

namespace Raft.AspNetCore.Keys;

/// <summary>
/// <c>GET /quota</c> returns the usage and the quota of a key-value store, and <c>PUT /quota?size=256MiB</c> sets the quota.
/// </summary>
internal static class QuotaEndpoints
{
    private const string SizeParameter = "size";

    public static void Map(IEndpointRouteBuilder routes, KeyGroupResolver resolve)
    {
        var operated = routes.WithRequiredRole(Role.Read, Role.Operate);
        operated.MapGet("/quota", KeyRequest.Serve(resolve, GetAsync));
        operated.MapPut("/quota", KeyRequest.Serve(resolve, SetAsync));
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

    private static async Task GetAsync(KeyRequest request)
    {
        request.AllowOnly();
        var (usage, _) = await request.ReadAsync<KeyValueQueryResult.Usage>(KeyValueQuery.Usage());
        await request.RespondAsync(new QuotaView(usage.KeyCount, usage.UsedBytes, usage.QuotaBytes));
    }

    private static async Task SetAsync(KeyRequest request)
    {
        request.AllowOnly(SizeParameter);
        var quota = ParseSize(request.Target.Parameter(SizeParameter) ?? string.Empty);
        await request.ApplyAsync(KeyValueQuota.CreateRequest(quota));
        await request.RespondAsync(new QuotaResult(quota));
    }
}
