using System.Runtime.CompilerServices;

namespace Raft;

/// <summary>
/// The typed client of a group. <see cref="RaftClient"/> implements it, and so do the clients of the test kit. The package
/// Raft.Tables adds <c>WatchAsync</c> and <c>FollowAsync</c> for tables.
/// </summary>
public interface IRaftGroup
{
    /// <summary>Replicates a command and returns its handler's result.</summary>
    /// <typeparam name="TResult">The result's type, as the command declares it.</typeparam>
    /// <param name="command">The command. It is copied before this method returns its task.</param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <param name="cancellationToken">Stops waiting. The command may still be applied.</param>
    /// <exception cref="RaftRequestException">
    /// The command failed. <see cref="RaftRequestException.Outcome"/> is <see cref="RaftOutcome.NotDone"/> if it was not applied,
    /// <see cref="RaftOutcome.Unknown"/> if it may have been, and <see cref="RaftOutcome.Done"/> if its result is unavailable.
    /// </exception>
    Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Replicates a command that has no result, and completes once it is applied.</summary>
    /// <inheritdoc cref="ApplyAsync{TResult}(IRaftCommand{TResult}, TimeSpan?, CancellationToken)" path="/param|/exception"/>
    Task ApplyAsync(IRaftCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Replicates a command at most once for a key. A repeat from any process returns the first result, so it is safe after an
    /// unknown outcome. See <see cref="Apply.IdempotencyKey"/>.
    /// </summary>
    /// <typeparam name="TResult">The result's type, as the command declares it.</typeparam>
    /// <param name="command">The command. A repeat must be equal to it.</param>
    /// <param name="idempotencyKey">
    /// 1 to 512 characters, or null for none. If a user chooses the key, prefix it with that user's ID.
    /// </param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <param name="cancellationToken">Stops waiting. The command may still be applied.</param>
    /// <exception cref="RaftRequestException">
    /// The command failed, or the key belongs to another (<see cref="IdempotencyConflict"/>). The outcome describes only this
    /// call, and not earlier ones with the key.
    /// </exception>
    [OverloadResolutionPriority(-1)]
    Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command,
        string? idempotencyKey,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default);

    /// <summary>Replicates a command that has no result at most once for a key.</summary>
    /// <inheritdoc cref="ApplyAsync{T}(IRaftCommand{T}, string, TimeSpan?, CancellationToken)" path="/param|/exception"/>
    [OverloadResolutionPriority(-1)]
    Task ApplyAsync(
        IRaftCommand command, string? idempotencyKey, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

    /// <summary>Runs a query, without appending to the log (dissertation 6.4), and returns its handler's result.</summary>
    /// <typeparam name="TResult">The result's type, as the query declares it.</typeparam>
    /// <param name="query">The query.</param>
    /// <param name="consistency">The required consistency. The default is linearizable.</param>
    /// <param name="timeout">The time limit, including retries. The default is the client's timeout.</param>
    /// <param name="cancellationToken">Stops waiting.</param>
    /// <exception cref="RaftRequestException">
    /// No server could serve the query at the required consistency in time, or its handler threw. It is safe to retry.
    /// </exception>
    Task<TResult> ReadAsync<TResult>(
        IRaftQuery<TResult> query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default);

    /// <summary>Runs a linearizable query, and also returns the revision after which a watch continues its result.</summary>
    /// <inheritdoc cref="ReadAsync" path="/typeparam|/param[@name!='consistency']|/exception"/>
    Task<(TResult Result, long Revision)> ReadWithRevisionAsync<TResult>(
        IRaftQuery<TResult> query, TimeSpan? timeout = null, CancellationToken cancellationToken = default);
}
