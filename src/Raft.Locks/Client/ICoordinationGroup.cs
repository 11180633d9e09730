using Raft.Actors.Client;
using Raft.Locks.Messages;

namespace Raft.Locks.Client;

/// <summary>The operations that a lock owner performs on a coordination group.</summary>
internal interface ICoordinationGroup
{
    /// <summary>Whether callers must continue on the thread that delivers their response, as in the simulation.</summary>
    bool IsSingleThreaded => false;

    /// <exception cref="RaftRequestException">The command was not applied, or its outcome is unknown.</exception>
    Task<CoordinationResult> ApplyAsync(CoordinationCommand command, TimeSpan timeout, CancellationToken cancellationToken);

    /// <exception cref="RaftRequestException">The group did not respond.</exception>
    Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellationToken);

    /// <summary>Long-polls for about a second for the changes of a key of <see cref="LockChanges"/> after a revision.</summary>
    /// <exception cref="RaftRequestException">The server is unavailable, or no longer has those changes.</exception>
    Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken);
}

/// <summary>An <see cref="ICoordinationGroup"/> that sends its requests through a <see cref="RaftClient"/>.</summary>
internal sealed class CoordinationGroup(RaftClient client) : ICoordinationGroup
{
    /// <inheritdoc />
    public bool IsSingleThreaded => client.Environment.IsSingleThreaded;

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
        return CoordinationJson.ReadResult(BytesOf(applied.Result));
    }

    /// <inheritdoc />
    public async Task<ResourceInfo> InspectAsync(string name, CancellationToken cancellationToken)
    {
        ReadOnlyMemory<byte> query = CoordinationJson.Write(new Inspect(name));
        var read = await client.ReadAsync(query, ReadConsistency.Linearizable, null, cancellationToken).ConfigureAwait(false);
        return CoordinationJson.ReadResource(BytesOf(read.Result)) with { Revision = read.Revision };
    }

    /// <inheritdoc />
    public Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken cancellationToken) =>
        client.PollLeaderAsync(after, key, cancellationToken);

    private static ReadOnlySpan<byte> BytesOf(object? result) => result switch
    {
        byte[] bytes => bytes,
        ReadOnlyMemory<byte> bytes => bytes.Span,
        _ => throw new InvalidOperationException(
            $"The group returned {result?.GetType().ToString() ?? "nothing"} instead of bytes; check that its state machine "
                + "is a Coordinator"),
    };
}
