using System.Reflection;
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
    private static readonly ReplicatedRateLimiterOptions Options =
        new() { PermitLimit = 5, Window = TimeSpan.FromSeconds(20), RefusesDuringOutage = false };

    private readonly RaftTestGroup _group = RaftTestGroup.ForDictionaries();

    [Theory]
    [InlineData(1, false)]
    [InlineData(2, false)]
    [InlineData(3, false)]
    [InlineData(4, true)]
    public async Task Limiters_of_three_processes_match_one_fixed_window(int seed, bool isFake)
    {
        var random = new Random(seed);
        var counters = _group.GetDictionary<string, long>("limits");
        var given = isFake ? ForwardingFake.Of(counters) : counters;
        RateLimiter[] limiters = [.. Enumerable.Range(0, 3).Select(_ => new ReplicatedRateLimiter(given, "ann", Options))];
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
    [InlineData(100, 1)]
    [InlineData(3, 1)]
    [InlineData(100, 900)]
    public async Task Limiter_with_another_limit_or_window_has_its_own_count(int limit, int seconds)
    {
        var logins = Create(Options with { PermitLimit = 3, Window = TimeSpan.FromSeconds(900) });
        var other = Create(Options with { PermitLimit = limit, Window = TimeSpan.FromSeconds(seconds) });
        _ = _group.Leader;
        var granted = 0;
        for (var round = 0; round < 5; round++)
        {
            Assert.True((await other.AcquireAsync()).IsAcquired);
            granted += await CountGrantedAsync(logins, 2);
            _group.Advance(TimeSpan.FromSeconds(2));
        }

        Assert.Equal(3, granted);
    }

    [Fact]
    public void Limiter_without_a_choice_for_outages_is_refused()
    {
        var refused = Assert.Throws<ArgumentException>(() => Create(new() { PermitLimit = 1, Window = Options.Window }));

        Assert.Contains(nameof(Options.RefusesDuringOutage), refused.Message, StringComparison.Ordinal);
    }

    [Fact]
    public async Task Limiter_waits_for_two_elections_even_after_one_with_a_short_timeout_has_given_up()
    {
        var sent = new Queue<(object Request, IActorRef Sender)>();
        var actor = new CallbackActorRef(
            new SimulatedWorld(1, new Trace(keepsText: false)), ActorRefs.Nobody.Path,
            (request, sender) => sent.Enqueue((request, sender!)));
        var counters = new ReplicatedDictionary<string, long>(new RaftClient(actor, new ManualEnvironment()), "limits");
        var hasty = new ReplicatedRateLimiter(counters, "ann", Options with { Timeout = TimeSpan.FromMilliseconds(50) })
            .AcquireAsync();
        sent.Dequeue().Sender.Tell(new DeadlineExceeded(RaftOutcome.Unknown, 1, "silent"));
        Assert.True((await hasty).IsAcquired);

        var login = new ReplicatedRateLimiter(counters, "bob", Options).AcquireAsync().AsTask();

        Assert.False(login.IsCompleted);

        // By default, a silent leader is replaced within 2 s, and a split vote takes as long again.
        Assert.True(Assert.IsType<ClientRequest>(Assert.Single(sent).Request).Timeout > TimeSpan.FromSeconds(4));
    }

    [Theory]
    [InlineData(false, 3)]
    [InlineData(true, 0)]
    public async Task Limiter_decides_alone_during_an_outage_and_shares_again_after_it(bool refuses, int expected)
    {
        var options = Options with { RefusesDuringOutage = refuses, Window = TimeSpan.FromHours(1) };
        var limiter = Create(options);
        _ = _group.Leader;
        Assert.True((await limiter.AcquireAsync(2)).IsAcquired);
        _group.Servers.ToList().ForEach(_group.Kill);

        Assert.Equal(expected, await CountGrantedAsync(limiter, 6));

        _group.Servers.ToList().ForEach(_group.Start);
        _group.Advance(TimeSpan.FromHours(1.1));
        Assert.Equal(4, await CountGrantedAsync(limiter, 4));
        Assert.Equal(1, await CountGrantedAsync(Create(options), 4));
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
        await _group.GetDictionary<string, long>("limits").SetAsync("5/20000ms/ann", 99);
        var limiter = Create(Options);

        Assert.False((await limiter.AcquireAsync()).IsAcquired);
        _group.Advance(Options.Window + TimeSpan.FromSeconds(1));
        Assert.True((await limiter.AcquireAsync()).IsAcquired);
    }

    [Fact]
    public async Task Synchronous_attempt_is_an_error_and_a_limiter_is_idle_only_after_its_window()
    {
        var limiter = Create(Options);
        _ = _group.Leader;

        Assert.Throws<NotSupportedException>(() => limiter.AttemptAcquire());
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

    /// <summary>An implementation of the interface that is not the library's.</summary>
    public class ForwardingFake : DispatchProxy
    {
        private object? _target;

        internal static T Of<T>(T target)
        {
            var fake = Create<T, ForwardingFake>();
            (fake as ForwardingFake)!._target = target;
            return fake;
        }

        protected override object? Invoke(MethodInfo? targetMethod, object?[]? args) => targetMethod!.Invoke(_target, args);
    }

    private sealed class ManualEnvironment : ClientEnvironment
    {
        public FakeTimeProvider Clock { get; } = new();

        public override TimeProvider Time => Clock;

        public override bool IsSingleThreaded => true;

        public override ILoggingAdapter GetLogger(IActorRef client, Type source) => NoLogger.Instance;
    }
}
