using System.Runtime.CompilerServices;
using Raft.Tables.Formats;
using Raft.Tables.Tables;

namespace Raft.Tables.Client;

/// <summary>Watches and follows tables through a <see cref="RaftClient"/>.</summary>
internal sealed class ClientWatchSource(RaftClient client) : ITableWatcher, IWatchSource
{
    public TimeSpan Now => client.Time.GetElapsedTime(0);

    public TimeSpan WatchTimeout => client.Settings.WatchTimeout;

    public async IAsyncEnumerable<Change<TKey, TRow>> WatchAsync<TKey, TRow>(
        string table, long? after = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentOutOfRangeException.ThrowIfNegative(after ?? 0, nameof(after));
        var tables = await client.ReadAsync(EffectFormat.TablesQuery, cancellationToken: cancellationToken).ConfigureAwait(false);
        var watched = new WatchedTable<TKey, TRow>(table, tables.Result, FindLocalRelease());
        var from = after + 1 ?? 0;
        var reads = PollAsync(from, source: default, watched.Prefix, wait: null, cancellationToken);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            await watched.FetchSchemasAsync(this, read.Changes, cancellationToken).ConfigureAwait(false);
            foreach (var change in watched.Decode(read.Changes))
            {
                yield return change;
            }
        }
    }

    public IAsyncEnumerable<TableUpdate<TKey, TRow>> FollowAsync<TKey, TRow>(
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TRow : notnull =>
        TableFollower<TKey, TRow>.RunAsync(this, table, range, cancellationToken);

    public StateSchema? FindLocalRelease() => LocalRelease.Find(client.Actor, client.Settings.Group);

    public Task<ReadResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        client.RequestAsync<ReadResult>(new Read(query), WatchTimeout, cancellationToken);

    public IAsyncEnumerable<ChangesRead> PollAsync(
        long from, ChangeSource source, byte[] prefix, TimeSpan? wait, CancellationToken cancellationToken) =>
        client.ReadChangesAsync(from, source, prefix, wait ?? client.Settings.WatchWait, cancellationToken);

    public Task BackOffAsync(CancellationToken cancellationToken) =>
        Task.Delay(client.Settings.MaxBackoff, client.Time, cancellationToken);
}
