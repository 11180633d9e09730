using System.Net;
using Raft.Actors.Client;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>A group that gives out locks, as one HTTP client sees it.</summary>
/// <param name="gateway">The way to this server's node.</param>
/// <param name="client">The client's address.</param>
/// <param name="deadline">When all of the client's request must be answered.</param>
internal sealed class LockGroup(RaftGateway gateway, IPAddress? client, Deadline deadline) : ICoordinationGroup
{
    /// <exception cref="GatewayFailureException">The command was not applied, or that is not known.</exception>
    public async Task<CoordinationAnswer> ApplyAsync(
        CoordinationCommand command, TimeSpan timeout, CancellationToken cancellation) =>
        CoordinationJson.ReadAnswer(Carried(await gateway.WriteAsync(
            CoordinationJson.Write(command), session: null, client, deadline.AtMost(timeout), cancellation)));

    /// <exception cref="GatewayFailureException">There was no answer.</exception>
    public async Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellation)
    {
        ReadOnlyMemory<byte> query = CoordinationJson.Write(new Inspect(name));
        return CoordinationJson.ReadResource(
            Carried(await gateway.ReadAsync(new Read(query), client, deadline, cancellation)));
    }

    private static ReadOnlySpan<byte> Carried(GatewayAnswer answer) => answer is GatewayAnswer.Carried carried
        ? carried.Result.Span
        : throw new GatewayFailureException(answer);
}

/// <summary>The slot of a partitioned group that holds one lock, as one HTTP request sees it.</summary>
internal sealed class PartitionedLockGroup(RaftClient slot, Deadline deadline) : ICoordinationGroup
{
    private readonly CoordinationGroup _group = new(slot);

    /// <exception cref="GatewayFailureException">The command was not applied, or that is not known.</exception>
    public Task<CoordinationAnswer> ApplyAsync(CoordinationCommand command, TimeSpan timeout, CancellationToken cancellation) =>
        TranslateAsync(_group.ApplyAsync(command, deadline.AtMost(timeout).Remaining, cancellation));

    /// <exception cref="GatewayFailureException">There was no response.</exception>
    public Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellation) =>
        TranslateAsync(_group.InspectAsync(name, cancellation));

    private static async Task<T> TranslateAsync<T>(Task<T> request)
    {
        try
        {
            return await request;
        }
        catch (RaftRequestException failed)
        {
            throw new GatewayFailureException(new GatewayAnswer.Failed(failed.Failure));
        }
    }
}

/// <summary>Raft refused a request, or does not know its outcome.</summary>
internal sealed class GatewayFailureException(GatewayAnswer answer) : Exception(answer.ToString())
{
    /// <summary>Its answer.</summary>
    public GatewayAnswer Answer { get; } = answer;
}
