namespace Raft.Tables.Rows;

/// <summary>The runs of tombstones that searches have crossed, so that the next one crosses each in one step.</summary>
internal sealed class TombstoneRuns
{
    // Stepping over this many tombstones is cheaper than remembering them.
    private const int MaxSteps = 2;

    // Each run is a row, with its low end as the key and its high end as the value.
    private readonly RowTree _runs = new();

    /// <summary>Continues a search that has found a tombstone, up to the next row; null if there is none.</summary>
    /// <param name="tombstone">The tombstone.</param>
    /// <param name="mode">The search's mode, which must have a direction.</param>
    /// <param name="seekAny">Finds the nearest row or tombstone.</param>
    public StoredRow? Cross(StoredRow tombstone, SeekMode mode, Func<ReadOnlySpan<byte>, SeekMode, StoredRow?> seekAny)
    {
        var onward = mode == SeekMode.Before ? SeekMode.Before : SeekMode.After;
        StoredRow? row = tombstone;
        TombstoneRun? crossed = null;
        for (var steps = 0; row is { IsTombstone: true, Key: var last }; steps++)
        {
            if (steps >= MaxSteps)
            {
                var next = Remove(last.Span) ?? new TombstoneRun(last, last);
                crossed = crossed?.Join(next) ?? next;
                last = mode == SeekMode.Before ? next.Low : next.High;
            }

            row = seekAny(last.Span, onward);
        }

        if (crossed is { } run)
        {
            Add(run);
        }

        return row;
    }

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

    private void Add(TombstoneRun run) => _runs.Put(StoredRow.Of(run.Low.Span, run.High.Span));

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

    /// <summary>The keys of two tombstones between which there is no row.</summary>
    private readonly record struct TombstoneRun(ReadOnlyMemory<byte> Low, ReadOnlyMemory<byte> High)
    {
        /// <summary>Returns the run that covers this one and another, with no row between them.</summary>
        public TombstoneRun Join(TombstoneRun other) => new(
            Low.Span.SequenceCompareTo(other.Low.Span) < 0 ? Low : other.Low,
            High.Span.SequenceCompareTo(other.High.Span) > 0 ? High : other.High);
    }
}
