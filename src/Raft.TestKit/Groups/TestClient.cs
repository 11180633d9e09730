using Raft.Actors.Client;
using Raft.Tables.Client;
using Raft.Tables.Formats;
using Raft.Tables.Rows;
using Raft.Tables.Tables;

namespace Raft.TestKit.Groups;

/// <summary>A typed client that runs each request synchronously and returns a completed task.</summary>
/// <param name="ask">Sends a request to the group with a timeout, and returns the response or a failure.</param>
/// <param name="now">Returns the virtual time.</param>
/// <param name="release">Creates the state machine of the client's release; null if it has only the contracts.</param>
internal sealed class TestClient(Func<IRaftRequest, TimeSpan, object> ask, Func<TimeSpan> now, Func<IStateMachine>? release)
    : IRaftGroup, ITableWatcher, IWatchSource
{
    private static readonly RaftClientSettings Defaults = new() { Group = string.Empty };

    public TimeSpan Now => now();

    public TimeSpan WatchTimeout => Defaults.WatchTimeout;

    public Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Run(() =>
            TypedResults.Cast<TResult>(Ask<Applied>(new Apply(command), timeout, cancellationToken).Result, RaftOutcome.Done));

    public Task ApplyAsync(IRaftCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Run(() => Ask<Applied>(new Apply(command), timeout, cancellationToken));

    public Task<TResult> ApplyAsync<TResult>(
        IRaftCommand<TResult> command,
        string? idempotencyKey,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default)
    {
        var request = new Apply(command) { IdempotencyKey = idempotencyKey };
        return Run(() => TypedResults.Cast<TResult>(Ask<Applied>(request, timeout, cancellationToken).Result, RaftOutcome.Done));
    }

    public Task ApplyAsync(
        IRaftCommand command, string? idempotencyKey, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Run(() => Ask<Applied>(new Apply(command) { IdempotencyKey = idempotencyKey }, timeout, cancellationToken));

    public Task<TResult> ReadAsync<TResult>(
        IRaftQuery<TResult> query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Run(() => Read(query, consistency, timeout, cancellationToken).Result);

    public Task<(TResult Result, long Revision)> ReadWithRevisionAsync<TResult>(
        IRaftQuery<TResult> query, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Run(() => Read(query, ReadConsistency.Linearizable, timeout, cancellationToken));

    public IAsyncEnumerable<Change<TKey, TRow>> WatchAsync<TKey, TRow>(
        string table, long? after = null, CancellationToken cancellationToken = default) =>
        Watch<TKey, TRow>(table, after, cancellationToken).ToAsyncEnumerable();

    public IAsyncEnumerable<TableUpdate<TKey, TRow>> FollowAsync<TKey, TRow>(
        string table,
        Func<RowRange<TKey, TKey, TRow>, RowRange<TKey, TKey, TRow>>? range = null,
        CancellationToken cancellationToken = default)
        where TKey : notnull
        where TRow : notnull =>
        TableFollower<TKey, TRow>.RunAsync(this, table, range, cancellationToken);

    public StateSchema? FindLocalRelease() => (release?.Invoke() as TypedStateMachine)?.Schema;

    public Task<ReadResult> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellationToken) =>
        Run(() => Ask<ReadResult>(new Read(query), Defaults.WatchTimeout, cancellationToken));

    public IAsyncEnumerable<ChangesRead> PollAsync(
        long from, ChangeSource source, byte[] prefix, TimeSpan? wait, CancellationToken cancellationToken) =>
        Poll(from, prefix, wait, cancellationToken).ToAsyncEnumerable();

    // Each request takes virtual time.
    public Task BackOffAsync(CancellationToken cancellationToken) => Task.CompletedTask;

    private static Task<T> Run<T>(Func<T> run)
    {
        try
        {
            return Task.FromResult(run());
        }
        catch (Exception failure)
        {
            return Task.FromException<T>(failure);
        }
    }

    private (TResult Result, long Revision) Read<TResult>(
        IRaftQuery<TResult> query, ReadConsistency consistency, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        var read = Ask<ReadResult>(new Read(query, consistency), timeout, cancellationToken);
        return (TypedResults.Cast<TResult>(read.Result, RaftOutcome.NotDone), read.Revision);
    }

    private IEnumerable<Change<TKey, TRow>> Watch<TKey, TRow>(string table, long? after, CancellationToken cancellationToken)
    {
        var tables = Ask<ReadResult>(new Read(EffectFormat.TablesQuery), Defaults.WatchTimeout, cancellationToken);
        var watched = new WatchedTable<TKey, TRow>(table, tables.Result, FindLocalRelease());

        foreach (var read in Poll(after + 1 ?? 0, watched.Prefix, wait: null, cancellationToken))
        {
            foreach (var id in watched.FindUnknownSchemas(read.Changes))
            {
                var query = new Read(EffectFormat.WriteSchemaQuery(id));
                watched.AddSchema(id, Ask<ReadResult>(query, Defaults.WatchTimeout, cancellationToken).Result);
            }

            foreach (var change in watched.Decode(read.Changes))
            {
                yield return change;
            }
        }
    }

    private IEnumerable<ChangesRead> Poll(long next, byte[] prefix, TimeSpan? wait, CancellationToken cancellationToken)
    {
        // No other caller runs the group meanwhile, so a stream without a timeout would hang the test.
        var deadline = now() + Defaults.WatchTimeout;
        while (now() < deadline)
        {
            var poll = new ReadChanges(next, prefix) { Wait = wait ?? Defaults.WatchWait };
            var read = Ask<ChangesRead>(poll, Defaults.WatchTimeout, cancellationToken);
            next = read.Next;
            yield return read;
            deadline = read.Changes.IsEmpty ? deadline : now() + Defaults.WatchTimeout;
        }

        var table = RowKeys.TableOf(prefix);
        var reason = $"no row of '{table}' changed for {Defaults.WatchTimeout.TotalSeconds} s of virtual time";
        throw new RaftRequestException(new DeadlineExceeded(RaftOutcome.NotDone, 1, reason));
    }

    private T Ask<T>(IRaftRequest request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        var response = ask(request, timeout ?? Defaults.Timeout);
        return response is RaftFailure failure ? throw new RaftRequestException(failure) : (T)response;
    }
}
