using Raft.Backups;

namespace Raft.Tests.Backups;

public sealed class ReplacedStateTests
{
    [Fact]
    public void Result_of_a_restore_through_a_client_is_readable()
    {
        var saved = new ReplacedState("/data/new") { EarlierPaths = ["/data/old"] };

        var read = BackupFormat.Read<ReplacedState>(BackupFormat.Write(saved));

        Assert.Equal(("/data/new", null, "/data/old"), (read.Path, read.Server, Assert.Single(read.EarlierPaths)));
    }

    [Fact]
    public void Saved_states_of_the_last_week_and_the_newest_three_are_kept()
    {
        var random = new Random(1);
        var now = new DateTimeOffset(2027, 1, 3, 0, 0, 0, TimeSpan.FromHours(2));
        for (var run = 0; run < 500; run++)
        {
            var ages = Enumerable.Range(0, random.Next(12)).Select(_ => random.Next(-24, 400)).Distinct().ToList();
            var unfinished = $"{NameOf(0)}.x.partial";

            var expired = ReplacedStates.FindExpired([.. ages.Select(NameOf), unfinished], now);

            var expected = ages.Where(age => age > 7 * 24 && ages.Count(other => other < age) >= 3).Select(NameOf);
            Assert.Equal(expected.Append(unfinished).Order(), expired.Order());
        }

        string NameOf(int hours) => ReplacedStates.NameAt(now.AddHours(-hours));
    }
}
