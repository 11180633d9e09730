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
    /// <inheritdoc cref="ApplyAsync{TResult}" path="/param|/exception"/>
    Task ApplyAsync(IRaftCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default);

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
