using Raft.Backups;
using Raft.Backups.Archiving;
using static Raft.Tests.Backups.Archiving.GeneratedTimeline;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests which indexes and times a timeline can restore, with generated objects and a plain model.</summary>
public sealed class TimelineSurveyTests
{
    [Fact]
    public async Task Segments_with_gaps_and_overlaps_restore_exactly_what_a_base_and_an_unbroken_log_reach()
    {
        for (var seed = 0; seed < 25; seed++)
        {
            var random = new Random(seed);
            using var generated = new GeneratedTimeline();
            var stored = new HashSet<long>();
            for (var count = random.Next(3, 14); count > 0; count--)
            {
                var first = random.Next(1, 35);
                var last = first + random.Next(7);
                await generated.WriteLogAsync(first, last, EntryAt);
                stored.UnionWith(Between(first - 1, last));
            }

            long[] bases = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => (long)random.Next(1, 40)).Distinct()];
            await Task.WhenAll(bases.Select(index => generated.WriteBaseAsync(EntryAt(index))));

            var timeline = await generated.ListAsync();

            for (var index = 0L; index < 45; index++)
            {
                var period = timeline.Periods.SingleOrDefault(one => one.Contains(index));
                Assert.Equal(IsRestorable(index), period is not null);
                foreach (var start in period?.Bases.Where(one => one.Last.Index <= index) ?? [])
                {
                    Assert.Equal(Between(start.Last.Index, index), await ReadAsync(timeline, start, index));
                }
            }

            var end = stored.Concat(bases).Max();
            if (IsRestorable(end))
            {
                Assert.Equal(end, timeline.FindLatest().Index);
            }
            else
            {
                Assert.Contains("can restore only up to", Assert.Throws<InvalidDataException>(timeline.FindLatest).Message);
            }

