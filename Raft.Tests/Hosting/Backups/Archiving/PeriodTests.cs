using Raft.Backups;
using Raft.Backups.Archiving;
using Raft.Backups.Stores;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Hosting.Backups.Archiving;

/// <summary>Tests which indexes a set of objects can restore, and which period a target means.</summary>
public sealed class PeriodTests : IDisposable
{
    // A timeline of 40 entries then spans several hours, and so several folders.
    private const long MillisecondsPerEntry = 600_000;

    private static readonly GroupIdentity Own = new(1);
    private static readonly GroupIdentity Lost = new(2);
    private static readonly GroupIdentity Other = new(3);

    private readonly TemporaryDirectory _directory = new();

    [Fact]
    public async Task Generated_segments_with_gaps_and_overlaps_restore_exactly_what_a_base_and_an_unbroken_log_reach()
    {
        using var store = new FolderStore(_directory["store"]);
        for (var seed = 0; seed < 25; seed++)
        {
            var random = new Random(seed);
            var folder = new TimelineFolder(store, "group", Timeline.Create(Own, 2, DateTimeOffset.UnixEpoch, seed));
            var stored = new HashSet<long>();
            for (var count = random.Next(3, 14); count > 0; count--)
            {
                var entries = Enumerable.Range(random.Next(1, 35), random.Next(1, 8)).Select(static index => EntryAt(index));
                await folder.WriteAsync(new ArchiveSegment(PreviousTerm: 2, [.. entries], []), default);
                stored.UnionWith(entries.Select(static entry => entry.Index));
            }

            long[] bases = [.. Enumerable.Range(0, random.Next(1, 4)).Select(_ => (long)random.Next(1, 40)).Distinct()];
            foreach (var index in bases)
            {
                await folder.WriteBaseAsync(
                    At(index), "machine", AsyncEnumerable.Empty<ReadOnlyMemory<byte>>(), Confirmed, default);
            }

            var periods = (await TimelineSurvey.RunAsync(folder, null, default)).Periods;

            for (var index = 0L; index < 45; index++)
            {
                var isRestorable = bases.Any(start => start <= index && Range(start, index).All(stored.Contains));
                var period = periods.SingleOrDefault(one => one.First.Index <= index && index <= one.Last.Index);
                Assert.Equal(isRestorable, period is not null);
                foreach (var start in period?.Bases.Where(one => one.Last.Index <= index) ?? [])
                {
                    Assert.Equal(Range(start.Last.Index, index), await ReadAsync(period!, start, new() { Index = index }));
                    Assert.Equal(
                        Range(start.Last.Index, index), await ReadAsync(period!, start, new() { Time = At(index).Time }));
                }
            }
        }

        static IEnumerable<long> Range(long after, long last) =>
            Enumerable.Range((int)after + 1, (int)(last - after)).Select(static index => (long)index);
    }

    [Theory]
    [InlineData(6, 3, 0)]
    [InlineData(4, 2, 1)]
    public async Task Segments_of_two_histories_are_refused(int secondStart, long previousTerm, long clockOffset)
    {
        using var store = new FolderStore(_directory["store"]);
        var folder = new TimelineFolder(store, "group", Timeline.Create(Own, 2, DateTimeOffset.UnixEpoch, 0));
        await folder.WriteAsync(
            new ArchiveSegment(2, [.. Enumerable.Range(2, 4).Select(static index => EntryAt(index))], []), default);
        var second = Enumerable.Range(secondStart, 4).Select(index => EntryAt(index, clockOffset));
        await folder.WriteAsync(new ArchiveSegment(previousTerm, [.. second], []), default);
        var period = new Period(folder, [new StoredBase(At(1), 0)], At(7));

        var refused = await Assert.ThrowsAsync<InvalidDataException>(() => ReadAsync(period, period.Bases[0], new()));

        Assert.Contains("disagree about entry 5", refused.Message);
    }

