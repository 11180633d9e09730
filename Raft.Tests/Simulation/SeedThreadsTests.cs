using System.Collections.Concurrent;
using Raft.Simulation.Seeds;

namespace Raft.Tests.Simulation;

/// <summary>Tests running seeds on several threads.</summary>
[Trait("Category", "Simulation")]
public sealed class SeedThreadsTests
{
    [Theory]
    [InlineData(1)]
    [InlineData(4)]
    public void Each_seed_runs_once(int threads)
    {
        var ran = new ConcurrentQueue<ulong>();

        SeedThreads.Run(threads, SeedThreads.From(7).Take(100), ran.Enqueue);

        Assert.Equal(Enumerable.Range(7, 100).Select(static seed => (ulong)seed), ran.Order());
    }

    [Fact]
    public void Seeds_run_concurrently()
    {
        using var both = new Barrier(2);

        SeedThreads.Run(2, SeedThreads.From(1).Take(2), _ => Assert.True(both.SignalAndWait(TimeSpan.FromSeconds(30))));
    }

    [Fact]
    public void No_seed_starts_after_the_sequence_has_ended()
    {
        var ran = new ConcurrentQueue<ulong>();

        SeedThreads.Run(1, SeedThreads.From(1).TakeWhile(_ => ran.Count < 3), ran.Enqueue);

        Assert.Equal([1UL, 2UL, 3UL], ran);
    }

    [Fact]
    public void Seed_that_throws_is_reported_and_stops_the_run()
    {
        var ran = new ConcurrentQueue<ulong>();

        var error = Assert.Throws<AggregateException>(() => SeedThreads.Run(1, SeedThreads.From(1).Take(10), seed =>
        {
            ran.Enqueue(seed);
            Assert.NotEqual(4UL, seed);
        }));

        Assert.StartsWith("seed 4 cannot be run", Assert.Single(error.InnerExceptions).Message, StringComparison.Ordinal);
        Assert.Equal([1UL, 2UL, 3UL, 4UL], ran);
    }

    [Fact]
    public void Exception_from_the_seed_sequence_ends_the_run()
    {
        var error = Assert.Throws<AggregateException>(() => SeedThreads.Run(
            2, SeedThreads.From(1).Select(
                static seed => seed < 5 ? seed : throw new FormatException("seed 5 is none")), static _ => { }));

        Assert.Contains(error.InnerExceptions, static inner => inner.Message == "seed 5 is none");
    }
}
