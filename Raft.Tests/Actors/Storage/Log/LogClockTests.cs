using Raft.Actors.Storage.Log;

namespace Raft.Tests.Actors.Storage.Log;

public sealed class LogClockTests
{
    private static readonly DateTimeOffset Noon = new(2026, 1, 1, 12, 0, 0, TimeSpan.Zero);

    private static long UnixMilliseconds(DateTimeOffset time) => time.ToUnixTimeMilliseconds();

    [Fact]
    public void Timestamps_start_at_the_wall_clock_and_advance_with_the_monotonic_clock()
    {
        var clock = new LogClock(Noon, UnixMilliseconds(Noon.AddHours(-1)), TimeSpan.FromSeconds(100));

        Assert.Equal(UnixMilliseconds(Noon), clock.Stamp(TimeSpan.FromSeconds(100)));
        Assert.Equal(UnixMilliseconds(Noon) + 2500, clock.Stamp(TimeSpan.FromSeconds(102.5)));
    }

    [Fact]
    public void Leader_with_a_lagging_wall_clock_continues_from_the_last_timestamp()
    {
        var clock = new LogClock(Noon, UnixMilliseconds(Noon.AddHours(1)), TimeSpan.Zero);

        Assert.Equal(UnixMilliseconds(Noon.AddHours(1)) + 1000, clock.Stamp(TimeSpan.FromSeconds(1)));
    }
}
