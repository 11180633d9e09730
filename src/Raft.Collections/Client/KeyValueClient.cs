using System.Runtime.CompilerServices;
using System.Text;
using Raft.Actors.Client;
using Raft.Actors.Common.Dispatch;
using Raft.Actors.Common.Logging;
using Raft.Collections.StateMachine;

namespace Raft.Collections.Client;

/// <summary>
/// A byte-level client of the key-value store. Watches yield batches of changes, each of which leads from one consistent
/// state to the next.
/// </summary>
internal sealed class KeyValueClient(RaftClient client)
{
    private const int CopyAttempts = 3;

    private static readonly TimeSpan CatchUpTimeout = TimeSpan.FromSeconds(10);
    private static readonly TimeSpan RetryDelay = TimeSpan.FromMilliseconds(200);

    public Task<KeyValueResult> ApplyAsync(byte[] command, CancellationToken cancellationToken) =>
        ApplyAsync(new Apply(command), cancellationToken);

    public async Task<KeyValueResult> ApplyAsync(Apply request, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return ResultOf(await client.RequestAsync<Applied>(request, null, cancellationToken).ConfigureAwait(false));
    }

    /// <summary>Applies a renewal ahead of the client's other commands, and still only once.</summary>
    public async Task<KeyValueResult> RenewAsync(KeyValueCommand renewal, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var request = new Apply(KeyValueCommandCodec.Encode(renewal));
        var applied = await client.ApplyWithPolicyAsync(request, OverloadPolicy.Bypass, cancellationToken).ConfigureAwait(false);
        return ResultOf(applied);
    }

    /// <summary>Applies an increment, whose result is the sum or that the sum is out of range.</summary>
    public async Task<KeyValueResult> IncrementAsync(
        KeyIncrement increment, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var applied = await client.RequestAsync<Applied>(new Apply(increment.Encode()), timeout, cancellationToken)
            .ConfigureAwait(false);
        var result = ResultOf(applied);
        return result.Kind == KeyValueResultKind.NotANumber
            ? throw new RaftRequestException(new InvalidRequest(
                    "the key was not incremented, because its value is no 64-bit integer; set it to a number, or remove it"))
                .WithKey(Encoding.UTF8.GetString(increment.Key.Span))
            : result;
    }

    public async Task<(T Result, ReadResult Response)> ReadAsync<T>(Read read, CancellationToken cancellationToken)
        where T : KeyValueQueryResult
    {
        var response = await client.RequestAsync<ReadResult>(read, null, cancellationToken).ConfigureAwait(false);
        var result = KeyValueQueryResult.Decode(BytesOf(response.Result)) as T;
        return (result ?? throw UnexpectedResult(response.Result, RaftOutcome.NotDone), response);
    }

    /// <summary>Reads all keys with a prefix as of a single revision. The servers keep no state for the reader.</summary>
    public async Task<KeyValueCopy> CopyAsync(ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        for (var attempt = 0; attempt < CopyAttempts; attempt++)
        {
            if (await TryCopyAsync(prefix, cancellationToken).ConfigureAwait(false) is { } copy)
            {
                return copy;
            }
        }

        throw new RaftRequestException(new DeadlineExceeded(
            RaftOutcome.NotDone, CopyAttempts,
            "no server returned the changes that were made while the keys were being read; raise raft.watch.max-bytes"));
    }

