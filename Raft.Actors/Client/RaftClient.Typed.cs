using System.Runtime.CompilerServices;
using Raft.Actors.Client;
using Raft.Actors.Typed.Formats;
using Raft.Actors.Typed.Outbox;
using Raft.Actors.Typed.Tables;

namespace Raft;

/// <summary>The requests to a <see cref="TypedStateMachine{TState}"/>.</summary>
public sealed partial class RaftClient : IRaftGroup, IWatchSource
{
    TimeSpan IWatchSource.Now => Time.GetElapsedTime(0);

    TimeSpan IWatchSource.WatchTimeout => Settings.WatchTimeout;

    /// <inheritdoc />
    public async Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var applied = await ApplyAsync((object)command, timeout, cancellationToken).ConfigureAwait(false);
        return TypedResults.Cast<TResult>(applied.Result, RaftOutcome.Done);
    }

    Task IRaftGroup.ApplyAsync(IRaftCommand command, TimeSpan? timeout, CancellationToken cancellationToken) =>
        ApplyAsync(command, timeout, cancellationToken);

    /// <inheritdoc />
    [OverloadResolutionPriority(-1)]
    public async Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command,
        string? idempotencyKey,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var request = new Apply(command) { IdempotencyKey = idempotencyKey };
        var applied = await RequestAsync<Applied>(request, timeout, cancellationToken).ConfigureAwait(false);
        return TypedResults.Cast<TResult>(applied.Result, RaftOutcome.Done);
    }

    /// <inheritdoc />
    [OverloadResolutionPriority(-1)]
    public Task ApplyAsync(
        IRaftCommand command, string? idempotencyKey, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        RequestAsync<Applied>(new Apply(command) { IdempotencyKey = idempotencyKey }, timeout, cancellationToken);

    /// <inheritdoc />
    public async Task<TResult> ReadAsync<TResult>(
        IRaftQuery<TResult> query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var read = await ReadAsync((object)query, consistency, timeout, cancellationToken).ConfigureAwait(false);
        return TypedResults.Cast<TResult>(read.Result, RaftOutcome.NotDone);
    }

    /// <inheritdoc />
    public async Task<(TResult Result, long Revision)> ReadWithRevisionAsync<TResult>(
        IRaftQuery<TResult> query, TimeSpan? timeout = null, CancellationToken cancellationToken = default)
    {
        var read = await RequestAsync<ReadResult>(new Read(query), timeout, cancellationToken).ConfigureAwait(false);
        return (TypedResults.Cast<TResult>(read.Result, RaftOutcome.NotDone), read.Revision);
    }

    /// <inheritdoc />
    public async IAsyncEnumerable<Change<TKey, TRow>> WatchAsync<TKey, TRow>(
        string table, long? after = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after ?? 0, nameof(after));
        var tables = await ReadAsync(EffectFormat.TablesQuery, cancellationToken: cancellationToken).ConfigureAwait(false);
        var watched = new WatchedTable<TKey, TRow>(table, tables.Result, LocalRelease.Find(Actor, Settings.Group));
        var from = after + 1 ?? 0;
        var reads = ReadChangesAsync(from, default, watched.Prefix, Settings.WatchWait, cancellationToken);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            await watched.FetchSchemasAsync(this, read.Changes, cancellationToken).ConfigureAwait(false);
            foreach (var change in watched.Decode(read.Changes))
            {
                yield return change;
            }
        }
    }

    /// <inheritdoc />
    public IAsyncEnumerable<TableUpdate<TKey, TRow>> FollowAsync<TKey, TRow>(
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TRow : notnull =>
        TableFollower<TKey, TRow>.RunAsync(this, table, range, cancellationToken);

    StateSchema? IWatchSource.FindLocalRelease() => LocalRelease.Find(Actor, Settings.Group);

    Task<ReadResult> IWatchSource.QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        RequestAsync<ReadResult>(new Read(query), Settings.WatchTimeout, cancellationToken);

    IAsyncEnumerable<ChangesRead> IWatchSource.PollAsync(
        long from, ChangeSource source, byte[] prefix, TimeSpan? wait, CancellationToken cancellationToken) =>
        ReadChangesAsync(from, source, prefix, wait ?? Settings.WatchWait, cancellationToken);

    Task IWatchSource.BackOffAsync(CancellationToken cancellationToken) =>
        Task.Delay(Settings.MaxBackoff, Time, cancellationToken);

    /// <summary>
    /// Removes a message from the outbox without delivering it, so that the messages behind it can go on. With TLS, it requires
    /// <see cref="Role.Operate"/>. In a partitioned group, use the client of the key whose command sent the message.
    /// </summary>
    /// <param name="id">The <see cref="OutboxMessage{T}.Id"/>, as the log and the health check <c>outbox</c> report it.</param>
    /// <param name="cancellationToken">Stops waiting. The message may still be dropped.</param>
    /// <returns>False if the outbox has no such message, because it was delivered or dropped before.</returns>
    /// <exception cref="RaftRequestException">The ID is malformed, the group has no outbox, or the request failed.</exception>
    public async Task<bool> DropOutboxMessageAsync(string id, CancellationToken cancellationToken = default)
    {
        var message = ParseOutboxId(id);

        // A low-level state machine would take the removal for one of its application's commands.
        var tables = await ReadAsync(EffectFormat.TablesQuery, cancellationToken: cancellationToken).ConfigureAwait(false);
        _ = EffectFormat.ReadTables(tables.Result) ?? throw new RaftRequestException(
            new InvalidRequest($"group '{Settings.Group}' has no outbox, because it has no TypedStateMachine<TState>"));
        var removal = EffectChangeFormat.WriteChanges([new(MessageRows.MessageKey(message), EffectAction.Remove)]);
        var applied = await ApplyAsync(removal, timeout: null, cancellationToken).ConfigureAwait(false);
        return applied.Result is > 0;
    }

    /// <exception cref="RaftRequestException">The ID is malformed.</exception>
    internal static OutboxId ParseOutboxId(string id) => OutboxId.Parse(id) ?? throw new RaftRequestException(
        new InvalidRequest($"'{id}' is not the ID of an outbox message; copy one from 'raftctl outbox list'"));
}
