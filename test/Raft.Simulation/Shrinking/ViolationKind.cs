using System.Text.RegularExpressions;

namespace Raft.Simulation.Shrinking;

/// <summary>Classifies violations by removing the run-specific numbers and names from their messages.</summary>
internal static partial class ViolationKind
{
    private const int MaxWords = 12;

    public static string Of(string violation)
    {
        var text = Operation().Replace(TimestampPrefix().Replace(violation, string.Empty), "an operation ");
        var end = text.IndexOf(';', StringComparison.Ordinal);
        return string.Join(' ', (end < 0 ? text : text[..end])
            .Split(' ', StringSplitOptions.RemoveEmptyEntries)
            .Where(static word => !word.Any(char.IsDigit))
            .Take(MaxWords));
    }

    [GeneratedRegex(@"^at [\d.]+ s: ")]
    private static partial Regex TimestampPrefix();

    [GeneratedRegex(
        @"(Read|ReadThroughLog|Write|CompareAndSet) \d+ of client \d+ .*?(returned at \d+ with \d+|Unknown|NotDone) ?")]
    private static partial Regex Operation();
}