    /// <summary>
    /// Watches the keys with a prefix, and yields one batch of changes for each command after the given revision that
    /// changed any of them.
    /// </summary>
    public async IAsyncEnumerable<ImmutableArray<KeyChange>> WatchAsync(
        ReadOnlyMemory<byte> prefix, long after, ChangeSource source,
        [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        var reads = client.ReadChangesAsync(after + 1, source, prefix, client.Settings.WatchWait, cancellationToken);
        await foreach (var read in reads.ConfigureAwait(false))
        {
            foreach (var batch in read.Changes.GroupBy(static change => change.Index))
            {
                yield return [.. batch];
            }
        }
    }

    /// <summary>
    /// Keeps a local copy up to date, and yields each batch after applying it. The first batch is yielded even if it is
    /// empty.
    /// </summary>
    public async IAsyncEnumerable<ImmutableArray<KeyChange>> FollowAsync(
        ReadOnlyMemory<byte> prefix, KeyValueCopy copy, [EnumeratorCancellation] CancellationToken cancellationToken)
    {
        while (true)
        {
            yield return copy.ReplaceWith(await CopyWithRetriesAsync(prefix, cancellationToken).ConfigureAwait(false));
            var batches = WatchAsync(prefix, copy.Index, copy.Source, cancellationToken).GetAsyncEnumerator(cancellationToken);
            await using (batches.ConfigureAwait(false))
            {
                while (await MoveNextUnlessCompactedAsync(batches).ConfigureAwait(false))
                {
                    // The copy lacks the keys that were overdue when it was read, and their deletion is no news.
                    if (batches.Current.RemoveAll(change => !copy.Apply(change)) is { IsEmpty: false } news)
                    {
                        yield return news;
                    }
                }
            }
        }
    }

    private static async Task<bool> MoveNextUnlessCompactedAsync(IAsyncEnumerator<ImmutableArray<KeyChange>> batches)
    {
        try
        {
            return await batches.MoveNextAsync().ConfigureAwait(false);
        }
        catch (RaftRequestException failed) when (failed.Failure is ChangesCompacted)
        {
            return false;
        }
    }

    private static KeyValueResult ResultOf(Applied applied) => Decode(applied) switch
    {
        null => throw UnexpectedResult(applied.Result, RaftOutcome.Unknown),
        { Kind: KeyValueResultKind.Malformed } refusal => throw new RaftRequestException(new InvalidRequest(refusal.Reason)),
        { Refusal: { } exceeded } => throw new RaftRequestException(exceeded),
        var result => result,
    };

    private static KeyValueResult? Decode(Applied applied)
    {
        var result = KeyValueResult.Decode(BytesOf(applied.Result));
        if (result?.Kind is not (null or KeyValueResultKind.Written or KeyValueResultKind.Deleted or KeyValueResultKind.Committed
            or KeyValueResultKind.Incremented or KeyValueResultKind.PrefixDeleted or KeyValueResultKind.PrefixHasMore))
        {
            // The entry was applied, but the store has refused the change.
            CommandScope.Current?.OnNotDone();
        }

        return result;
    }

    private static ReadOnlyMemory<byte> BytesOf(object? result) =>
        result is ReadOnlyMemory<byte> bytes ? bytes : result as byte[];

    private static RaftRequestException UnexpectedResult(object? result, RaftOutcome outcome) =>
        new(new WrongResultType($"result of a {nameof(KeyValueStateMachine)}", result?.GetType().ToString(), outcome));

    private async Task<KeyValueCopy> CopyWithRetriesAsync(ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        for (var startedAt = client.Time.GetTimestamp(); ;)
        {
            try
            {
                return await CopyAsync(prefix, cancellationToken).ConfigureAwait(false);
            }
            catch (RaftRequestException failed) when (
                failed.Failure is DeadlineExceeded or Overloaded
                && client.Time.GetElapsedTime(startedAt) < client.Settings.WatchTimeout)
            {
                await client.Time.DelayAsync(RetryDelay, cancellationToken).ConfigureAwait(false);
            }
        }
    }

    /// <summary>
    /// Reads the keys page by page. Each page is read at a later index than the previous one, so the changes in between are
    /// replayed onto the copy. This happens after every page, because a busy server does not retain changes for as long as a
    /// large copy takes.
    /// </summary>
    private async Task<KeyValueCopy?> TryCopyAsync(ReadOnlyMemory<byte> prefix, CancellationToken cancellationToken)
    {
        var copy = new KeyValueCopy();
        var page = await AddPageAsync(copy, KeyValueQuery.Page(prefix, default), cancellationToken).ConfigureAwait(false);
        var since = page.Time;
        var after = ReadOnlyMemory<byte>.Empty;
        var progressAt = client.Time.GetTimestamp();
        while (page.Truncated || page.IsOverdueTruncated)
        {
            var before = copy.Index;
            var source = copy.Source;
            if (!page.Entries.IsEmpty)
            {
                after = page.Entries[^1].Key;
                progressAt = client.Time.GetTimestamp();
            }
            else
            {
                await AwaitDeletionsAsync(progressAt, cancellationToken).ConfigureAwait(false);
            }

            var next = KeyValueQuery.Page(prefix, after) with { Since = since };
            page = await AddPageAsync(copy, next, cancellationToken).ConfigureAwait(false);
            if (!copy.Source.Continues(source))
            {
                return null;
            }

            // If too many keys are overdue to name them, a later page does, once the leader has deleted most of them.
            since = page.IsOverdueTruncated ? since : page.Time;
            var last = Math.Min(page.LastCommand, copy.Index);
            if (last > before && !await TryCatchUpAsync(copy, prefix, before, last, cancellationToken).ConfigureAwait(false))
            {
                return null;
            }

            foreach (var key in page.Overdue)
            {
                copy.Apply(new KeyChange(copy.Index, key, null));
            }
        }

        return copy;
    }

    private Task AwaitDeletionsAsync(long startedAt, CancellationToken cancellationToken) =>
        client.Time.GetElapsedTime(startedAt) < client.Settings.Timeout
            ? client.Time.DelayAsync(client.Settings.MinBackoff, cancellationToken)
            : throw new RaftRequestException(new DeadlineExceeded(
                RaftOutcome.NotDone, 1,
                "many keys expired while they were being read, and the leader has not deleted them yet; see 'raftctl status'"));

    private async Task<KeyValueQueryResult.Page> AddPageAsync(
        KeyValueCopy copy, KeyValueQuery query, CancellationToken cancellationToken)
    {
        var read = new Read(query.Encode());
        var (page, response) = await ReadAsync<KeyValueQueryResult.Page>(read, cancellationToken).ConfigureAwait(false);

        copy.Index = response.Revision;
        copy.Source = response.Source;
        copy.AddPage(page.Entries);
        return page;
    }

    /// <summary>
    /// Replays the changes between two indexes onto a copy. Returns false if no server supplies them in time.
    /// </summary>
    private async Task<bool> TryCatchUpAsync(
        KeyValueCopy copy, ReadOnlyMemory<byte> prefix, long after, long last, CancellationToken cancellationToken)
    {
        using var timer = new CancellationTokenSource(CatchUpTimeout, client.Time);
        using var timeout = CancellationTokenSource.CreateLinkedTokenSource(cancellationToken, timer.Token);
        try
        {
            // Do not long-poll: these changes are committed, so another server has them if this one lags.
            var reads = client.ReadChangesAsync(after + 1, copy.Source, prefix, TimeSpan.Zero, timeout.Token);
            await foreach (var read in reads.ConfigureAwait(false))
            {
                foreach (var change in read.Changes.TakeWhile(change => change.Index <= last))
                {
                    copy.Apply(change);
                }

                if (read.Next > last)
                {
                    break;
                }

                if (read.Changes.IsEmpty)
                {
                    await client.Time.DelayAsync(client.Settings.MinBackoff, timeout.Token).ConfigureAwait(false);
                }
            }

            return true;
        }
        catch (Exception failed) when (failed is RaftRequestException { Failure: ChangesCompacted }
            || (failed is OperationCanceledException && !cancellationToken.IsCancellationRequested))
        {
            return false;
        }
    }
}
