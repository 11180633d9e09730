using Raft.Tables.Serving;

namespace Raft.Tables.Queries;

/// <summary>The waiting queries of one type, and the limits that keep that type from taking all threads or cores.</summary>
internal sealed class QueryTypeQueue(string type, int maxLong)
{
    // The client processes are served round-robin, so a flood of queries from one process delays the others by only one query.
    private readonly OrderedDictionary<Address, LinkedList<PendingQuery>> _byProcess = [];
    private readonly LinkedList<PendingQuery> _long = [];
    private int _turn;
    private int _runningLong;

    public string Type => type;

    /// <summary>The number of threads that this type's queries have to themselves.</summary>
    public int Threads { get; set; }

    public IEnumerable<PendingQuery> Waiting => _byProcess.Values.Append(_long).SelectMany(static queries => queries);

    private bool HasThread => Threads < HandlerFaults.MaxHangingPerType;

    public void Add(PendingQuery query) => ListOf(query).AddLast(query);

    /// <summary>Returns a query that no worker has started to the front.</summary>
    public void PutBack(PendingQuery query) => ListOf(query).AddFirst(query);

    /// <summary>Records that a query has run, so that the round-robin continues with the next client process.</summary>
    public void OnServed(PendingQuery query) => _turn = _byProcess.IndexOf(query.Process);

    public PendingQuery? TakeShort()
    {
        for (var i = 0; i < _byProcess.Count && HasThread; i++)
        {
            _turn = (_turn + 1) % _byProcess.Count;
            if (TakeFirst(_byProcess.GetAt(_turn).Value) is { } query)
            {
                return query;
            }
        }

        return null;
    }

    /// <summary>Returns the next long query if it may run. <see cref="ExitLong"/> must follow.</summary>
    public PendingQuery? TakeLong(TimeSpan now)
    {
        if (_long.First is not { } oldest || !HasThread || !TryEnterLong())
        {
            return null;
        }

        // Under overload, the oldest has too little time left, and in that order none would ever finish (adaptive LIFO).
        var next = now - oldest.Value.Request.Since > oldest.Value.Timeout / 2 ? _long.Last! : oldest;
        _long.Remove(next);
        return next.Value;
    }

    /// <summary>Counts a query as a running long one, unless there are too many. Any thread may call this.</summary>
    public bool TryEnterLong()
    {
        if (Interlocked.Increment(ref _runningLong) <= maxLong)
        {
            return true;
        }

        ExitLong();
        return false;
    }

    public void ExitLong() => Interlocked.Decrement(ref _runningLong);

    /// <summary>Forgets the queries that have had their response.</summary>
    public void RemoveEnded()
    {
        var remaining = Waiting.Where(static query => !query.HasResponse).ToList();
        _byProcess.Clear();
        _long.Clear();
        remaining.ForEach(Add);
    }

    private static PendingQuery? TakeFirst(LinkedList<PendingQuery> queries)
    {
        if (queries.First?.Value is not { } first)
        {
            return null;
        }

        queries.RemoveFirst();
        return first;
    }

    private LinkedList<PendingQuery> ListOf(PendingQuery query)
    {
        if (query.IsLong)
        {
            return _long;
        }

        if (!_byProcess.TryGetValue(query.Process, out var queries))
        {
            queries = [];
            _byProcess.Add(query.Process, queries);
        }

        return queries;
    }
}
