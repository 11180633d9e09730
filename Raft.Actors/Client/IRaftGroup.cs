namespace Raft;

/// <summary>A strongly typed client of a Raft group.</summary>
/// <typeparam name="TCommand">The command type: bytes, or a type listed in <c>raft.types</c>.</typeparam>
/// <typeparam name="TResult">The type of the results that the state machine returns for commands.</typeparam>
public interface IRaftGroup<in TCommand, TResult>
    where TCommand : notnull
{
    /// <summary>Replicates a command and returns the state machine's result.</summary>
    /// <param name="command">The command to apply.</param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <param name="cancellationToken">Stops waiting. The command may still be applied.</param>
    /// <returns>The state machine's result.</returns>
    /// <exception cref="RaftRequestException">
    /// The command failed; <see cref="RaftRequestException.Outcome"/> tells whether it was not applied or may have been. If
    /// it was applied but its result is not a <typeparamref name="TResult"/>, the outcome is <see cref="Outcome.Done"/>.
    /// </exception>
    Task<TResult> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Runs a read-only query against the state machine (dissertation 6.4).</summary>
    /// <typeparam name="TQueryResult">The type of the query's result.</typeparam>
    /// <param name="query">The query to pass to the state machine.</param>
    /// <param name="consistency">The required consistency. The default is linearizable.</param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <returns>The query's result.</returns>
    /// <exception cref="RaftRequestException">
    /// No server could serve the query at the required consistency in time, the query failed, or its result is not a
    /// <typeparamref name="TQueryResult"/>.
    /// </exception>
    Task<TQueryResult> ReadAsync<TQueryResult>(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default);
}

/// <summary>A strongly typed wrapper around a <see cref="RaftClient"/>. This type is thread-safe.</summary>
/// <typeparam name="TCommand">The command type: bytes, or a type listed in <c>raft.types</c>.</typeparam>
/// <typeparam name="TResult">The type of the results that the state machine returns for commands.</typeparam>
/// <param name="client">The client that sends the requests.</param>
public sealed class RaftGroup<TCommand, TResult>(RaftClient client) : IRaftGroup<TCommand, TResult>
    where TCommand : notnull
{
    /// <inheritdoc />
    public async Task<TResult> ApplyAsync(
        TCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        CastResult<TResult>(
            (await client.ApplyAsync(command, timeout, cancellationToken).ConfigureAwait(false)).Result, Outcome.Done);

    /// <inheritdoc />
    public async Task<TQueryResult> ReadAsync<TQueryResult>(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        CastResult<TQueryResult>(
            (await client.ReadAsync(query, consistency, timeout, cancellationToken).ConfigureAwait(false)).Result,
            Outcome.NotDone);

    internal static T CastResult<T>(object? result, Outcome outcome) => result switch
    {
        T expected => expected,
        null when default(T) is null => default!,
        _ => throw new RaftRequestException(new WrongResultType(typeof(T).ToString(), result?.GetType().ToString(), outcome)),
    };
}
