using System.Runtime.ExceptionServices;
using Raft.Actors.Serialization.Schemas;
using Raft.Tables.Rows;

namespace Raft.Tables.Tables;

/// <summary>How a long scan is divided among threads.</summary>
internal sealed record ScanWorkers
{
    /// <summary>Runs all parts on the scan's own thread.</summary>
    public static ScanWorkers None { get; } = new();

    /// <summary>The size of a part. So many small rows take a few milliseconds.</summary>
    public int RowsPerPart { get; init; } = 8192;

    /// <summary>Starts work on another thread, or returns false if no core is to spare.</summary>
    public Func<Action, bool> TryStart { get; init; } = static _ => false;
}

/// <summary>
/// One parallel aggregate of a query. Each part has a transaction of its own, on the query's view and with its limits. The
/// query's thread runs parts too, so it waits only for those that another thread has begun, and needs no other thread.
/// </summary>
/// <param name="query">The query's transaction.</param>
/// <param name="range">The range.</param>
/// <param name="prefix">The prefix of its table or index.</param>
/// <param name="aggregate">Computes the result of a part.</param>
internal sealed class ParallelScan<TResult>(
    Transaction query, KeyRange range, byte[] prefix, Func<Transaction, KeyRange, TResult> aggregate)
{
    private readonly List<KeyRange> _parts = query.Split(range, prefix);

    // Guards the next three fields, and is pulsed when a part ends.
    private readonly object _gate = new();
    private readonly Dictionary<int, Outcome> _ended = [];
    private int _begun;
    private bool _isStopped;

    // Only the query's thread uses these.
    private int _taken;
    private int _threads = 1;

    /// <summary>Returns the combined result, or throws the exception of the first part that has failed.</summary>
    public TResult Run(Func<TResult, TResult, TResult> combine)
    {
        query.IsSplit = true;
        try
        {
            var total = GetNextResult();
            while (_taken < _parts.Count)
            {
                total = combine(total, GetNextResult());
            }

            return total;
        }
        finally
        {
            // The limits on threads count queries, so none of the application's code may outlive this call.
            for (var begun = Stop(); _taken < begun;)
            {
                TakeNext();
            }

            query.IsSplit = false;
        }
    }

    private TResult GetNextResult()
    {
        while (_threads < _parts.Count - _taken && query.Workers.TryStart(RunRemaining))
        {
            _threads++;
        }

        while (!HasEnded(_taken) && TryRunNext(isSpare: false))
        {
        }

        var outcome = TakeNext();
        outcome.Failure?.Throw();
        query.CountReadsOf(outcome.Part);
        return outcome.Result!;
    }

    private bool HasEnded(int part)
    {
        lock (_gate)
        {
            return _ended.ContainsKey(part);
        }
    }

    /// <summary>Waits for the next part in order, which must have begun.</summary>
    private Outcome TakeNext()
    {
        Outcome? outcome;
        lock (_gate)
        {
            while (!_ended.Remove(_taken, out outcome))
            {
                Monitor.Wait(_gate);
            }
        }

        _taken++;
        if (outcome.Part.AbortCause is { } cause)
        {
            query.Abort(cause);
        }

        return outcome;
    }

    /// <summary>Lets no further part begin, and returns how many have.</summary>
    private int Stop()
    {
        lock (_gate)
        {
            _isStopped = true;
            return _begun;
        }
    }

    private void RunRemaining()
    {
        while (TryRunNext(isSpare: true))
        {
        }
    }

    private bool TryRunNext(bool isSpare)
    {
        int part;
        lock (_gate)
        {
            if (_isStopped || _begun == _parts.Count)
            {
                return false;
            }

            part = _begun++;
        }

        var outcome = RunPart(_parts[part], isSpare);
        lock (_gate)
        {
            _isStopped |= outcome.Failure is not null;
            _ended.Add(part, outcome);
            Monitor.Pulse(_gate);
        }

        return true;
    }

    private Outcome RunPart(KeyRange keys, bool isSpare)
    {
        var part = query.CreatePart();
        part.Yields = isSpare;
        try
        {
            using var culture = InvariantCultureScope.Enter();
            var result = aggregate(part, keys);
            part.ThrowIfAborted();
            return new Outcome(part, result, Failure: null);
        }
        catch (Exception cause)
        {
            return new Outcome(part, default, ExceptionDispatchInfo.Capture(cause));
        }
        finally
        {
            part.End();
        }
    }

    private sealed record Outcome(Transaction Part, TResult? Result, ExceptionDispatchInfo? Failure);
}
