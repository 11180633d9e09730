using Raft.Tables.Client;
using Raft.Tables.Formats;
using Raft.Tables.Outbox;

namespace Raft;

/// <summary>The requests of a client that concern the tables and the outbox of a typed state machine.</summary>
public static class TableClientExtensions
{
    /// <inheritdoc cref="ITableWatcher.WatchAsync"/>
    public static IAsyncEnumerable<Change<TKey, TRow>> WatchAsync<TKey, TRow>(
        this IRaftGroup group, string table, long? after = null, CancellationToken cancellationToken = default) =>
        WatcherOf(group).WatchAsync<TKey, TRow>(table, after, cancellationToken);

    /// <inheritdoc cref="ITableWatcher.FollowAsync"/>
    public static IAsyncEnumerable<TableUpdate<TKey, TRow>> FollowAsync<TKey, TRow>(
        this IRaftGroup group,
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TRow : notnull =>
        WatcherOf(group).FollowAsync(table, range, cancellationToken);

    /// <summary>
    /// Removes a message from the outbox without delivering it, so that the messages behind it can go on. With TLS, it requires
    /// <see cref="Role.Operate"/>.
    /// </summary>
    /// <param name="client">The group's client.</param>
    /// <param name="id">The <see cref="OutboxMessage{T}.Id"/>, as the log and the health check <c>outbox</c> report it.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be dropped.</param>
    /// <returns>False if the outbox has no such message, because it was delivered or dropped before.</returns>
    /// <exception cref="RaftRequestException">The ID is malformed, the group has no outbox, or the request failed.</exception>
    public static async Task<bool> DropOutboxMessageAsync(
        this RaftClient client, string id, CancellationToken cancellationToken = default)
    {
        var message = OutboxId.Require(id);

        // A low-level state machine would take the removal for one of its application's commands.
        var tables = await client.ReadAsync(EffectFormat.TablesQuery, cancellationToken: cancellationToken).ConfigureAwait(false);
        _ = EffectFormat.ReadTables(tables.Result) ?? throw new RaftRequestException(
            new InvalidRequest($"group '{client.Settings.Group}' has no outbox, because it has no TypedStateMachine<TState>"));
        var removal = EffectChangeFormat.WriteChanges([new(MessageRows.MessageKey(message), EffectAction.Remove)]);
        var applied = await client.ApplyAsync(removal, timeout: null, cancellationToken).ConfigureAwait(false);
        return applied.Result is > 0;
    }

    private static ITableWatcher WatcherOf(IRaftGroup group) => group switch
    {
        RaftClient client => new ClientWatchSource(client),
        ITableWatcher watcher => watcher,
        null => throw new ArgumentNullException(nameof(group)),
        _ => throw new NotSupportedException($"{group.GetType()} cannot watch tables; let it implement {nameof(ITableWatcher)}."),
    };
}
