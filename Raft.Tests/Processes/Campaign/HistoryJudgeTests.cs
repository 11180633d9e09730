using System.Globalization;

namespace Raft.Tests.Processes.Campaign;

public sealed class HistoryJudgeTests
{
    // Each event is: kind, call and return in milliseconds, value, version, and an outcome unless it is done.
    private const string TwoWrites = "Write 0 10 x 1; Write 20 30 y 2";

    [Theory]
    [InlineData($"{TwoWrites}; LeaseRead 25 40 x 1; Change 0 12 x 1; Change 0 35 y 2")]
    [InlineData($"{TwoWrites}; BoundedRead 300 310 x 1; StaleRead 900 910 x 1")]
    [InlineData("Write 0 10 x 0 Unknown; Write 20 30 y 1; FollowerRead 40 50 x 2")]
    [InlineData($"{TwoWrites}; WatchStart 0 15 - 1; Change 0 35 y 2")]
    public void Legal_history_is_accepted(string history) => Assert.Empty(HistoryJudge.FindViolations(Parse(history)));

    [Theory]
    [InlineData($"{TwoWrites}; LeaseRead 31 40 x 1", "a read is stale")]
    [InlineData($"{TwoWrites}; LinearizableRead 11 15 - 0", "a read is stale")]
    [InlineData($"{TwoWrites}; BoundedRead 331 340 x 1", "a read is stale")]
    [InlineData($"{TwoWrites}; StaleRead 21 22 y 2; FollowerRead 23 24 x 1", "a read is stale")]
    [InlineData($"{TwoWrites}; StaleRead 11 15 y 2", "a value was seen that nobody had written")]
    [InlineData($"{TwoWrites}; StaleRead 40 50 x 3", "a write has two versions")]
    [InlineData($"{TwoWrites}; Change 0 35 y 2", "a watch skipped or repeated")]
    [InlineData($"{TwoWrites}; Change 0 12 x 1; Change 0 13 x 1", "a watch skipped or repeated")]
    [InlineData("Write 0 10 x 1; Write 5 30 y 1", "a version was issued twice")]
    [InlineData("Write 0 10 x 2; Write 20 30 y 0 Unknown; StaleRead 40 50 y 1", "a write took effect before it was sent")]
    [InlineData("Write 0 10 x 0 NotDone; StaleRead 20 30 x 1", "a refused write was applied")]
    public void Illegal_history_is_rejected(string history, string violation) => Assert.Contains(
        HistoryJudge.FindViolations(Parse(history)), found => found.StartsWith(violation, StringComparison.Ordinal));

    private static List<CampaignEvent> Parse(string history) => [.. history.Split("; ").Select(static line =>
    {
        var words = line.Split(' ');
        var kind = Enum.Parse<EventKind>(words[0]);
        return new CampaignEvent(kind, "client", "n1", 1000 * Number(words[1]), 1000 * Number(words[2]))
        {
            Key = kind == EventKind.WatchStart ? null : "a",
            Value = words[3] == "-" ? null : words[3],
            Version = Number(words[4]),
            Outcome = words.Length > 5 ? Enum.Parse<KnownOutcome>(words[5]) : KnownOutcome.Done,
        };
    })];

    private static long Number(string word) => long.Parse(word, CultureInfo.InvariantCulture);
}
