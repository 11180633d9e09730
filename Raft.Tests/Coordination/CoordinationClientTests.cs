using Raft.Actors.Client;
using Raft.Coordination.Client;
using Raft.Coordination.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Coordination;

/// <summary>Tests how a process acquires, holds and loses locks, with a fake clock.</summary>
public sealed class CoordinationClientTests : CoordinationTest
{
    [Fact]
    public async Task A_lock_goes_from_one_process_to_the_next()
    {
        var (a, b) = (Connect(), Connect());
        await using var first = ClientOf(a, "a");
        await using var second = ClientOf(b, "b");
        var held = await first.AcquireAsync("door");
        Assert.Null(await second.AcquireAsync("door"));

        var waiting = second.AcquireAsync("door", TimeSpan.FromMinutes(10));
        await PassAsync(TimeSpan.FromMinutes(2));
        Assert.False(waiting.IsCompleted);
        Assert.True(held!.IsHeld);

        await held.DisposeAsync();
        var next = await Until(waiting);
        Assert.True(next!.Token > held.Token);
        Assert.False(held.IsHeld);
    }

    [Fact]
    public async Task A_thousand_locks_of_a_process_cost_one_command_per_renewal()
    {
        await using var client = ClientOf(Connect(), "a");
        foreach (var number in Enumerable.Range(1, 1000))
        {
            Assert.NotNull(await client.AcquireAsync($"door {number}"));
        }

        var before = Commands;
        await PassAsync(30 * Settings.RenewEvery);

        Assert.InRange(Commands - before, 25, 30);
    }

    [Fact]
    public async Task What_is_acquired_while_the_group_elects_a_leader_is_not_lost_at_once()
    {
        var connection = Connect();
        connection.IsCut = true;
        await using var client = ClientOf(connection, "a");
        var acquiring = client.AcquireAsync("door");
        await PassAsync(Settings.Usable);

        connection.IsCut = false;
        var held = await Until(acquiring);
        await PassAsync(Settings.TimeToLive);

        Assert.True(held!.IsHeld);
    }

    /// <summary>The process keeps running and renews its claims, so this claim would otherwise never expire.</summary>
    [Fact]
    public async Task What_is_given_back_while_the_group_is_away_is_free_when_it_is_back()
    {
        var connection = Connect();
        var hasty = Settings with { RequestTimeout = TimeSpan.FromSeconds(1) };
        await using var first = new CoordinationClient(connection, hasty, Time, static () => "a");
        await using var second = ClientOf(Connect(), "b");
        var held = await first.AcquireAsync("door");
        connection.IsCut = true;
        var releasing = held!.DisposeAsync().AsTask();
        await PassAsync(2 * hasty.RequestTimeout);
        connection.IsCut = false;

        Assert.NotNull(await Until(second.AcquireAsync("door", Settings.TimeToLive / 2)));
        await releasing;
    }

    [Fact]
    public async Task A_process_that_ends_in_good_order_lets_nobody_wait_for_what_it_held()
    {
        await using var second = ClientOf(Connect(), "b");
        await using (var first = ClientOf(Connect(), "a"))
        {
            Assert.NotNull(await first.AcquireAsync("door"));
        }

        Assert.NotNull(await second.AcquireAsync("door"));
    }

    /// <summary>
    /// This is the guarantee of a time-limited lock: the old holder learns of the loss before the new holder is granted the
    /// lock.
    /// </summary>
    [Fact]
    public async Task Who_cannot_reach_the_group_gives_up_before_another_gets_it()
    {
        var (a, b) = (Connect(), Connect());
        await using var first = ClientOf(a, "a");
        await using var second = ClientOf(b, "b");
        var held = await first.AcquireAsync("door");
        await PassAsync(TimeSpan.FromSeconds(4));

        a.IsCut = true;
        var waiting = second.AcquireAsync("door", Timeout.InfiniteTimeSpan);
        while (!waiting.IsCompleted)
        {
            Assert.True(held!.IsHeld || held.Lost.IsCancellationRequested);
            await PassAsync(TimeSpan.FromMilliseconds(100));
            Assert.False(waiting.IsCompleted && held.IsHeld);
        }

        Assert.True((await waiting)!.Token > held!.Token);
        Assert.True(held.Lost.IsCancellationRequested);

        a.IsCut = false;
        Assert.Null(await Until(first.AcquireAsync("door")));
    }

    /// <summary>For example, a service may start before its group does.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Who_waits_for_a_lock_also_waits_for_the_group()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        connection.IsCut = true;
        var waiting = client.AcquireAsync("door", Timeout.InfiniteTimeSpan);
        await PassAsync(2 * Settings.RequestTimeout);
        Assert.False(waiting.IsCompleted);
        await Assert.ThrowsAsync<RaftRequestException>(() => Until(client.AcquireAsync("window", TimeSpan.FromSeconds(1))));

