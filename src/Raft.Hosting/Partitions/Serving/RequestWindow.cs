namespace Raft.Partitions.Serving;

/// <summary>Collects the results of concurrent requests, in the order in which the requests were sent.</summary>
/// <param name="step">The step that continues once every request has completed.</param>
/// <param name="count">The number of requests.</param>
internal sealed class RequestWindow(object step, int count)
{
    private readonly object[] _results = new object[count];
    private int _completed;

    public object Step => step;

    public bool IsComplete => _completed == _results.Length;

    /// <summary>The reason of the first failure; null if no request has failed.</summary>
    public string? Failure { get; private set; }

    public void Succeed(int position, object result)
    {
        _results[position] = result;
        _completed++;
    }

    public void Fail(string reason)
    {
        Failure ??= reason;
        _completed++;
    }

    /// <summary>Returns the results of a complete window without a failure.</summary>
    public T[] GetResults<T>() => [.. _results.Cast<T>()];
}
