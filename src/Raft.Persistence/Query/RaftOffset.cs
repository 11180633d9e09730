using System.Globalization;
using Akka.Persistence.Query;

namespace Raft.Persistence;

/// <summary>
/// The offset of a query that spans several partitions. Partitions have no common event order, so the offset holds one
/// position per partition.
/// </summary>
/// <remarks>
/// To persist an offset, store the result of <see cref="ToString"/>, such as <c>4711,4690,0</c>, and restore it with
/// <see cref="Parse"/>. Instances are immutable.
/// </remarks>
public sealed class RaftOffset : Offset, IEquatable<RaftOffset>
{
    private readonly long[] _positions;

    /// <summary>Creates an offset from one position per partition.</summary>
    /// <param name="positions">
    /// The offset of the last event read from each partition, in partition order; 0 if none was read.
    /// </param>
    /// <exception cref="ArgumentException">The list is empty or contains a negative position.</exception>
    public RaftOffset(IReadOnlyList<long> positions)
    {
        ArgumentNullException.ThrowIfNull(positions);
        _positions = [.. positions];
        if (_positions is [] || _positions.Min() < 0)
        {
            throw new ArgumentException(
                $"'{this}' is not a valid offset; specify a non-negative position for each partition.", nameof(positions));
        }
    }

    /// <summary>The offset of the last event read from each partition, in partition order; 0 if none was read.</summary>
    public IReadOnlyList<long> Positions => _positions.AsReadOnly();

    /// <summary>Parses a string produced by <see cref="ToString"/>.</summary>
    /// <param name="text">Comma-separated positions, such as <c>4711,4690,0</c>.</param>
    /// <returns>The parsed offset.</returns>
    /// <exception cref="FormatException">The string is not a comma-separated list of non-negative integers.</exception>
    public static RaftOffset Parse(string text)
    {
        ArgumentNullException.ThrowIfNull(text);
        return new(Array.ConvertAll(text.Split(','), ParsePosition));

        long ParsePosition(string part) => long.TryParse(part, NumberStyles.None, CultureInfo.InvariantCulture, out var position)
            ? position
            : throw new FormatException(
                $"'{text}' is not a valid offset; expected comma-separated integers, such as 4711,4690,0.");
    }

    /// <summary>
    /// Compares two offsets of the same query, including offsets from before and after a restart. The order of offsets from
    /// different queries is not meaningful.
    /// </summary>
    /// <param name="other">The offset to compare with.</param>
    /// <returns>
    /// A negative number, zero or a positive number if this offset is before, equal to or after <paramref name="other"/>.
    /// </returns>
    /// <exception cref="InvalidOperationException">
    /// <paramref name="other"/> is not a <see cref="RaftOffset"/>. Akka's own offsets behave the same way.
    /// </exception>
    public override int CompareTo(Offset other) => other is RaftOffset offset
        ? _positions.AsSpan().SequenceCompareTo(offset._positions)
        : throw new InvalidOperationException($"A {nameof(RaftOffset)} cannot be compared to '{other}'.");

    /// <inheritdoc />
    public bool Equals(RaftOffset? other) => other is not null && _positions.AsSpan().SequenceEqual(other._positions);

    /// <inheritdoc />
    public override bool Equals(object? obj) => Equals(obj as RaftOffset);

    /// <inheritdoc />
    public override int GetHashCode() => _positions.Aggregate(0, HashCode.Combine);

    /// <summary>Returns the positions as a comma-separated string that <see cref="Parse"/> accepts.</summary>
    public override string ToString() =>
        string.Join(',', _positions.Select(static position => position.ToString(CultureInfo.InvariantCulture)));
}
