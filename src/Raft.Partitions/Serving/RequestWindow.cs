namespace Raft.Partitions.Serving;

/// <summary>What an actor does when its request has succeeded, or has failed for a reason.</summary>
internal sealed record Continuation(Action<object> OnResult, Action<string> OnFailure);

/// <summary>
/// Collects the results of concurrent requests, in the order in which they were sent. It waits for all of them even after a
/// failure, so that its actor has only one step in progress.
/// </summary>
/// <param name="count">The number of requests.</param>
/// <param name="next">Receives the array of results, or the first failure.</param>
internal sealed class RequestWindow<TResult>(int count, Continuation next)
{
    private readonly TResult[] _results = new TResult[count];
    private int _completed;
    private string? _failure;

    /// <summary>Returns the continuation of the request at a position.</summary>
    public Continuation At(int position) => new(result => OnResult(position, (TResult)result), OnFailure);

    private void OnResult(int position, TResult result)
    {
        _results[position] = result;
        OnCompleted();
    }

    private void OnFailure(string reason)
    {
        _failure ??= reason;
        OnCompleted();
    }

    private void OnCompleted()
    {
        _completed++;
        if (_completed < _results.Length)
        {
            return;
        }

        if (_failure is null)
        {
            next.OnResult(_results);
        }
        else
        {
            next.OnFailure(_failure);
        }
    }
}
