using Akka.Configuration;
using Akka.Coordination;
using Raft.AkkaCluster.Leases;
using Raft.Locks;
using Raft.Tests.Infrastructure;
using Raft.Tests.Locks;

namespace Raft.Tests.AkkaCluster.Leases;

/// <summary>
/// Tests Akka.Cluster's expectations of a lease (see the table in docs/guide/akka-leases.md), with a fake clock.
/// </summary>
public sealed class RaftLeaseTests : CoordinationTest
{
    private const string Name = "app-singleton";
    private static readonly TimeSpan OperationTimeout = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task Lease_is_held_by_one_process_until_it_is_released()
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (a, b) = (LeaseOf(first), LeaseOf(second));
        Assert.False(a.CheckLease());
        Assert.True(await a.Acquire());
        Assert.True(a.CheckLease());
        Assert.False(await b.Acquire());
        Assert.False(b.CheckLease());
        Assert.Null(b.Token);

        var old = a.Token!.Value;
        Assert.True(await a.Release());
        Assert.False(a.CheckLease());
        Assert.True(await b.Acquire());
        Assert.True(b.Token > old);
    }

    [Fact]
    public async Task Lease_is_renewed_while_the_process_is_running()
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (a, b) = (LeaseOf(first), LeaseOf(second));
        Assert.True(await a.Acquire());
        await AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.True(a.CheckLease());
        Assert.False(await b.Acquire());
    }

    /// <summary>The same actor system may acquire the lease again, for example after a shard restarts.</summary>
    [Fact]
    public async Task Acquiring_a_held_lease_keeps_the_grant_and_replaces_the_lost_callback()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        var (lostCalls, laterLostCalls) = (0, 0);
        Assert.True(await lease.Acquire(_ => lostCalls++));
        var token = lease.Token;
        Assert.True(await lease.Acquire(_ => laterLostCalls++));
        Assert.Equal(token, lease.Token);

        connection.IsDisconnected = true;
        await AdvanceAsync(Settings.TimeToLive);
        Assert.Equal((0, 1), (lostCalls, laterLostCalls));
    }

    [Fact]
    public async Task Lost_lease_invokes_the_callback_once_and_can_be_reacquired()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        var reasons = new List<Exception?>();
        Assert.True(await lease.Acquire(reasons.Add));
        var old = lease.Token!.Value;
        connection.IsDisconnected = true;
        await AdvanceAsync(Settings.TimeToLive);
        Assert.False(lease.CheckLease());
        Assert.Contains(Name, Assert.IsType<LeaseException>(Assert.Single(reasons)).Message, StringComparison.Ordinal);

        connection.IsDisconnected = false;
        Assert.True(await AdvanceUntil(lease.Release()));
        Assert.True(await AdvanceUntil(lease.Acquire(reasons.Add)));
        Assert.True(lease.Token > old);
        Assert.Single(reasons);
    }

    [Fact]
    public async Task Released_lease_does_not_invoke_the_lost_callback()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        var lostCalls = 0;
        Assert.True(await lease.Acquire(_ => lostCalls++));
        Assert.True(await lease.Release());
        connection.IsDisconnected = true;
        await AdvanceAsync(Settings.TimeToLive * 2);
        Assert.Equal(0, lostCalls);
    }

    /// <summary>
    /// The split brain resolver treats an exception as a refusal and downs its own side. A brief election must not cause
    /// that.
    /// </summary>
    [Fact]
    public async Task Fake_clock_stands_still_while_the_thread_pool_works()
    {
        Connect();
        var start = Time.GetUtcNow();

        var seen = await AdvanceUntil(Task.Run(() =>
        {
            for (var work = System.Diagnostics.Stopwatch.StartNew(); work.ElapsedMilliseconds < 300;)
            {
                Thread.Yield();
            }

            return Time.GetUtcNow();
        }));

        Assert.InRange(seen - start, TimeSpan.Zero, 5 * Settings.PollInterval);
    }

    [Fact]
    public async Task Acquire_waits_while_the_group_elects_a_leader()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        connection.IsDisconnected = true;
        var acquiring = lease.Acquire();
        await AdvanceAsync(OperationTimeout / 2);
        Assert.False(acquiring.IsCompleted);
        connection.IsDisconnected = false;
        Assert.True(await AdvanceUntil(acquiring));
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Acquire_that_times_out_throws_and_leaves_no_claim()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var second = ClientOf(Connect(), "b");
        var lease = LeaseOf(client);
        Assert.True(await lease.Acquire());
        Assert.True(await lease.Release());

        connection.IsDisconnected = true;
        await Assert.ThrowsAsync<LeaseTimeoutException>(() => AdvanceUntil(lease.Acquire()));
        Assert.False(lease.CheckLease());
        connection.IsDisconnected = false;
        Assert.True(await AdvanceUntil(LeaseOf(second).Acquire()));
        Assert.False(await AdvanceUntil(lease.Acquire()));
    }

    /// <summary>
    /// Akka's cluster singleton manager releases a lease that it is still acquiring when its node is no longer the oldest.
    /// </summary>
    [Fact]
    public async Task Release_cancels_a_pending_acquire()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var second = ClientOf(Connect(), "b");
        var lease = LeaseOf(client);
        connection.IsDisconnected = true;
        var acquiring = lease.Acquire();
        Assert.True(await AdvanceUntil(lease.Release()));
        Assert.False(await AdvanceUntil(acquiring));
        connection.IsDisconnected = false;
        await AdvanceAsync(Settings.PollInterval);
        Assert.True(await AdvanceUntil(LeaseOf(second).Acquire()));
    }

    /// <summary>The model: the last call decides, and an acquisition fails only if a release follows it.</summary>
    [Fact]
    public async Task Calls_that_are_not_awaited_take_effect_in_order()
    {
        var random = new Random(1);
        await using var client = ClientOf(new Connection(this) { IsSlow = true }, "a");
        await using var rival = ClientOf(Connect(), "b");
        var lease = LeaseOf(client);
        for (var round = 0; round < 300; round++)
        {
            var calls = new List<(bool IsAcquire, Task<bool> Result)>();
            for (var count = random.Next(1, 6); count > 0; count--)
            {
                calls.Add(random.Next(2) == 0 ? (true, lease.Acquire()) : (false, lease.Release()));
                Assert.True(calls[^1].IsAcquire || !lease.CheckLease());
                await (random.Next(4) == 0 ? calls[random.Next(calls.Count)].Result : Task.CompletedTask);
            }

            var results = await Task.WhenAll(calls.Select(static call => call.Result));

            Assert.All(results.Skip(calls.FindLastIndex(static call => !call.IsAcquire)), Assert.True);
            Assert.Equal(calls[^1].IsAcquire, lease.CheckLease());
            await using var probe = await (calls[^1].IsAcquire ? rival : client).AcquireAsync(Name);
            Assert.Equal(calls[^1].IsAcquire, probe is null);
        }
    }

    /// <summary>The model: a semaphore grants a permit whenever fewer than two are held, counting a release at once.</summary>
    [Fact]
    public async Task Lock_client_sees_its_own_release_without_awaiting_it()
    {
        var random = new Random(1);
        await using var client = ClientOf(new Connection(this) { IsSlow = true }, "a");
        var held = new Queue<HeldResource>();
        var releases = new List<Task>();
        for (var call = 0; call < 1000; call++)
        {
            if (random.Next(3) == 0 && held.TryDequeue(out var oldest))
            {
                releases.Add(oldest.DisposeAsync().AsTask());
                continue;
            }

            var granted = await client.AcquireAsync(Name, permits: 2);
            Assert.Equal(held.Count < 2, granted is not null);
            if (granted is not null)
            {
                held.Enqueue(granted);
            }
        }

        await Task.WhenAll(releases);
    }

    /// <summary>
    /// An actor system has one coordination client per set of lease settings. If two clients shared an owner address, the
    /// second would treat the first as dead and take over its leases.
    /// </summary>
    [Fact]
    public void Leases_with_different_settings_use_different_owner_addresses()
    {
        var group = new LeaseGroup(
            "locks", "akka.tcp://raft@n1:4053", Settings.TimeToLive, Settings.EffectiveRenewalInterval, OperationTimeout, 0.02);
        var other = group with { TimeToLive = 2 * Settings.TimeToLive };
        Assert.Equal(group.ToSettings("here").Address, (group with { }).ToSettings("here").Address);
        Assert.NotEqual(group.ToSettings("here").Address, other.ToSettings("here").Address);
    }

    private RaftLease LeaseOf(CoordinationClient client) =>
        new(
            new LeaseSettings(
                Name, "owner", new TimeoutSettings(TimeSpan.FromSeconds(3), Settings.TimeToLive, OperationTimeout), Config.Empty),
            () => client,
            Time);
}
