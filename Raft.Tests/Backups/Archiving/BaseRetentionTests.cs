using Raft.Backups.Archiving;

namespace Raft.Tests.Backups.Archiving;

/// <summary>Tests which bases expire, with generated histories whose true times the test knows.</summary>
public sealed class BaseRetentionTests
{
    private const long Day = TimeSpan.MillisecondsPerDay;

    private static readonly ArchiveSettings Week = new(TimeSpan.FromSeconds(1), TimeSpan.FromDays(1), Keep: 7);

    [Fact]
    public void Clock_steps_shutdowns_and_floods_of_bases_never_expire_a_moment_of_the_last_week()
    {
        for (var seed = 0; seed < 200; seed++)
        {
            var random = new Random(seed);
            var bases = new List<(StoredBase Base, long TrueTime)>();
            long trueTime = 0, logTime = 0, deleted = 0;
            for (var index = 1; index < 60; index++)
            {
                var running = random.Next(3) == 0 ? random.Next(1000) : Day;
                var shutdown = random.Next(10) == 0 ? 30 * Day : 0;
                trueTime += running + shutdown;
                logTime += running;
                bases.Add((BaseAt(index, logTime, wallClock: random.NextInt64(1000 * Day)), trueTime));

                var expired = BaseRetention.CountExpired([.. bases.Select(static one => one.Base)], Week);

                bases.RemoveRange(0, expired);
                deleted += expired;
                Assert.True(deleted == 0 || trueTime - bases[0].TrueTime >= 7 * Day);
                Assert.True(bases.Count == 1 || logTime - bases[1].Base.LogTime < 7 * Day);
            }
        }
    }

    [Fact]
    public void Jump_of_log_time_counts_as_one_interval() =>
        Assert.Equal(0, BaseRetention.CountExpired([BaseAt(1, 0), BaseAt(2, Day), BaseAt(3, 1000 * Day)], Week));

    [Fact]
    public void Base_is_kept_for_the_longer_of_its_writers_retention_and_the_current_one()
    {
        ImmutableArray<StoredBase> bases = [.. Enumerable.Range(0, 10).Select(static day => BaseAt(day, day * Day))];

        Assert.Equal(2, BaseRetention.CountExpired(bases, Week with { Keep = 1 }));
        Assert.Equal(1, BaseRetention.CountExpired(bases, Week with { Keep = 8 }));
    }

    private static StoredBase BaseAt(long index, long logTime, long wallClock = 0) =>
        new(new LogPosition(index, Term: 1, wallClock), wallClock, logTime, Retention: 7 * Day, Build: 0);
}
