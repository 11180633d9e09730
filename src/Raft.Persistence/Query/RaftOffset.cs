using System.Globalization;
using Akka.Persistence.Query;

namespace Raft.Persistence.Query;

/// <summary>
/// The place of a query among the events of several partitions, which have no common order: how far it has read each of them.
/// Store its text, such as <c>4711,4690,0</c>, and <see cref="Parse"/> that.
/// </summary>
public sealed class RaftOffset : Offset, IEquatable<RaftOffset>
{
    private readonly long[] _positions;

    /// <summary>Makes one.</summary>
    /// <param name="positions">For each partition, in their order, the offset of the last event read; 0: none.</param>
    /// <exception cref="ArgumentException">There is no position, or one is negative.</exception>
    public RaftOffset(IReadOnlyList<long> positions)
    {
        ArgumentNullException.ThrowIfNull(positions);
        _positions = [.. positions];
        if (_positions is [] || _positions.Min() < 0)
        {
            throw new ArgumentException($"'{this}' is no offset; give each partition a position from 0 on.", nameof(positions));
        }
    }

    /// <summary>For each partition, the offset of the last event that was read; 0: none.</summary>
    public IReadOnlyList<long> Positions => _positions.AsReadOnly();

    /// <summary>Reads what <see cref="ToString"/> wrote.</summary>
    /// <exception cref="FormatException">The text is something else.</exception>
    public static RaftOffset Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new(Array.ConvertAll(text.Split(','), PositionOf));

        long PositionOf(string part) => long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var position)
            ? position
            : throw new FormatException($"'{text}' is no offset; it must be whole numbers with commas, such as 4711,4690,0.");
    }

    /// <summary>Orders the offsets of one query, also over its restarts. Those of different queries have no true order.</summary>
    /// <exception cref="InvalidOperationException">The other one is of another kind, as with Akka's own offsets.</exception>
    public override int CompareTo(Offset other) => other is RaftOffset offset
        ? _positions.AsSpan().SequenceCompareTo(offset._positions)
        : throw new InvalidOperationException($"A {nameof(RaftOffset)} cannot be compared to '{other}'.");

    /// <inheritdoc />
    public bool Equals(RaftOffset? other) => other is not null && _positions.AsSpan().SequenceEqual(other._positions);

    /// <inheritdoc />
    public override bool Equals(object? obj) => Equals(obj as RaftOffset);

    /// <inheritdoc />
    public override int GetHashCode() => _positions.Aggregate(0, HashCode.Combine);

    /// <summary>The positions, with commas between them.</summary>
    public override string ToString() =>
        string.Join(',', _positions.Select(static position => position.ToString(CultureInfo.InvariantCulture)));
}
