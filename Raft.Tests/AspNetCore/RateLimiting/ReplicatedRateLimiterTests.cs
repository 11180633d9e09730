using System.Threading.RateLimiting;
using Akka.Event;
using Microsoft.Extensions.Time.Testing;
using Raft.Actors.Common.Dispatch;
using Raft.Collections;
using Raft.TestKit;
using Raft.TestKit.Network;
using Raft.TestKit.World;

namespace Raft.Tests.AspNetCore.RateLimiting;

/// <summary>Tests the limiters of several processes on one group, in virtual time.</summary>
public sealed class ReplicatedRateLimiterTests
{
    private static readonly ReplicatedRateLimiterOptions Options = new() { PermitLimit = 5, Window = TimeSpan.FromSeconds(20) };

    private readonly RaftTestGroup _group = RaftTestGroup.ForDictionaries();

    [Theory]
    [InlineData(1)]
    [InlineData(2)]
    [InlineData(3)]
    public async Task Limiters_of_three_processes_match_one_fixed_window(int seed)
    {
        var random = new Random(seed);
        RateLimiter[] limiters = [Create(Options), Create(Options), Create(Options)];
        _ = _group.Leader;
        var window = (Count: 0, End: TimeSpan.Zero);
        for (var step = 0; step < 60; step++)
        {
            // The model does not know when within a call the group counts, so no call is near a window's end.
            _group.Advance(TimeSpan.FromSeconds(random.Next(4)));
            if ((window.End - _group.Time).Duration() < TimeSpan.FromSeconds(0.5))
            {
                continue;
            }

            window = _group.Time < window.End ? window : (0, _group.Time + Options.Window);
            var permits = random.Next(1, 4);
            var lease = await limiters[random.Next(3)].AcquireAsync(permits);

            Assert.Equal(window.Count + permits <= Options.PermitLimit, lease.IsAcquired);
            window.Count += lease.IsAcquired ? permits : 0;
            if (!lease.IsAcquired)
            {
                Assert.True(lease.TryGetMetadata(MetadataName.RetryAfter, out var retryAfter));
                Assert.InRange((_group.Time + retryAfter - window.End).TotalSeconds, -0.5, 0.5);
            }
        }
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 0)]
    public async Task Limiter_decides_alone_during_an_outage_and_shares_again_after_it(bool refuses, int expected)
    {
        var limiter = Create(Options with { RefusesDuringOutage = refuses, Window = TimeSpan.FromHours(1) });
        _ = _group.Leader;
        Assert.True((await limiter.AcquireAsync(2)).IsAcquired);
        _group.Servers.ToList().ForEach(_group.Kill);

        Assert.Equal(expected, await CountGrantedAsync(limiter, 6));

        _group.Servers.ToList().ForEach(_group.Start);
        _group.Advance(TimeSpan.FromHours(1.1));
        Assert.Equal(4, await CountGrantedAsync(limiter, 4));
        Assert.Equal(1, await CountGrantedAsync(Create(Options), 4));
    }

    [Fact]
    public async Task Only_the_first_request_of_an_outage_waits_and_a_quiet_time_ends_it()
    {
        var environment = new ManualEnvironment();
        var sent = new Queue<IActorRef>();
        var actor = new CallbackActorRef(
            new SimulatedWorld(1, new Trace(keepsText: false)), ActorRefs.Nobody.Path, (_, sender) => sent.Enqueue(sender!));
        var counters = new ReplicatedDictionary<string, long>(new RaftClient(actor, environment), "limits");
        var timeout = new DeadlineExceeded(RaftOutcome.Unknown, 1, "silent");

        var first = AcquireAsync("ann");
        Assert.False(first.IsCompleted);
        sent.Dequeue().Tell(timeout);
        Assert.True((await first).IsAcquired);

        Assert.All(Enumerable.Range(0, 10).Select(number => AcquireAsync($"{number}")), lease => Assert.True(lease.IsCompleted));
        await Task.Run(() => Assert.Single(sent).Tell(timeout));

        environment.Clock.Advance(TimeSpan.FromSeconds(3));
        Assert.False(AcquireAsync("bob").IsCompleted);

        Task<RateLimitLease> AcquireAsync(string key) =>
            new ReplicatedRateLimiter(counters, key, Options).AcquireAsync().AsTask();
    }

    [Fact]
    public async Task Counter_that_an_operator_has_set_without_a_time_blocks_for_one_window()
    {
        await _group.GetDictionary<string, long>("limits").SetAsync("ann", 99);
        var limiter = Create(Options);

        Assert.False((await limiter.AcquireAsync()).IsAcquired);
        _group.Advance(Options.Window + TimeSpan.FromSeconds(1));
        Assert.True((await limiter.AcquireAsync()).IsAcquired);
    }

    [Fact]
    public async Task Synchronous_attempt_counts_nothing_and_a_limiter_is_idle_only_after_its_window()
    {
        var limiter = Create(Options);
        _ = _group.Leader;

        Assert.False(limiter.AttemptAcquire().IsAcquired);
        Assert.Equal(5, await CountGrantedAsync(limiter, 6));
        Assert.False(limiter.AttemptAcquire(0).IsAcquired);
        Assert.Null(limiter.IdleDuration);

        _group.Advance(Options.Window + TimeSpan.FromSeconds(3));
        Assert.InRange(limiter.IdleDuration!.Value.TotalSeconds, 2.5, 3.5);
    }

    private static async Task<int> CountGrantedAsync(RateLimiter limiter, int attempts)
    {
        var granted = 0;
        for (var attempt = 0; attempt < attempts; attempt++)
        {
            granted += (await limiter.AcquireAsync()).IsAcquired ? 1 : 0;
        }

        return granted;
    }

    private ReplicatedRateLimiter Create(ReplicatedRateLimiterOptions options) =>
        new(_group.GetDictionary<string, long>("limits"), "ann", options);

    private sealed class ManualEnvironment : ClientEnvironment
    {
        public FakeTimeProvider Clock { get; } = new();

        public override TimeProvider Time => Clock;

        public override bool IsSingleThreaded => true;

        public override ILoggingAdapter GetLogger(IActorRef client, Type source) => NoLogger.Instance;
    }
}
