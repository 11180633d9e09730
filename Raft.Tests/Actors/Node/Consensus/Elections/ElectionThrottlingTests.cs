using Raft.Actors.Node;
using Raft.Actors.Node.Consensus.Elections;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.Node.Consensus.Elections;

/// <summary>Tests which elections wait while other groups have used up the process's rate limit.</summary>
public sealed class ElectionThrottlingTests(ITestOutputHelper output) : GroupTest(output)
{
    private static readonly TimeSpan ThrottledFor = TimeSpan.FromSeconds(10);

    private readonly ElectionRateLimiter _limiter = new();

    private protected override RaftEnvironment Customize(RaftEnvironment environment) =>
        environment with { Elections = _limiter };

    [Fact]
    public async Task Election_after_a_stable_leader_is_exempt() =>
        Assert.InRange(await MeasureFailoverAsync(tenure: TimeSpan.FromSeconds(3)), TimeSpan.Zero, ThrottledFor / 2);

    // An overloaded process loses its new leaders at once. Exempt elections would keep it overloaded forever.
    [Fact]
    public async Task Election_after_a_short_lived_leader_waits_for_the_limit() =>
        Assert.InRange(await MeasureFailoverAsync(tenure: TimeSpan.FromMilliseconds(300)), ThrottledFor / 2, WaitTimeout);

    [Fact]
    public Task Throttled_elections_are_logged_once_per_process() => ExpectLogLines<Akka.Event.Info>(
        1, "postponed an election", () => MeasureFailoverAsync(tenure: TimeSpan.FromMilliseconds(300)));

    private async Task<TimeSpan> MeasureFailoverAsync(TimeSpan tenure)
    {
        StartGroup(3);
        var leader = await Leader();
        await ElapseTime(tenure);

        // A permit in the future uses up all those before it.
        Assert.True(_limiter.TryAcquire(Sys.Scheduler.HighResMonotonicClock + ThrottledFor, timerLag: TimeSpan.Zero));
        var stoppedAt = Now;
        await StopAsync(leader);
        await Leader();
        return Now - stoppedAt;
    }
}
