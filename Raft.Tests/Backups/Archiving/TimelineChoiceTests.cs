using Raft.Backups;
using Raft.Backups.Archiving;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests which timeline a restore reads and a leader continues, with generated timelines.</summary>
public sealed class TimelineChoiceTests
{
    [Fact]
    public void Restore_reads_the_named_timeline_or_the_only_open_one_whatever_their_ranks()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var timelines = Generate(random);
            var named = timelines[random.Next(timelines.Count)];

            Assert.Same(named, TimelineChoice.ToRead(timelines, named.Timeline.Name));
            Assert.Throws<BackupException>(() => TimelineChoice.ToRead(timelines, "unknown"));
            if (timelines.FindAll(static one => one.IsOpen) is [var only])
            {
                Assert.Same(only, TimelineChoice.ToRead(timelines, name: null));
                continue;
            }

            var refused = Assert.Throws<BackupException>(() => TimelineChoice.ToRead(timelines, name: null));
            Assert.All(timelines, one => Assert.Contains(one.Timeline.Name, refused.Message));
        }
    }

    [Fact]
    public void Timelines_of_several_clusters_need_a_choice_whether_open_or_closed()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var timelines = Generate(new Random(seed));

            var refusal = Record.Exception(() => TimelineChoice.RequireOneCluster(timelines));

            Assert.Equal(timelines.Exists(end => end.Timeline.Group != timelines[0].Timeline.Group), refusal is BackupException);
        }
    }

    [Fact]
    public void Leader_continues_only_a_timeline_that_its_log_proves_or_that_has_never_had_a_rival()
    {
        for (var seed = 0; seed < 300; seed++)
        {
            var random = new Random(seed);
            var judged = Generate(random).ConvertAll(end => (End: end, Origin: (EntryOrigin)random.Next(3)));

            var continued = TimelineChoice.ToContinue(judged);

            var allowed = judged.FindAll(one => one.Origin == EntryOrigin.Own
                || (one.Origin == EntryOrigin.Unknown && one.End.IsOpen && judged.Count == 1));
            Assert.Equal(allowed.Count == 0, continued is null);
            Assert.True(continued is null || allowed.Exists(one => one.End == continued));
            Assert.Equal(allowed.Exists(static one => one.End.IsOpen), continued is { IsOpen: true });
        }
    }

    private static List<TimelineEnd> Generate(Random random) =>
    [
        .. Enumerable.Range(0, random.Next(1, 5)).Select(number =>
        {
            var term = (long)random.Next(3) << TermLimits.ElectionBits;
            var timeline = Timeline.Create(new GroupIdentity((uint)random.Next(1, 3)), term, (uint)number);
            var last = new LogPosition(random.Next(100), term, random.Next());
            var folder = new TimelineFolder(null!, "group", timeline);
            return new TimelineEnd(folder, last, new Moment(last.Index, last.Timestamp), IsOpen: random.Next(2) == 0);
        }),
    ];
}
