using Raft.Actors.Client;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>The operations that a lock owner performs on a coordination group.</summary>
internal interface ICoordinationGroup
{
    /// <exception cref="RaftRequestException">The command was not applied, or its outcome is unknown.</exception>
    Task<CoordinationResult> ApplyAsync(CoordinationCommand command, TimeSpan timeout, CancellationToken cancellationToken);

    /// <summary>Runs a linearizable query, and returns its serialized result and its revision.</summary>
    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(CoordinationQuery query, CancellationToken cancellationToken);

    /// <summary>Long-polls for about a second for the changes of a key of <see cref="LockChanges"/> after a revision.</summary>
    /// <exception cref="RaftRequestException">The server is unavailable, or no longer has those changes.</exception>
    Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken);
}

/// <summary>The typed reads of a coordination group.</summary>
internal static class CoordinationGroupExtensions
{
    public static async Task<ResourceInfo> InspectAsync(this ICoordinationGroup group, Inspect query, CancellationToken token)
    {
        var (result, revision) = await group.ReadAsync(query, token).ConfigureAwait(false);
        return CoordinationJson.ReadResource(result.Span) with { Revision = revision };
    }
}

/// <summary>An <see cref="ICoordinationGroup"/> that sends its requests through a <see cref="RaftClient"/>.</summary>
internal sealed class CoordinationGroup(RaftClient client) : ICoordinationGroup
{
    /// <inheritdoc />
    public async Task<CoordinationResult> ApplyAsync(
        CoordinationCommand command, TimeSpan timeout, CancellationToken cancellationToken)
    {
        if (command is not Add)
        {
            // A lock only guards a request's changes, so it does not make the request unsafe to repeat.
            CommandScope.Leave();
        }

        // Renewals bypass the client's session, so that the application's pending commands cannot delay them and make locks
        // expire.
        var bytes = CoordinationJson.Write(command);
        var applied = await (command is KeepAlive
            ? client.ApplyIdempotentAsync(bytes, timeout, cancellationToken)
            : client.ApplyAsync(bytes, timeout, cancellationToken)).ConfigureAwait(false);
        return CoordinationJson.ReadResult(BytesOf(applied.Result).Span);
    }

    /// <inheritdoc />
    public async Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(
        CoordinationQuery query, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> bytes = CoordinationJson.Write(query);
        var read = await client.ReadAsync(bytes, ReadConsistency.Linearizable, null, cancellationToken).ConfigureAwait(false);
        return (BytesOf(read.Result), read.Revision);
    }

    /// <inheritdoc />
    public Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken) =>
        client.PollLeaderAsync(after, key, cancellationToken);

    private static ReadOnlyMemory<byte> BytesOf(object? result) => result switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes,
        _ => throw new InvalidOperationException(
            $"The group returned {result?.GetType().ToString() ?? "nothing"} instead of bytes; check that its state machine "
                + "is a Coordinator"),
    };
}
