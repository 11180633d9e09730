namespace Raft.Messages;

/// <summary>
/// Majority calculations. A quorum is more than half of the voters, so any two quorums overlap (dissertation 3.6.3).
/// </summary>
internal static class Quorum
{
    /// <summary>
    /// Returns the quorum size for a number of voters. It is 0 without voters, although no quorum can be reached then.
    /// </summary>
    public static int SizeOf(int voters) => voters == 0 ? 0 : (voters / 2) + 1;

    /// <summary>Returns whether a count is a majority of the voters. Always false without voters.</summary>
    public static bool IsReached(int count, int voters) => voters > 0 && count >= SizeOf(voters);

    /// <summary>Returns the highest value that a majority of the voters has reached.</summary>
    /// <param name="values">One value per voter, in any order. The span is sorted in place.</param>
    /// <exception cref="ArgumentException">There are no voters.</exception>
    public static T ReachedBy<T>(Span<T> values)
        where T : IComparable<T>
    {
        if (values.IsEmpty)
        {
            throw new ArgumentException("a quorum needs at least one voter", nameof(values));
        }

        // An insertion sort suits a handful of values, and a new leader need not wait for .NET's sort to be compiled.
        for (var sorted = 1; sorted < values.Length; sorted++)
        {
            var value = values[sorted];
            var position = sorted;
            for (; position > 0 && values[position - 1].CompareTo(value) > 0; position--)
            {
                values[position] = values[position - 1];
            }

            values[position] = value;
        }

        // In ascending order, the lower median and all values after it form a majority.
        return values[(values.Length - 1) / 2];
    }
}
