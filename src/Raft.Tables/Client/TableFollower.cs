using System.Runtime.CompilerServices;
using Raft.Tables.Formats;
using Raft.Tables.Rows;

namespace Raft.Tables.Client;

/// <summary>Keeps a copy of a range of a table: it loads the rows, watches them, and loads them anew after a gap.</summary>
internal sealed class TableFollower<TKey, TRow>(IWatchSource source, string table, KeyRange range, CancellationToken stop)
    where TKey : notnull
    where TRow : notnull
{
    // Null until the first update.
    private TableCopy<TKey, TRow>? _copy;

    // The failures since the rows were last loaded, and the time of the first.
    private int _failures;
    private TimeSpan _failingSince;

    /// <inheritdoc cref="ITableWatcher.FollowAsync"/>
    /// <summary>Returns the keys that the application's function selects.</summary>
    public static KeyRange SelectKeys(Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range) => range is null
        ? KeyRange.All
        : range(new Table<TKey, TRow>())?.TableKeys
            ?? throw new ArgumentException("it must narrow its argument, as in rows => rows.From(7)", nameof(range));

    public static async IAsyncEnumerable<TableUpdate<TKey, TRow>> RunAsync(
        IWatchSource source,
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var keys = SelectKeys(range);
        var follower = new TableFollower<TKey, TRow>(source, table, keys, cancellationToken);
        while (true)
        {
            var updates = follower.LoadAndWatchAsync().GetAsyncEnumerator(cancellationToken);
            await using (updates.ConfigureAwait(false))
            {
                while (await follower.TryMoveNextAsync(updates).ConfigureAwait(false))
                {
                    yield return updates.Current;
                }
            }
        }
    }

    // A request whose deadline is exceeded has already waited for the watch's whole timeout.
    private static bool IsTransient(RaftFailure failure) =>
        failure is ChangesCompacted or ({ IsPermanent: false } and not DeadlineExceeded);

    /// <summary>Returns false if the rows must be loaded anew.</summary>
    private async Task<bool> TryMoveNextAsync(IAsyncEnumerator<TableUpdate<TKey, TRow>> updates)
    {
        try
        {
            return await updates.MoveNextAsync().ConfigureAwait(false);
        }
        catch (RaftRequestException failed) when (IsTransient(failed.Failure))
        {
            RecordFailure(failed.Failure);
            await source.BackOffAsync(stop).ConfigureAwait(false);
            return false;
        }
    }

    /// <summary>Ends the stream once its rows have been out of date for too long, which its reader could not tell.</summary>
    private void RecordFailure(RaftFailure failure)
    {
        if (_failures == 0)
        {
            _failingSince = source.Now;
        }

        _failures++;
        if (source.Now - _failingSince >= source.WatchTimeout)
        {
            var remedy = failure is ChangesCompacted ? "raise raft.watch.max-bytes" : "follow the table again";
            var reason = $"the rows of {table} could not be read for {source.WatchTimeout.TotalSeconds:0.#} s "
                + $"({nameof(source.WatchTimeout)}): {failure.Message}; {remedy}";
            throw new RaftRequestException(new DeadlineExceeded(RaftOutcome.NotDone, _failures, reason));
        }
    }

    private async IAsyncEnumerable<TableUpdate<TKey, TRow>> LoadAndWatchAsync()
    {
        var tables = await source.QueryAsync(EffectFormat.TablesQuery, stop).ConfigureAwait(false);
        var watched = new WatchedTable<TKey, TRow>(table, tables.Result, source.FindLocalRelease());
        var loader = new TableLoader(source, table, range);
        var start = await loader.LoadAsync(stop).ConfigureAwait(false);
        var loaded = await UpdateAsync(watched, loader.Rows.Values, start.Revision, loader).ConfigureAwait(false);
        _failures = 0;
        if (loaded is not null)
        {
            yield return loaded;
        }

        loader.Rows.Clear();
        var reads = source.PollAsync(start.Revision + 1, start.Source, watched.Prefix, wait: null, stop);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            // Thousands of followers share each response, and most are empty.
            if (read.Changes.IsEmpty)
            {
                continue;
            }

            var relevant = read.Changes.Where(change => range.Contains(change.Key.Span[watched.Prefix.Length..]));
            foreach (var command in relevant.GroupBy(static change => change.Index))
            {
                if (await UpdateAsync(watched, command, command.Key, replacement: null).ConfigureAwait(false) is { } update)
                {
                    yield return update;
                }
            }
        }
    }

    /// <summary>Applies all changes or none, and removes the rows that a replacement lacks. Null if nothing differs.</summary>
    private async Task<TableUpdate<TKey, TRow>?> UpdateAsync(
        WatchedTable<TKey, TRow> watched, IEnumerable<KeyChange> changes, long revision, TableLoader? replacement)
    {
        var copy = _copy ?? TableCopy<TKey, TRow>.CreateEmpty(watched.Prefix, range.IsDescending);
        var stored = changes.Where(change => !copy.Reflects(change))
            .Select(change => change with { Index = revision })
            .ToImmutableArray();
        await watched.FetchSchemasAsync(source, stored, stop).ConfigureAwait(false);
        var decoded = watched.Decode(stored).ToList();
        foreach (var (change, row) in stored.Zip(decoded))
        {
            copy = copy.With(change, row);
        }

        var gone = replacement is null ? [] : copy.StoredKeys.Where(row => !replacement.Rows.ContainsKey(row.Stored));
        foreach (var row in gone)
        {
            copy = copy.Without(row.Stored);
            decoded.Add(new Change<TKey, TRow>(row.Key, default, IsRemoved: true, revision));
        }

        var isNews = _copy is null || decoded.Count > 0;
        _copy = copy;
        return isNews ? new TableUpdate<TKey, TRow>(copy, decoded, revision) : null;
    }
}
