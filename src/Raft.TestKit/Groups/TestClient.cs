using Raft.Actors.Client;

namespace Raft.TestKit.Groups;

/// <summary>A typed client that runs each request synchronously and returns a completed task.</summary>
/// <param name="ask">Sends a request to the group with a timeout, and returns the response or a failure.</param>
internal sealed class TestClient<TCommand, TResult>(Func<IRaftRequest, TimeSpan, object> ask) : IRaftGroup<TCommand, TResult>
    where TCommand : notnull
{
    private static readonly TimeSpan Patience = TimeSpan.FromSeconds(10);

    public Task<TResult> ApplyAsync(TCommand command, TimeSpan? timeout = null, CancellationToken cancellation = default) =>
        Run(() => RaftGroup<TCommand, TResult>.Typed<TResult>(
            ((Applied)Ask(new Apply(command), timeout, cancellation)).Result, Outcome.Done));

    public Task<TAnswer> ReadAsync<TAnswer>(
        object query,
        ReadConsistency consistency = ReadConsistency.Linearizable,
        TimeSpan? timeout = null,
        CancellationToken cancellation = default) =>
        Run(() => RaftGroup<TCommand, TResult>.Typed<TAnswer>(
            ((ReadResult)Ask(new Read(query, consistency), timeout, cancellation)).Result, Outcome.NotDone));

    private object Ask(IRaftRequest request, TimeSpan? timeout, CancellationToken cancellation)
    {
        cancellation.ThrowIfCancellationRequested();
        return ask(request, timeout ?? Patience) is var answer && answer is RaftFailure failure
            ? throw new RaftRequestException(failure)
            : answer;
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
