namespace Raft.Tables.Tables;

/// <summary>
/// Finds the rows that may have moved in an index since the handler last read it. The handler may change any object that it has
/// ever got, and nothing reports that, so such objects are compared with <see cref="ObjectSnapshots"/>.
/// </summary>
/// <remarks>
/// That costs a few nanoseconds per held object and lookup. The cost disappears if the index's function reads only fields that
/// cannot change (<see cref="IndexInputs"/>).
/// </remarks>
/// <param name="index">The index.</param>
/// <param name="loaded">The rows that the handler has got so far.</param>
/// <param name="isImmutable">Whether the rows' type rules out changes in place.</param>
internal sealed class ChangeTracker(IndexDefinition index, IEnumerable<TrackedRow> loaded, bool isImmutable)
{
    // Most commands hold few rows, or read an index only once or twice. Snapshots would slow them down.
    private const int RowsWithoutSnapshots = 4;
    private const int ReadsWithoutSnapshots = 2;

    private HashSet<TrackedRow> _candidates = [.. loaded];
    private ObjectSnapshots? _snapshots;
    private int _reads;

    public IndexDefinition Index => index;

    /// <summary>Makes a row a candidate. Even a record may change once the handler gets it, through an object mapper.</summary>
    public void Add(TrackedRow row)
    {
        _snapshots?.Remove(row);
        _candidates.Add(row);
    }

    public void Remove(TrackedRow row)
    {
        _snapshots?.Remove(row);
        _candidates.Remove(row);
    }

    /// <summary>Returns the rows that may have changed since the last call.</summary>
    public HashSet<TrackedRow> TakeCandidates()
    {
        _snapshots?.FindChanged().ForEach(Add);
        _reads++;
        var rows = _candidates;
        if (_reads > ReadsWithoutSnapshots && rows.Count > RowsWithoutSnapshots)
        {
            _candidates = isImmutable ? [] : TakeSnapshots(rows);
        }

        return rows;
    }

    /// <summary>Returns the rows of which no snapshot can be taken.</summary>
    private HashSet<TrackedRow> TakeSnapshots(HashSet<TrackedRow> rows)
    {
        _snapshots ??= new ObjectSnapshots(index.Inputs);
        return [.. rows.Where(row => !_snapshots.TryAdd(row))];
    }
}
