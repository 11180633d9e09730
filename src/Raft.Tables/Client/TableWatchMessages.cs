using System.Runtime.CompilerServices;
using Raft.Actors.Client;
using Raft.Tables.Client;

namespace Raft.Messages;

/// <summary>
/// Subscribes an actor to every committed change of a table's rows, in order and without gaps, even if servers fail. Send it to
/// <see cref="RaftClient.Actor"/>. To begin with the current rows, send <see cref="FollowTable{TKey, TRow}"/> instead.
/// </summary>
/// <typeparam name="TKey">The type of the table's keys.</typeparam>
/// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
/// <param name="Subscriber">A local actor. The watch ends when it stops.</param>
/// <param name="Table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
/// <param name="From">
/// The first revision to report, such as a saved <see cref="RowsChanged{TKey, TRow}.Next"/>. The default, 0, reports the changes
/// from now on.
/// </param>
/// <remarks>
/// The subscriber receives <see cref="WatchStarted"/> once the watch has its position, and then
/// <see cref="RowsChanged{TKey, TRow}"/> messages. It must respond to each with <see cref="ContinueWatch"/>. If the watch cannot
/// start or go on, the subscriber receives <see cref="WatchEnded"/>. A request of the same type with the same subscriber and
/// table replaces the earlier watch.
/// </remarks>
public sealed record WatchTable<TKey, TRow>(IActorRef Subscriber, string Table, long From = 0) : IWatchRequest
{
    object IWatchRequest.GetScope() => Table;

    IAsyncEnumerable<WatchStep> IWatchRequest.ReadStepsAsync(RaftClient client) => ReadAsync(client);

    private async IAsyncEnumerable<WatchStep> ReadAsync(
        RaftClient client, [EnumeratorCancellation] CancellationToken stop = default)
    {
        var batches = new ClientWatchSource(client).ReadBatchesAsync<TKey, TRow>(Table, From, stop);
        await foreach (var (changes, next) in batches.ConfigureAwait(false))
        {
            var rows = changes.ToImmutableArray();
            yield return new WatchStep(rows.IsEmpty ? null : new RowsChanged<TKey, TRow>(rows, next), next);
        }
    }
}

/// <summary>
/// Delivers committed changes of a table to the subscriber of a <see cref="WatchTable{TKey, TRow}"/>. The next batch is sent
/// after the subscriber responds with <see cref="ContinueWatch"/>.
/// </summary>
/// <typeparam name="TKey">The type of the table's keys.</typeparam>
/// <typeparam name="TRow">The type of its rows.</typeparam>
/// <param name="Changes">The changes of one or more whole commands, in order; never empty.</param>
/// <param name="Next">The revision from which to resume watching after these changes have been processed.</param>
public sealed record RowsChanged<TKey, TRow>(ImmutableArray<Change<TKey, TRow>> Changes, long Next)
    : INoSerializationVerificationNeeded;

/// <summary>
/// Subscribes an actor to a table's rows: first as they are, and then after each command that changes them. Send it to
/// <see cref="RaftClient.Actor"/>. The rows are kept in this process's memory, as by <see cref="ITableWatcher.FollowAsync"/>.
/// </summary>
/// <typeparam name="TKey">The type of the table's keys.</typeparam>
/// <typeparam name="TRow">The type of its rows, or a type with some of their properties.</typeparam>
/// <param name="Subscriber">A local actor. The watch ends when it stops.</param>
/// <param name="Table">The name of the table's property in the state, or <c>State</c> if the state is the table.</param>
/// <remarks>
/// The subscriber receives <see cref="WatchStarted"/>, and then <see cref="TableUpdate{TKey, TRow}"/> messages. It must respond
/// to each with <see cref="ContinueWatch"/>. A request of the same type with the same subscriber, table and range replaces the
/// earlier watch.
/// <para><see cref="WatchEnded"/> means that the rows are out of date. Unless the watch was <see cref="WatchEnd.Refused"/>, it
/// starts over once the group responds and the last update is acknowledged: <see cref="WatchStarted"/> and all rows arrive
/// again. <see cref="StopWatching"/> ends it for good.</para>
/// </remarks>
public sealed record FollowTable<TKey, TRow>(IActorRef Subscriber, string Table) : IWatchRequest
    where TKey : notnull
    where TRow : notnull
{
    /// <summary>Narrows the keys, as in <c>rows => rows.Prefix(customer)</c>. The default is all rows.</summary>
    public Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? Range { get; init; }

    long IWatchRequest.From => 0;

    bool IWatchRequest.CanStartOver => true;

    // A restarted actor passes a new delegate, so the keys that it selects are compared.
    object IWatchRequest.GetScope()
    {
        try
        {
            var keys = TableFollower<TKey, TRow>.SelectKeys(Range);
            var end = keys.Before is null ? null : Convert.ToHexString(keys.Before);
            return (Table, Convert.ToHexString(keys.From), end, keys.IsDescending);
        }
        catch (Exception failure)
        {
            // The application's code must not stop the client. The watch fails in the same way, and reports that.
            return failure;
        }
    }

    IAsyncEnumerable<WatchStep> IWatchRequest.ReadStepsAsync(RaftClient client) => new ClientWatchSource(client)
        .FollowAsync(Table, Range)
        .Select(static update => new WatchStep(update, update.Revision + 1));
}