    [Fact]
    public void Target_selects_the_running_group_before_its_predecessors_and_a_recovery_before_what_it_abandoned()
    {
        Period older = PeriodOf(Other, 0, 1, 5), lost = PeriodOf(Lost, 0, 10, 20);
        Period abandoned = PeriodOf(Own, 0, 30, 50), recovered = PeriodOf(Own, 1, 40, 45);
        Period[] all = [older, lost, abandoned, recovered];

        Assert.Same(recovered, PeriodSelection.Select(all, Own, ArchiveTarget.Latest));
        Assert.Same(recovered, PeriodSelection.Select(all, Own, new() { Time = At(42).Time }));
        Assert.Same(abandoned, PeriodSelection.Select(all, Own, new() { Index = 35 }));
        Assert.Same(abandoned, PeriodSelection.Select(all, Own, new() { Timeline = abandoned.Timeline.Name }));
        Assert.Same(lost, PeriodSelection.Select(all, Own, new() { Time = At(20).Time }));
        Assert.Same(lost, PeriodSelection.Select([older, lost], Own, ArchiveTarget.Latest));
    }

    [Fact]
    public void Target_that_is_ambiguous_or_not_covered_is_refused_with_the_choices()
    {
        Period[] forked = [PeriodOf(Own, 0, 30, 50), PeriodOf(Own, 1, 40, 45)];
        Period[] shared = [PeriodOf(Lost, 0, 10, 20), PeriodOf(Other, 0, 15, 25)];
        Period[] gap = [PeriodOf(Own, 0, 10, 20), PeriodOf(Own, 0, 30, 40)];

        Assert.Contains(forked[1].Timeline.Name, Refusal(forked, new() { Index = 42 }));
        Assert.Contains("several clusters", Refusal(shared, ArchiveTarget.Latest));
        Assert.Contains("several clusters", Refusal(shared, new() { Time = At(17).Time }));
        Assert.Contains("several clusters", Refusal(shared, new() { Time = At(22).Time }));
        Assert.EndsWith($"is {At(20)}, or {At(30)}", Refusal(gap, new() { Time = At(25).Time }));
        Assert.EndsWith($"is {At(40)}", Refusal(gap, new() { Index = 41 }));
        Assert.Contains("no base", Refusal([], ArchiveTarget.Latest));

        static string Refusal(Period[] periods, ArchiveTarget target) =>
            Assert.Throws<BackupException>(() => PeriodSelection.Select(periods, Own, target)).Message;
    }

    [Fact]
    public void Period_reaches_an_entry_only_in_its_own_group_and_history()
    {
        const long RecoveredTerm = 1L << TermLimits.ElectionBits;
        var period = PeriodOf(Own, 0, 30, 50);

        Assert.True(PeriodSelection.Reaches(period, Own, new Applied(50, Term: 2, null)));
        Assert.False(PeriodSelection.Reaches(period, Own, new Applied(51, Term: 2, null)));
        Assert.False(PeriodSelection.Reaches(period, Other, new Applied(50, Term: 2, null)));
        Assert.False(PeriodSelection.Reaches(period, Own, new Applied(45, RecoveredTerm, null)));
    }

    public void Dispose() => _directory.Dispose();

    private static Task<string?> Confirmed() => Task.FromResult<string?>(null);

    private static LogPosition At(long index) => LogPosition.Of(EntryAt(index));

    private static LogEntry EntryAt(long index, long clockOffset = 0) =>
        new(index, Term: 2, EntryKind.Barrier, EncodedPayload.None, default, (index * MillisecondsPerEntry) + clockOffset);

    private static Period PeriodOf(GroupIdentity group, long recoveries, long first, long last) => new(
        new TimelineFolder(null!, "group", Timeline.Create(group, recoveries << TermLimits.ElectionBits, At(first).Time, first)),
        [new StoredBase(At(first), 0)],
        At(last));

    private static async Task<List<long>> ReadAsync(Period period, StoredBase start, ArchiveTarget target) =>
        await new ArchivedLog(period, start.Last, target).ReadAsync(default)
            .SelectMany(static segment => segment.Entries.Select(static entry => entry.Index))
            .ToListAsync();
}
