using System.Net;
using Raft.Actors.Client;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Sends one HTTP request's commands and queries to a lock group.</summary>
/// <param name="gateway">The gateway to the local node.</param>
/// <param name="client">The HTTP client's address.</param>
/// <param name="deadline">The deadline of the whole HTTP request.</param>
internal sealed class LockGroup(RaftGateway gateway, IPAddress? client, Deadline deadline) : ICoordinationGroup
{
    /// <summary>Applies a coordination command.</summary>
    /// <exception cref="GatewayFailureException">The command was not applied, or its outcome is unknown.</exception>
    public async Task<CoordinationAnswer> ApplyAsync(
        CoordinationCommand command, TimeSpan timeout, CancellationToken cancellation) =>
        CoordinationJson.ReadAnswer(Carried(await gateway.WriteAsync(
            CoordinationJson.Write(command), session: null, client, deadline.AtMost(timeout), cancellation)));

    /// <summary>Reads a resource's holders and waiters.</summary>
    /// <exception cref="GatewayFailureException">The read failed or timed out.</exception>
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

/// <summary>Sends one HTTP request's commands and queries to the slot of a partitioned group that holds its lock.</summary>
internal sealed class PartitionedLockGroup(RaftClient slot, Deadline deadline) : ICoordinationGroup
{
    private readonly CoordinationGroup _group = new(slot);

    /// <summary>Applies a coordination command.</summary>
    /// <exception cref="GatewayFailureException">The command was not applied, or its outcome is unknown.</exception>
    public Task<CoordinationAnswer> ApplyAsync(CoordinationCommand command, TimeSpan timeout, CancellationToken cancellation) =>
        TranslateAsync(_group.ApplyAsync(command, deadline.AtMost(timeout).Remaining, cancellation));

    /// <summary>Reads a resource's holders and waiters.</summary>
    /// <exception cref="GatewayFailureException">The read failed or timed out.</exception>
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

/// <summary>A request to Raft was rejected, or its outcome is unknown.</summary>
internal sealed class GatewayFailureException(GatewayAnswer answer) : Exception(answer.ToString())
{
    /// <summary>The gateway response that describes the failure.</summary>
    public GatewayAnswer Answer { get; } = answer;
}
