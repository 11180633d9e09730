using System.Runtime.CompilerServices;

namespace Raft;

/// <summary>
/// The typed client of a group, or of one hash slot of a partitioned group. <see cref="RaftClient"/> implements it, and so do the
/// clients of the test kit.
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

    /// <summary>Streams the committed changes of a table's rows, in order and without gaps, even if servers fail.</summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
    /// <param name="table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
    /// <param name="after">
    /// A revision from <see cref="ReadWithRevisionAsync"/> or <see cref="Change{TKey, TRow}.ResumeAfter"/>. By default the watch
    /// begins when the stream is first enumerated.
    /// </param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>A stream that ends only by cancellation or with an exception.</returns>
    /// <exception cref="RaftRequestException">
    /// The next changes are no longer available, so read the state anew (<see cref="ChangesCompacted"/>); there is no such table
    /// (<see cref="InvalidRequest"/>); a row has another type (<see cref="WrongResultType"/>); or no server has responded in
    /// time.
    /// </exception>
    IAsyncEnumerable<Change<TKey, TRow>> WatchAsync<TKey, TRow>(
        string table, long? after = null, CancellationToken cancellationToken = default);

    /// <summary>
    /// Streams a table's rows: first as they are, and then after each command that changes them. When changes are no longer
    /// available, as after a restore, it reads the rows anew and reports the difference. It keeps them in this process's memory.
    /// </summary>
    /// <typeparam name="TKey">The type of the table's keys.</typeparam>
    /// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
    /// <param name="table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
    /// <param name="range">Narrows the keys, as in <c>rows => rows.Prefix(customer)</c>. The default is all rows.</param>
    /// <param name="cancellationToken">Ends the stream.</param>
    /// <returns>A stream that ends only by cancellation or with an exception.</returns>
    /// <exception cref="RaftRequestException">
    /// There is no such table (<see cref="InvalidRequest"/>); a row has another type (<see cref="WrongResultType"/>); or the
    /// rows could not be kept current for <see cref="RaftClientSettings.WatchTimeout"/> (<see cref="DeadlineExceeded"/>).
    /// </exception>
    IAsyncEnumerable<TableUpdate<TKey, TRow>> FollowAsync<TKey, TRow>(
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TRow : notnull;
}

/// <summary>A committed change of a table's row.</summary>
/// <typeparam name="TKey">The key's type.</typeparam>
/// <typeparam name="TRow">The row's type.</typeparam>
/// <param name="Key">The row's key.</param>
/// <param name="Value">The new row; the type's default if it was removed.</param>
/// <param name="IsRemoved">Whether the row was removed.</param>
/// <param name="Revision">The revision of the command. All its changes share it, and arrive in the order of their keys.</param>
public sealed record Change<TKey, TRow>(TKey Key, TRow? Value, bool IsRemoved, long Revision)
{
    /// <summary>
    /// The revision to save once this change is processed. A watch after it misses nothing, and repeats only changes of the same
    /// command.
    /// </summary>
    public long ResumeAfter { get; init; } = Revision;
}

/// <summary>A state that a table, or a range of it, has had.</summary>
/// <typeparam name="TKey">The type of the keys.</typeparam>
/// <typeparam name="TRow">The type of the rows.</typeparam>
/// <param name="Rows">All rows, in the range's order. Later updates leave them as they are, but share unchanged objects.</param>
/// <param name="Changes">The difference from the previous update; in the first, all rows.</param>
/// <param name="Revision">The revision of that state.</param>
public sealed record TableUpdate<TKey, TRow>(
    IReadOnlyDictionary<TKey, TRow> Rows, IReadOnlyList<Change<TKey, TRow>> Changes, long Revision);
