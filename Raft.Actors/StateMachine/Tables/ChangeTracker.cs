namespace Raft.Actors.StateMachine.Tables;

/// <summary>
/// Finds the rows of a table that may have moved in an index since the handler last read it. The handler may change any object
/// that it has ever got, and nothing reports that, so such objects are compared with <see cref="ObjectSnapshots"/>.
/// </summary>
/// <param name="loaded">The rows that the handler has got so far.</param>
/// <param name="isImmutable">Whether the rows' type rules out changes in place.</param>
internal sealed class ChangeTracker(IEnumerable<TrackedRow> loaded, bool isImmutable)
{
    // Most commands read an index once or twice, and snapshots would only slow them down.
    private const int ReadsWithoutSnapshots = 2;

    // The rows that may have changed, in order. Each index has caught up with a part of this list.
    private readonly List<TrackedRow> _candidates = [];
    private readonly Dictionary<IndexDefinition, int> _positions = [];
    private HashSet<TrackedRow> _withoutSnapshot = [.. loaded];
    private ObjectSnapshots? _snapshots;
    private int _reads;

    /// <summary>Records that the handler has got a row. Even a record may change then, through an object mapper.</summary>
    public void OnLoaded(TrackedRow row)
    {
        if (_snapshots?.Contains(row) != true)
        {
            _withoutSnapshot.Add(row);
        }
    }

    public void OnChanged(TrackedRow row)
    {
        _snapshots?.Remove(row);
        _withoutSnapshot.Add(row);
    }

    public void OnRemoved(TrackedRow row)
    {
        _snapshots?.Remove(row);
        _withoutSnapshot.Remove(row);
    }

    /// <summary>Returns the rows that may have changed since the last call for an index.</summary>
    public IEnumerable<TrackedRow> TakeCandidates(IndexDefinition index)
    {
        _snapshots?.FindChanged().ForEach(OnChanged);
        _candidates.AddRange(_withoutSnapshot);
        _reads++;
        if (_reads > ReadsWithoutSnapshots && _withoutSnapshot.Count > 0)
        {
            TakeSnapshots();
        }

        var position = _positions.GetValueOrDefault(index);
        _positions[index] = _candidates.Count;
        return _candidates[position..].Distinct().Where(static row => row.State != RowState.Removed);
    }

    private void TakeSnapshots()
    {
        var rows = _withoutSnapshot;
        _withoutSnapshot = [];
        if (isImmutable)
        {
            return;
        }

        _snapshots ??= new ObjectSnapshots();
        foreach (var row in rows)
        {
            if (!_snapshots.TryAdd(row))
            {
                _withoutSnapshot.Add(row);
            }
        }
    }
}
