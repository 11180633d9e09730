namespace Raft.TestKit.Checking;

/// <summary>The observable state of a state machine: its query results, its fields and its snapshot.</summary>
internal sealed record Sight(IReadOnlyList<(string What, string Text)> Facts, ImmutableArray<byte[]> Snapshot)
{
    private const int MostDifferences = 6;

    /// <summary>Lists the differences between this state and another. The list is empty if they are equal.</summary>
    /// <param name="other">The state to compare with.</param>
    /// <param name="comparesSnapshots">Whether to compare the snapshots' bytes too.</param>
    /// <param name="say">Formats one difference from its label, this state's value and the other state's value.</param>
    public IReadOnlyList<string> Against(Sight other, bool comparesSnapshots, Func<string, string, string, string> say)
    {
        var differences = Facts.Zip(other.Facts, ValueTuple.Create)
            .Where(static pair => pair.Item1.Text != pair.Item2.Text)
            .Select(pair =>
            {
                var (one, another) = TextDifference.Between(pair.Item1.Text, pair.Item2.Text);
                return say(pair.Item1.What, one, another);
            })
            .ToList();
        if (differences.Count > MostDifferences)
        {
            var more = differences.Count - MostDifferences;
            differences.RemoveRange(MostDifferences, more);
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