            bool IsRestorable(long index) => bases.Any(start => start <= index && Between(start, index).All(stored.Contains));
        }
    }

    /// <summary>Volumes that were rolled back together elect the same terms again, so the terms may be equal.</summary>
    [Fact]
    public async Task Timeline_that_two_copies_have_written_never_restores_an_entry_after_they_parted()
    {
        for (var seed = 0; seed < 60; seed++)
        {
            var random = new Random(seed);
            using var generated = new GeneratedTimeline();
            var shared = random.Next(2, 20);
            await generated.WriteBaseAsync(EntryAt(1));
            await generated.WriteLogAsync(2, shared, EntryAt);
            foreach (var copy in (int[])[1, 2])
            {
                var term = random.Next(3, 5);
                await generated.WriteLogAsync(shared + 1, shared + random.Next(1, 12), index => index <= shared
                    ? EntryAt(index)
                    : EntryAt(index) with { Term = term, Timestamp = EntryAt(index).Timestamp + copy });
            }

            var timeline = await generated.ListAsync();

            Assert.Equal(shared, Assert.Single(timeline.Periods).Last.Index);
            Assert.Contains("two copies", Assert.Throws<InvalidDataException>(timeline.FindLatest).Message);
            Assert.Contains("two copies", Assert.Throws<BackupException>(() => timeline.FindIndex(shared + 1)).Message);
        }
    }

    [Fact]
    public async Task Segment_that_follows_another_historys_entry_is_refused_when_it_is_read()
    {
        using var generated = new GeneratedTimeline();
        await generated.WriteBaseAsync(EntryAt(1));
        await generated.WriteLogAsync(2, 3, EntryAt);
        await generated.WriteLogAsync(4, 5, static index => EntryAt(index) with { Timestamp = EntryAt(index).Timestamp + 1 });
        var timeline = await generated.ListAsync();

        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(timeline, timeline.Periods[0].Bases[0], 5));

        Assert.Contains("disagree about entry 3", refused.Message);
    }

    [Fact]
    public async Task Time_means_the_one_index_that_all_earlier_commands_and_no_later_ones_have_or_is_refused()
    {
        const int Last = 24;
        var outcomes = new HashSet<bool>();
        for (var seed = 0; seed < 20; seed++)
        {
            var random = new Random(seed);
            var offset = (long?)0;
            var entries = new List<LogEntry> { EntryAt(0) };
            foreach (var index in Between(0, Last))
            {
                // The clocks step in both directions, and sometimes disagree.
                offset = random.Next(6) > 0 ? offset : random.Next(-4, 5) * MillisecondsPerEntry + (100 * index);
                var entry = EntryAt(index) with { Timestamp = EntryAt(index + 10).Timestamp };
                entries.Add(entry with { ClockOffset = index is > 2 and < Last && random.Next(12) == 0 ? null : offset });
            }

            using var generated = new GeneratedTimeline();
            await generated.WriteBaseAsync(entries[1]);
            await generated.WriteLogAsync(2, Last, index => entries[(int)index]);
            for (var time = 5 * MillisecondsPerEntry + 50; time < 40 * MillisecondsPerEntry; time += MillisecondsPerEntry)
            {
                var search = new TimeSearch(DateTimeOffset.FromUnixTimeMilliseconds(time));
                var finding = (await generated.ListAsync(search)).FindTimeAsync(search, default);
                var expected = Between(1, Last - 1).Where(index => entries.Skip(2)
                    .All(entry => entry.Index <= index ? entry.RealTime <= time : entry.RealTime > time));
                if (expected.ToList() is [var only])
                {
                    Assert.Equal(only, (await finding).Index);
                    outcomes.Add(true);
                }
                else if (!entries.Skip(2).Any(static entry => entry.RealTime is null))
                {
                    await Assert.ThrowsAsync<BackupException>(() => finding);
                    outcomes.Add(false);
                }
                else if (await Record.ExceptionAsync(() => finding) is not BackupException)
                {
                    // An entry without a time lies between its neighbours, so only one next to the target is a doubt.
                    var chosen = (int)(await finding).Index;
                    Assert.True(entries[chosen].RealTime <= time && entries[chosen + 1].RealTime > time);
                    Assert.DoesNotContain(entries[2..chosen], entry => entry.RealTime > time);
                    Assert.DoesNotContain(entries[(chosen + 1)..], entry => entry.RealTime <= time);
                }
            }
        }

        Assert.Equal(2, outcomes.Count);
    }

    [Fact]
    public async Task Target_in_a_gap_is_refused_with_the_nearest_moments()
    {
        using var generated = new GeneratedTimeline();
        foreach (var start in (int[])[10, 30])
        {
            await generated.WriteBaseAsync(EntryAt(start));
            await generated.WriteLogAsync(start + 1, start + 10, EntryAt);
        }

        var search = new TimeSearch(At(25).Time);
        var timeline = await generated.ListAsync(search);

        var refused = await Assert.ThrowsAsync<BackupException>(() => timeline.FindTimeAsync(search, default));
        Assert.EndsWith($"is {At(20)}, or {At(30)}", refused.Message);
        Assert.EndsWith($"is {At(40)}", Assert.Throws<BackupException>(() => timeline.FindIndex(41)).Message);

        static Moment At(long index) => Moment.Of(EntryAt(index));
    }

    [Fact]
    public async Task Closed_timeline_is_open_again_once_it_grows()
    {
        using var generated = new GeneratedTimeline();
        await generated.WriteBaseAsync(EntryAt(1));

        await (await generated.Folder.FindEndAsync(default))!.CloseAsync(default);

        Assert.False((await generated.Folder.FindEndAsync(default))!.IsOpen);
        await generated.WriteLogAsync(2, 2, EntryAt);
        Assert.True((await generated.Folder.FindEndAsync(default))!.IsOpen);
    }

    private static async Task<List<long>> ReadAsync(ArchivedTimeline timeline, StoredBase start, long last) =>
        await timeline.ReadLog(start.Last, last).ReadAsync(default)
            .SelectMany(static segment => segment.Entries.Select(static entry => entry.Index))
            .ToListAsync();
}
