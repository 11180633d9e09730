namespace Raft.TestKit.Groups;

/// <summary>A typed client that runs each request synchronously and returns a completed task.</summary>
/// <param name="ask">Sends a request to the group with a timeout, and returns the response or a failure.</param>
internal sealed class TestClient<TCommand, TResult>(Func<IRaftRequest, TimeSpan, object> ask) : IRaftGroup<TCommand, TResult>
    where TCommand : notnull
{
    private static readonly TimeSpan DefaultTimeout = TimeSpan.FromSeconds(10);

    public Task<TResult> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellationToken = default) =>
        Run(() => RaftGroup<TCommand, TResult>.CastResult<TResult>(
            ((Applied)Ask(new Apply(command), timeout, cancellationToken)).Result, Outcome.Done));

    public Task<TQueryResult> ReadAsync<TQueryResult>(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellationToken = default) =>
        Run(() => RaftGroup<TCommand, TResult>.CastResult<TQueryResult>(
            ((ReadResult)Ask(new Read(query, consistency), timeout, cancellationToken)).Result, Outcome.NotDone));

    private object Ask(IRaftRequest request, TimeSpan? timeout, CancellationToken cancellationToken)
    {
        cancellationToken.ThrowIfCancellationRequested();
        return ask(request, timeout ?? DefaultTimeout) is var response && response is RaftFailure failure
            ? throw new RaftRequestException(failure)
            : response;
    }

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
}
