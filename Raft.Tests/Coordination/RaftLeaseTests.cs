using Akka.Configuration;
using Akka.Coordination;
using Raft.Cluster.Leases;
using Raft.Coordination.Client;

namespace Raft.Tests.Coordination;

/// <summary>
/// Tests Akka.Cluster's expectations of a lease (see the table in docs/coordination.md), with a fake clock.
/// </summary>
public sealed class RaftLeaseTests : CoordinationTest
{
    private const string Name = "app-singleton";
    private static readonly TimeSpan Within = TimeSpan.FromSeconds(5);

    [Fact]
    public async Task One_process_has_it_until_it_gives_it_back()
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
    public async Task It_is_kept_for_as_long_as_the_process_lives()
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (a, b) = (LeaseOf(first), LeaseOf(second));
        Assert.True(await a.Acquire());
        await PassAsync(TimeSpan.FromMinutes(2));
        Assert.True(a.CheckLease());
        Assert.False(await b.Acquire());
    }

    /// <summary>The same actor system may acquire the lease again, for example after a shard restarts.</summary>
    [Fact]
    public async Task To_acquire_it_again_keeps_the_grant_and_replaces_who_is_told()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        var (told, toldLater) = (0, 0);
        Assert.True(await lease.Acquire(_ => told++));
        var token = lease.Token;
        Assert.True(await lease.Acquire(_ => toldLater++));
        Assert.Equal(token, lease.Token);

        connection.IsCut = true;
        await PassAsync(Settings.TimeToLive);
        Assert.Equal((0, 1), (told, toldLater));
    }

    [Fact]
    public async Task Who_loses_it_is_told_once_and_can_have_it_again()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        var reasons = new List<Exception?>();
        Assert.True(await lease.Acquire(reasons.Add));
        var old = lease.Token!.Value;
        connection.IsCut = true;
        await PassAsync(Settings.TimeToLive);
        Assert.False(lease.CheckLease());
        Assert.Contains(Name, Assert.IsType<LeaseException>(Assert.Single(reasons)).Message, StringComparison.Ordinal);

        connection.IsCut = false;
        Assert.True(await Until(lease.Release()));
        Assert.True(await Until(lease.Acquire(reasons.Add)));
        Assert.True(lease.Token > old);
        Assert.Single(reasons);
    }

    [Fact]
    public async Task Who_gives_it_back_is_not_told_that_it_is_lost()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        var told = 0;
        Assert.True(await lease.Acquire(_ => told++));
        Assert.True(await lease.Release());
        connection.IsCut = true;
        await PassAsync(Settings.TimeToLive * 2);
        Assert.Equal(0, told);
    }

    /// <summary>
    /// The split brain resolver treats an exception as a refusal and downs its own side. A brief election must not cause
    /// that.
    /// </summary>
    [Fact]
    public async Task It_waits_for_a_group_that_elects_a_leader()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var lease = LeaseOf(client);
        connection.IsCut = true;
        var acquiring = lease.Acquire();
        await PassAsync(Within / 2);
        Assert.False(acquiring.IsCompleted);
        connection.IsCut = false;
        Assert.True(await Until(acquiring));
    }

    [Fact]
    public async Task Without_an_answer_in_time_it_throws_and_nothing_is_left_behind()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var second = ClientOf(Connect(), "b");
        var lease = LeaseOf(client);
        Assert.True(await lease.Acquire());
        Assert.True(await lease.Release());

        connection.IsCut = true;
        await Assert.ThrowsAsync<LeaseTimeoutException>(() => Until(lease.Acquire()));
        Assert.False(lease.CheckLease());
        connection.IsCut = false;
        Assert.True(await Until(LeaseOf(second).Acquire()));
        Assert.False(await Until(lease.Acquire()));
    }

    /// <summary>The singleton manager does this when its node is no longer the oldest.</summary>
    [Fact]
    public async Task To_release_it_ends_an_attempt_to_acquire_it()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var second = ClientOf(Connect(), "b");
        var lease = LeaseOf(client);
        connection.IsCut = true;
        var acquiring = lease.Acquire();
        Assert.True(await Until(lease.Release()));
        Assert.False(await Until(acquiring));
        connection.IsCut = false;
        await PassAsync(Settings.PollInterval);
        Assert.True(await Until(LeaseOf(second).Acquire()));
    }

    /// <summary>
    /// Applies to the split brain resolver's lease after its member has left: the other side of a network partition may still
    /// be about to request it.
    /// </summary>
    [Fact]
    public async Task It_is_handed_on_when_others_can_need_it_and_no_sooner()
    {
        var after = TimeSpan.FromSeconds(4);
        var first = new CoordinationClient(Connect(), Settings with { Address = "a" }, Time, CoordinationClient.NewName);
        await using var second = ClientOf(Connect(), "b");
        var (a, b) = (LeaseOf(first), LeaseOf(second));
        Assert.True(await a.Acquire());
        await PassAsync(TimeSpan.FromSeconds(3));
        Assert.True(a.CheckLease());
        await PassAsync(TimeSpan.FromSeconds(2));

        await a.HandOnAsync(after);
        await first.StopAsync(isLeaving: false);
        await PassAsync(TimeSpan.FromSeconds(1.5));
        Assert.False(await b.Acquire());
        await PassAsync(TimeSpan.FromSeconds(1));
        Assert.True(await b.Acquire());

        await PassAsync(after);
        await b.HandOnAsync(after);
        await using var third = ClientOf(Connect(), "c");
        Assert.True(await LeaseOf(third).Acquire());
    }

    /// <summary>
    /// A member that has just acquired the lease is about to rely on it, as the surviving side of a network partition does.
    /// </summary>
    [Fact]
    public async Task It_is_not_handed_on_at_once_by_who_has_just_taken_it()
    {
        var first = new CoordinationClient(Connect(), Settings with { Address = "a" }, Time, CoordinationClient.NewName);
        await using var second = ClientOf(Connect(), "b");
        var (a, b) = (LeaseOf(first), LeaseOf(second));
        Assert.True(await a.Acquire());

        await a.HandOnAsync(TimeSpan.FromSeconds(4));
        await first.StopAsync(isLeaving: false);
        await PassAsync(TimeSpan.FromSeconds(3));
        Assert.False(await b.Acquire());
        await PassAsync(TimeSpan.FromSeconds(1));
        Assert.True(await b.Acquire());
    }

    /// <summary>
    /// An actor system has one client per set of settings. If two shared an address, the second would treat the first as dead
    /// and take over its leases.
    /// </summary>
    [Fact]
    public void Leases_with_settings_of_their_own_are_held_from_addresses_of_their_own()
    {
        var group = new LeaseGroup("locks", "akka.tcp://raft@n1:4053", Settings.TimeToLive, Settings.RenewEvery, Within, 0.02);
        var other = group with { TimeToLive = 2 * Settings.TimeToLive };
        Assert.Equal(group.ToSettings("here").Address, (group with { }).ToSettings("here").Address);
        Assert.NotEqual(group.ToSettings("here").Address, other.ToSettings("here").Address);
    }

    private RaftLease LeaseOf(CoordinationClient client) => new(
        new LeaseSettings(Name, "owner", new TimeoutSettings(TimeSpan.FromSeconds(3), Settings.TimeToLive, Within), Config.Empty),
        () => client,
        Time);
}
