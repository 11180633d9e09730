using Raft.Actors.Protocol.Serialization;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Messages;
using Raft.Partitions;

namespace Raft.AspNetCore.Endpoints;

/// <summary>A group with an outbox, whether it is partitioned or not.</summary>
internal sealed record OutboxGroup(
    string Name, Func<CancellationToken, Task<(int Count, List<OutboxListEntry> First)>> ListAsync,
    Func<int, RaftClient> ClientOfSlot)
{
    public static OutboxGroup Of(string name, RaftClient client) => new(name, client.ListOutboxAsync, _ => client);

    public static OutboxGroup Of(string name, PartitionClient client) => new(name, client.ListOutboxAsync, client.ForSlot);
}

/// <summary>
/// <c>GET /outbox</c> lists the undelivered messages of all groups, and <c>DELETE /outbox/{id}</c> drops one. The ID names its
/// group.
/// </summary>
/// <param name="groups">The groups with an outbox, or the one that the request's path names.</param>
/// <param name="settings">The HTTP settings.</param>
internal sealed partial class OutboxEndpoints(IReadOnlyList<OutboxGroup> groups, EndpointSettings settings)
{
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
        var listed = new List<object>();
        foreach (var group in groups)
        {
            var (count, first) = await group.ListAsync(context.RequestAborted);
            var next = first.Select(message => new
            {
                Id = message.Id.Format(group.Name),
                SentAt = DateTimeOffset.FromUnixTimeMilliseconds(message.Id.Timestamp),
                message.Type,
                OrderingKey = message.Key,
            });
            listed.Add(new { group.Name, Undelivered = count, Next = next });
        }

        return new { Groups = listed };
    }

    private async Task<object> DropMessageAsync(HttpContext context)
    {
        var text = (string)context.Request.RouteValues["id"]!;
        var id = RaftClient.ParseOutboxId(text);
        var group = groups.FirstOrDefault(group => id.Format(group.Name) == text && Slots.Exists(id.Slot));
        if (group is not null && await group.ClientOfSlot(id.Slot).DropOutboxMessageAsync(text, context.RequestAborted))
        {
            LogDropped(context.RequestServices.GetRequiredService<ILogger<OutboxEndpoints>>(), text);
            return new { Outcome = JsonResponse.Text(Outcome.Done), Dropped = text };
        }

        throw new RequestRefusedException(
            StatusCodes.Status404NotFound,
            "no outbox has this message; it may have been delivered or dropped meanwhile (see 'raftctl outbox list')");
    }
}
