namespace Raft.Tables.Rows;

/// <summary>The keys of two tombstones between which a <see cref="RowOverlay"/> has no row.</summary>
internal readonly record struct TombstoneRun(ReadOnlyMemory<byte> Low, ReadOnlyMemory<byte> High)
{
    /// <summary>Returns the run that covers this one and an adjacent one.</summary>
    public TombstoneRun Join(TombstoneRun? adjacent) => adjacent switch
    {
        null => this,
        { } lower when lower.Low.Span.SequenceCompareTo(Low.Span) < 0 => new(lower.Low, High),
        { } higher => new(Low, higher.High),
    };
}

/// <summary>The disjoint runs of tombstones that searches have crossed, so that the next one crosses each in one step.</summary>
internal sealed class TombstoneRuns
{
    // Each run is a row, with its low end as the key and its high end as the value.
    private readonly RowTree _runs = new();

    public void Add(TombstoneRun run) => _runs.Put(StoredRow.Of(run.Low.Span, run.High.Span));

    /// <summary>Removes and returns the run of a tombstone, which may consist of that tombstone alone.</summary>
    public TombstoneRun Take(ReadOnlyMemory<byte> tombstone) => Remove(tombstone.Span) ?? new(tombstone, tombstone);

    /// <summary>Excludes a key that is about to get a row.</summary>
    public void SplitAt(ReadOnlySpan<byte> key, IRowReader writes)
    {
        if (Remove(key) is not { } run)
        {
            return;
        }

        if (!key.SequenceEqual(run.Low.Span))
        {
            Add(run with { High = writes.Seek(key, SeekMode.Before)!.Value.Key });
        }

        if (!key.SequenceEqual(run.High.Span))
        {
            Add(run with { Low = writes.Seek(key, SeekMode.After)!.Value.Key });
        }
    }

    private TombstoneRun? Remove(ReadOnlySpan<byte> key)
    {
        var nearest = _runs.Seek(key, SeekMode.At) ?? _runs.Seek(key, SeekMode.Before);
        if (nearest is not { } run || run.Value.Span.SequenceCompareTo(key) < 0)
        {
            return null;
        }

        _runs.Delete(run.KeySpan);
        return new TombstoneRun(run.Key, run.Value);
    }
}
