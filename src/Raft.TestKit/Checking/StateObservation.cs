namespace Raft.TestKit.Checking;

/// <summary>The observable state of a state machine: its query results, its fields and its snapshot.</summary>
internal sealed record StateObservation(IReadOnlyList<(string What, string Text)> Values, ImmutableArray<byte[]> Snapshot)
{
    private const int MaxDifferences = 6;

    /// <summary>Lists the differences between this state and another. The list is empty if they are equal.</summary>
    /// <param name="other">The state to compare with.</param>
    /// <param name="comparesSnapshots">Whether to compare the snapshots' bytes too.</param>
    /// <param name="format">Formats one difference from its label, this state's value and the other state's value.</param>
    public IReadOnlyList<string> CompareWith(
        StateObservation other, bool comparesSnapshots, Func<string, string, string, string> format)
    {
        var differences = Values.Zip(other.Values, ValueTuple.Create)
            .Where(static pair => pair.Item1.Text != pair.Item2.Text)
            .Select(pair =>
            {
                var (thisText, otherText) = TextDifference.Between(pair.Item1.Text, pair.Item2.Text);
                return format(pair.Item1.What, thisText, otherText);
            })
            .ToList();
        if (differences.Count > MaxDifferences)
        {
            var more = differences.Count - MaxDifferences;
            differences.RemoveRange(MaxDifferences, more);
            differences.Add($"and {more} more");
        }

        byte[] bytes = [.. Snapshot.SelectMany(static block => block)];
        byte[] others = [.. other.Snapshot.SelectMany(static block => block)];
        if (comparesSnapshots && !bytes.AsSpan().SequenceEqual(others))
        {
            differences.Add($"the snapshots {TextDifference.Between(bytes, others)}");
        }

        return differences;
    }
}
