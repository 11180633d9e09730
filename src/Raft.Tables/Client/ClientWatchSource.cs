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
        var batches = ReadBatchesAsync<TKey, TRow>(table, after + 1 ?? 0, cancellationToken);
        await foreach (var (changes, _) in batches.ConfigureAwait(false))
        {
            foreach (var change in changes)
            {
                yield return change;
            }
        }
    }

    /// <summary>
    /// Yields the changes of each response, also if it has none, and the revision at which the next one begins. The changes are
    /// decoded as they are enumerated.
    /// </summary>
    public async IAsyncEnumerable<(IEnumerable<Change<TKey, TRow>> Changes, long Next)> ReadBatchesAsync<TKey, TRow>(
        string table, long from, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var tables = await QueryAsync(EffectFormat.TablesQuery, cancellationToken).ConfigureAwait(false);
        var watched = new WatchedTable<TKey, TRow>(table, tables.Result, FindLocalRelease());
        var reads = PollAsync(from, source: default, watched.Prefix, wait: null, cancellationToken);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            await watched.FetchSchemasAsync(this, read.Changes, cancellationToken).ConfigureAwait(false);
            yield return (watched.Decode(read.Changes), read.Next);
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
