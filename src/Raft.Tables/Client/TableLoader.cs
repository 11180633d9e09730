using Raft.Tables.Rows;
using Raft.Tables.Transactions;

namespace Raft.Tables.Client;

/// <summary>
/// Reads the stored rows of a range as they were at one revision. Each page is newer than the one before, so the changes between
/// the two are applied to the rows that were read so far.
/// </summary>
internal sealed class TableLoader(IWatchSource source, string table, KeyRange range)
{
    private const int MaxIdlePolls = 100;

    private static readonly TimeSpan PollWait = TimeSpan.FromMilliseconds(5);

    private readonly byte[] _prefix = RowKeys.TablePrefix(table);

    public SortedDictionary<ReadOnlyMemory<byte>, KeyChange> Rows { get; } = new(RowKeys.Order);

    /// <summary>Fills <see cref="Rows"/>, and returns the response with the last page.</summary>
    /// <exception cref="RaftRequestException">A request failed, or the changes between two pages are gone.</exception>
    public async Task<ReadResult> LoadAsync(CancellationToken cancellationToken)
    {
        var rest = range;
        ReadResult? previous = null;
        while (true)
        {
            var query = TablePage.WriteQuery(table, rest, source.PageBytes);
            var response = await source.QueryAsync(query, cancellationToken).ConfigureAwait(false);
            var page = TablePage.Read(response.Result);
            if (previous is { } before)
            {
                var isSameHistory = response.Source.Continues(before.Source) && response.Revision >= before.Revision;
                if (!isSameHistory)
                {
                    throw new RaftRequestException(new ChangesCompacted(before.Revision));
                }

                await CatchUpAsync(before, Math.Min(page.LastChange, response.Revision), cancellationToken).ConfigureAwait(false);
            }

            page.Rows.ForEach(Apply);
            if (!page.HasMore)
            {
                return response;
            }

            previous = response;
            rest = rest.StartingAt([.. page.Rows[^1].Key.Span[_prefix.Length..], 0]);
        }
    }

    private async Task CatchUpAsync(ReadResult before, long last, CancellationToken cancellationToken)
    {
        var next = before.Revision + 1;
        if (next > last)
        {
            return;
        }

        var idlePolls = 0;
        var reads = source.PollAsync(next, before.Source, _prefix, PollWait, cancellationToken);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            foreach (var change in read.Changes.TakeWhile(change => change.Index <= last))
            {
                Apply(change);
            }

            if (read.Next > last)
            {
                return;
            }

            // The page's server may have started its feed at a snapshot, whose index the feeds of an idle group never reach.
            idlePolls = read.Next == next ? idlePolls + 1 : 0;
            next = idlePolls < MaxIdlePolls ? read.Next : throw new RaftRequestException(new ChangesCompacted(last));
        }
    }

    private void Apply(KeyChange change)
    {
        if (change.Value is null)
        {
            Rows.Remove(change.Key);
        }
        else if (range.Contains(change.Key.Span[_prefix.Length..]))
        {
            Rows[change.Key] = change;
        }
    }
}
