using Raft.Actors.Protocol.Primitives;

namespace Raft.Persistence.Messages;

/// <summary>The offsets between two exclusive bounds, which only a lost history or an imported journal has issued.</summary>
internal readonly record struct OffsetGap(long After, long Before);

/// <summary>
/// The offsets that a group has skipped, in ascending order: at most two gaps per epoch. A projection with such an offset has
/// processed events that the group does not have. The default value has no gaps.
/// </summary>
internal readonly record struct OffsetGaps
{
    // 1 January 2025. Microseconds since then stay within one ImportRange for 31 years, so that an import that is repeated after
    // a restore still recognizes the projections that it has moved.
    private const long ClockOrigin = 1_735_689_600_000;

    private readonly ImmutableArray<OffsetGap> _gaps;

    private OffsetGaps(ImmutableArray<OffsetGap> gaps) => _gaps = gaps;

    /// <summary>The position before the current epoch's first event, which identifies that epoch.</summary>
    public long End => _gaps.IsDefaultOrEmpty ? 0 : _gaps[^1].Before;

    public static OffsetGaps Read(ref WireReader reader)
    {
        var gaps = new OffsetGap[reader.Count(minimumSize: 2)];
        for (var i = 0; i < gaps.Length; i++)
        {
            gaps[i] = new OffsetGap(reader.Index(), reader.Index());
        }

        return gaps is [] ? default : new([.. gaps]);
    }

    /// <summary>Adds the gap of an epoch that continues from the given position.</summary>
    public OffsetGaps With(Epoch epoch, long lastPosition)
    {
        var known = Math.Max(lastPosition, End);
        var start = ImportRange.StartOf(ImportRange.Of(known));
        var shifted = epoch with { Timestamp = epoch.Timestamp - ClockOrigin };
        return With(new OffsetGap(lastPosition, start + shifted.ContinueAfter(known - start)));
    }

    /// <summary>Adds a gap. It replaces the last one if no event lies between them.</summary>
    public OffsetGaps With(OffsetGap gap)
    {
        var earlier = _gaps.AsSpan();
        if (earlier is [.., var last] && last.After == gap.After)
        {
            earlier = earlier[..^1];
        }

        return new([.. earlier, gap]);
    }

    /// <summary>Returns the gap that contains an offset, or null.</summary>
    public OffsetGap? Find(long offset)
    {
        foreach (var gap in _gaps.AsSpan())
        {
            if (gap.After < offset && offset < gap.Before)
            {
                return gap;
            }
        }

        return null;
    }

    public void Write(ref WireWriter writer)
    {
        writer.Index(_gaps.AsSpan().Length);
        foreach (var gap in _gaps.AsSpan())
        {
            writer.Index(gap.After);
            writer.Index(gap.Before);
        }
    }

    public bool Equals(OffsetGaps other) => _gaps.AsSpan().SequenceEqual(other._gaps.AsSpan());

    public override int GetHashCode() => End.GetHashCode();
}
