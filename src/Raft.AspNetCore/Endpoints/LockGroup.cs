using System.Net;
using Raft.Actors.Protocol;
using Raft.AspNetCore.Gateway;
using Raft.AspNetCore.Requests;
using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;

namespace Raft.AspNetCore.Endpoints;

/// <summary>Sends one HTTP request's commands and queries to a lock group.</summary>
/// <param name="gateway">The gateway to the local node.</param>
/// <param name="client">The HTTP client's address.</param>
/// <param name="deadline">The deadline of the whole HTTP request.</param>
internal sealed class LockGroup(RaftGateway gateway, IPAddress? client, Deadline deadline) : ICoordinationGroup
{
    /// <summary>Applies a coordination command.</summary>
    /// <exception cref="GatewayFailureException">The command was not applied, or its outcome is unknown.</exception>
    public async Task<CoordinationResult> ApplyAsync(
        CoordinationCommand command, TimeSpan timeout, CancellationToken cancellationToken) =>
        CoordinationJson.ReadResult(ResultOrThrow(await gateway.WriteAsync(
            CoordinationJson.Write(command), session: null, client, deadline.AtMost(timeout), cancellationToken)).Span);

    /// <summary>Runs a query.</summary>
    /// <exception cref="GatewayFailureException">The read failed or timed out.</exception>
    public async Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(
        CoordinationQuery query, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> bytes = CoordinationJson.Write(query);
        var response = await gateway.ReadAsync(new Read(bytes), client, deadline, cancellationToken);
        return (ResultOrThrow(response), ((GatewayResponse.Completed)response).Index);
    }

    /// <inheritdoc />
    public Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken) =>
        gateway.PollLeaderAsync(after, key, cancellationToken);

    private static ReadOnlyMemory<byte> ResultOrThrow(GatewayResponse response) =>
        response is GatewayResponse.Completed completed ? completed.Result : throw new GatewayFailureException(response);
}

/// <summary>A request to Raft was rejected, or its outcome is unknown.</summary>
internal sealed class GatewayFailureException(GatewayResponse response) : Exception(response.ToString())
{
    /// <summary>The gateway response that describes the failure.</summary>
    public GatewayResponse Response { get; } = response;
}
