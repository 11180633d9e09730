using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Hosting;
using Raft.Messages;
using Raft.Partitions;

namespace Raft.AspNetCore.Endpoints;

/// <summary>
/// <c>GET /outbox</c> lists the undelivered messages of all groups, and <c>DELETE /outbox/{id}</c> drops one. The ID names its
/// group.
/// </summary>
/// <param name="runtime">The builder's groups; null if the application has no builder.</param>
/// <param name="only">The group that the request's path names, if any.</param>
/// <param name="settings">The HTTP settings.</param>
internal sealed partial class OutboxEndpoints(RaftRuntime? runtime, string? only, EndpointSettings settings)
{
    private IEnumerable<GroupDefinition> Groups =>
        runtime?.Builder.Groups.Where(group => group.NewTypedMachine is not null && (only ?? group.Name) == group.Name) ?? [];

    public static void Map(IEndpointRouteBuilder routes, Func<HttpContext, OutboxEndpoints> resolve)
    {
        // An ordering key is the application's data, such as a customer's name, so even the list is for operators.
        var operated = routes.WithRequiredRole(Role.Operate, Role.Operate);
        operated.MapGet("/outbox", context => resolve(context).ListAsync(context));
        operated.MapDelete("/outbox/{id}", context => resolve(context).DropAsync(context));
    }

    [LoggerMessage(Level = LogLevel.Warning, Message = "An operator dropped the undelivered outbox message {Id}")]
    private static partial void LogDropped(ILogger logger, string id);

    private Task ListAsync(HttpContext context) => RespondAsync(context, ListGroupsAsync);

    private Task DropAsync(HttpContext context) => RespondAsync(context, DropMessageAsync);

    private async Task RespondAsync(HttpContext context, Func<HttpContext, Task<object>> run)
    {
        context.Features.GetRequired<RequestTargetFeature>().Target.AllowOnly();
        try
        {
            await JsonResponse.WriteAsync(context, StatusCodes.Status200OK, await run(context));
        }
        catch (RaftRequestException failed)
        {
            await FailureResponse.WriteAsync(context, failed.Failure, settings);
        }
    }

    private async Task<object> ListGroupsAsync(HttpContext context)
    {
        var groups = new List<object>();
        foreach (var group in Groups)
        {
            var (count, first) = group.IsPartitioned
                ? await runtime!.GetPartitionClient(group.Name).ListOutboxAsync(context.RequestAborted)
                : await runtime!.GetClient(group.Name).ListOutboxAsync(context.RequestAborted);
            var next = first.Select(message => new
            {
                Id = message.Id.Format(group.Name),
                SentAt = DateTimeOffset.FromUnixTimeMilliseconds(message.Id.Timestamp),
                message.Type,
                OrderingKey = message.Key,
            });
            groups.Add(new { group.Name, Undelivered = count, Next = next });
        }

        return new { Groups = groups };
    }

    private async Task<object> DropMessageAsync(HttpContext context)
    {
        var text = (string)context.Request.RouteValues["id"]!;
        var id = RaftClient.ParseOutboxId(text);
        var group = Groups.FirstOrDefault(group => id.Format(group.Name) == text && Slots.Exists(id.Slot));
        if (group is not null)
        {
            var client = group.IsPartitioned
                ? runtime!.GetPartitionClient(group.Name).ForSlot(id.Slot)
                : runtime!.GetClient(group.Name);
            if (await client.DropOutboxMessageAsync(text, context.RequestAborted))
            {
                LogDropped(context.RequestServices.GetRequiredService<ILogger<OutboxEndpoints>>(), text);
                return new { Outcome = JsonResponse.Text(Outcome.Done), Dropped = text };
            }
        }

        throw new RequestRefusedException(
            StatusCodes.Status404NotFound,
            "no outbox has this message; it may have been delivered or dropped meanwhile (see 'raftctl outbox list')");
    }
}