        connection.IsCut = false;
        Assert.True((await Until(waiting))!.IsHeld);
    }

    /// <summary>
    /// With two waiters, one may already have started a new incarnation when the other learns that the old one has ended.
    /// </summary>
    [Fact]
    public async Task A_life_that_is_over_may_be_ended_again()
    {
        var life = await OwnerLife.BeginAsync(Connect(), Settings, Time, "a", default);
        await life.DisposeAsync();
        life.End();
        Assert.True(life.IsOver);
    }

    /// <summary>Synchronous code does this, and blocks the thread that runs the callback.</summary>
    [Fact]
    public async Task Who_is_told_of_a_loss_may_take_the_lock_again_before_it_returns()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var held = await client.AcquireAsync("door");
        var again = new TaskCompletionSource<HeldResource?>();
        held!.Lost.Register(() => again.SetResult(Task.Run(() => client.AcquireAsync("door")).GetAwaiter().GetResult()));

        await connection.ApplyAsync(new Leave("a1"), Settings.RequestTimeout, default);
        var next = await Until(again.Task).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.True(next!.Token > held.Token);
        Assert.NotNull(await client.AcquireAsync("window"));
    }

    /// <summary>The host's shutdown timeout has expired, and code that runs under the lock may not have noticed.</summary>
    [Fact]
    public async Task A_host_that_stops_without_its_services_gives_nothing_back_before_its_time()
    {
        await using var client = ClientOf(Connect(), "a");
        await using var other = ClientOf(Connect(), "b");
        var held = await client.AcquireAsync("door");
        await client.StopAsync(isLeaving: false);

        Assert.True(held!.Lost.IsCancellationRequested);
        Assert.Null(await other.AcquireAsync("door"));
        await PassAsync(Settings.TimeToLive);
        Assert.NotNull(await other.AcquireAsync("door"));
    }

    [Fact]
    public async Task A_lost_answer_leaves_nothing_behind()
    {
        var (a, b) = (Connect(), Connect());
        await using var first = ClientOf(a, "a");
        await using var second = ClientOf(b, "b");
        await first.AddAsync("begun", 1);
        Assert.NotNull(await first.AcquireAsync("window"));

        a.AnswersToLose = 1;
        await Assert.ThrowsAsync<RaftRequestException>(() => Until(first.AcquireAsync("door")));
        Assert.NotNull(await Until(second.AcquireAsync("door", TimeSpan.FromSeconds(1))));
    }

    [Fact]
    public async Task Who_no_longer_wants_to_wait_leaves_the_line()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var held = await client.AcquireAsync("door");
        Assert.Null(await Until(client.AcquireAsync("door", TimeSpan.FromSeconds(1))));

        using var enough = new CancellationTokenSource();
        var waiting = client.AcquireAsync("door", Timeout.InfiniteTimeSpan, cancellation: enough.Token);
        await PassAsync(TimeSpan.FromSeconds(1));
        Assert.Single((await client.InspectAsync("door")).Waiting);
        await enough.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => Until(waiting));
        await PassAsync(Settings.PollInterval);
        Assert.Empty((await client.InspectAsync("door")).Waiting);
    }

    /// <summary>The dead waiter may even be granted the lock.</summary>
    [Fact]
    public async Task Who_dies_in_line_holds_up_those_behind_until_its_time_is_over()
    {
        var dies = Connect();
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(dies, "b");
        await using var third = ClientOf(Connect(), "c");
        var held = await first.AcquireAsync("door");
        using var death = new CancellationTokenSource();
        var dead = second.AcquireAsync("door", Timeout.InfiniteTimeSpan, cancellation: death.Token);
        await PassAsync(Settings.PollInterval);
        var waiting = third.AcquireAsync("door", Timeout.InfiniteTimeSpan);
        await PassAsync(Settings.PollInterval);
        Assert.Equal(["b1", "c1"], (await first.InspectAsync("door")).Waiting.Select(static claim => claim.Owner));

        dies.IsCut = true;
        await held!.DisposeAsync();
        Assert.Equal("b1", Assert.Single((await first.InspectAsync("door")).Holders).Claim.Owner);
        await PassAsync(Settings.TimeToLive);

        Assert.True((await waiting.WaitAsync(TimeSpan.FromSeconds(30)))!.IsHeld);
        await death.CancelAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => Until(dead));
    }

    [Fact]
    public async Task An_observer_hears_of_each_leader_also_after_the_group_was_away()
    {
        var (a, b) = (Connect(), Connect());
        await using var candidate = ClientOf(a, "a");
        await using var observer = ClientOf(b, "b");
        await using var heard = observer.ObserveAsync("leader").GetAsyncEnumerator();
        Assert.Empty((await NextAsync()).Holders);

        await using (var elected = await candidate.AcquireAsync("leader"))
        {
            b.IsCut = true;
            await elected!.ProclaimAsync("here");
            await PassAsync(Settings.TimeToLive);
            b.IsCut = false;
            Assert.Equal("here", Assert.Single((await NextAsync()).Holders).Value);
        }

        Assert.Empty((await NextAsync()).Holders);

        async Task<ResourceInfo> NextAsync()
        {
            Assert.True(await Until(heard.MoveNextAsync().AsTask()));
            return heard.Current;
        }
    }
}
