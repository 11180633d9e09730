using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>Tests how a process acquires, holds and loses locks, with a fake clock.</summary>
public sealed class CoordinationClientTests : CoordinationTest
{
    [Fact]
    public async Task Released_lock_is_granted_to_the_waiting_process()
    {
        var (a, b) = (Connect(), Connect());
        await using var first = ClientOf(a, "a");
        await using var second = ClientOf(b, "b");
        var held = await first.AcquireAsync("file");
        Assert.Null(await second.AcquireAsync("file"));

        var waiting = second.AcquireAsync("file", TimeSpan.FromMinutes(10));
        await AdvanceAsync(TimeSpan.FromMinutes(2));
        Assert.False(waiting.IsCompleted);
        Assert.True(held!.IsHeld);

        await held.DisposeAsync();
        var next = await AdvanceUntil(waiting);
        Assert.True(next!.Token > held.Token);
        Assert.False(held.IsHeld);
    }

    [Fact]
    public async Task Renewing_a_thousand_locks_of_one_process_takes_one_command()
    {
        await using var client = ClientOf(Connect(), "a");
        foreach (var number in Enumerable.Range(1, 1000))
        {
            Assert.NotNull(await client.AcquireAsync($"file {number}"));
        }

        var before = Commands;
        await AdvanceAsync(30 * Settings.EffectiveRenewalInterval);

        Assert.InRange(Commands - before, 25, 30);
    }

    [Fact]
    public async Task Lock_whose_acquisition_is_delayed_by_an_election_is_not_lost_immediately()
    {
        var connection = Connect();
        connection.IsDisconnected = true;
        await using var client = ClientOf(connection, "a");
        var acquiring = client.AcquireAsync("file");
        await AdvanceAsync(Settings.SafeHoldTime);

        connection.IsDisconnected = false;
        var held = await AdvanceUntil(acquiring);
        await AdvanceAsync(Settings.TimeToLive);

        Assert.True(held!.IsHeld);
    }

    /// <summary>
    /// The release must be retried: the process keeps running and renewing its locks, so the released lock would otherwise
    /// never expire.
    /// </summary>
    [Fact]
    public async Task Lock_released_while_the_group_is_unreachable_is_freed_after_reconnecting()
    {
        var connection = Connect();
        var shortTimeout = Settings with { RequestTimeout = TimeSpan.FromSeconds(1) };
        await using var first = ClientOf(connection, "a", shortTimeout);
        await using var second = ClientOf(Connect(), "b");
        var held = await first.AcquireAsync("file");
        connection.IsDisconnected = true;
        var releasing = held!.DisposeAsync().AsTask();
        await AdvanceAsync(2 * shortTimeout.RequestTimeout);
        connection.IsDisconnected = false;

        Assert.NotNull(await AdvanceUntil(second.AcquireAsync("file", Settings.TimeToLive / 2)));
        await releasing;
    }

    [Fact]
    public async Task Disposing_the_client_frees_its_locks_immediately()
    {
        await using var second = ClientOf(Connect(), "b");
        await using (var first = ClientOf(Connect(), "a"))
        {
            Assert.NotNull(await first.AcquireAsync("file"));
        }

        Assert.NotNull(await second.AcquireAsync("file"));
    }

    /// <summary>
    /// This is the guarantee of a time-limited lock: the old holder learns of the loss before the new holder is granted the
    /// lock.
    /// </summary>
    [Fact]
    public async Task Disconnected_holder_loses_the_lock_before_another_process_acquires_it()
    {
        var (a, b) = (Connect(), Connect());
        await using var first = ClientOf(a, "a");
        await using var second = ClientOf(b, "b");
        var held = await first.AcquireAsync("file");
        await AdvanceAsync(TimeSpan.FromSeconds(4));

        a.IsDisconnected = true;
        var waiting = second.AcquireAsync("file", Timeout.InfiniteTimeSpan);
        while (!waiting.IsCompleted)
        {
            Assert.True(held!.IsHeld || held.Lost.IsCancellationRequested);
            await AdvanceAsync(TimeSpan.FromMilliseconds(100));
            Assert.False(waiting.IsCompleted && held.IsHeld);
        }

        Assert.True((await waiting)!.Token > held!.Token);
        Assert.True(held.Lost.IsCancellationRequested);

        a.IsDisconnected = false;
        Assert.Null(await AdvanceUntil(first.AcquireAsync("file")));
    }

    /// <summary>A service may start, and request a lock, before its Raft group is running.</summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Acquire_with_an_infinite_timeout_waits_for_an_unreachable_group()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        connection.IsDisconnected = true;
        var waiting = client.AcquireAsync("file", Timeout.InfiniteTimeSpan);
        await AdvanceAsync(2 * Settings.RequestTimeout);
        Assert.False(waiting.IsCompleted);
        await Assert.ThrowsAsync<RaftRequestException>(
            () => AdvanceUntil(client.AcquireAsync("window", TimeSpan.FromSeconds(1))));

        connection.IsDisconnected = false;
        Assert.True((await AdvanceUntil(waiting))!.IsHeld);
    }

    [Fact]
    public async Task Stop_reports_the_loss_of_held_locks_and_not_of_released_ones()
    {
        var client = ClientOf(Connect(), "a");
        var (released, held) = (await client.AcquireAsync("file"), await client.AcquireAsync("window"));
        await released!.DisposeAsync();

        await client.DisposeAsync();

        Assert.Equal((false, true), (released.Lost.IsCancellationRequested, held!.Lost.IsCancellationRequested));
    }

    [Fact]
    public async Task Process_that_has_begun_to_stop_takes_no_lock_and_keeps_those_that_it_has()
    {
        using var stopping = new CancellationTokenSource();
        await using var client = ClientOf(Connect(), "a");
        await using var other = ClientOf(Connect(), "b");
        client.StopAcquiringOn(stopping.Token);
        var (own, foreign) = (await client.AcquireAsync("window"), await other.AcquireAsync("file"));
        var waiting = client.AcquireAsync("file", Timeout.InfiniteTimeSpan);

        await stopping.CancelAsync();
        await AdvanceAsync(2 * Settings.TimeToLive);

        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => waiting);
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => client.AcquireAsync("gate"));
        Assert.Empty((await other.InspectAsync(foreign!.Name)).Waiting);
        Assert.True(own!.IsHeld);
    }

    [Fact]
    public async Task Stop_without_a_quorum_waits_for_the_group_only_once()
    {
        using var stopping = new CancellationTokenSource();
        var connection = Connect();
        var client = ClientOf(connection, "a");
        client.StopAcquiringOn(stopping.Token);
        var held = await Task.WhenAll(client.AcquireAsync("file"), client.AcquireAsync("window"), client.AcquireAsync("gate"));
        connection.IsDisconnected = true;
        await stopping.CancelAsync();
        var start = Time.GetUtcNow();

        await AdvanceUntil(Task.Run(async () =>
        {
            await held[0]!.DisposeAsync();
            await held[1]!.DisposeAsync();
            await client.DisposeAsync();
            return true;
        }));

        Assert.InRange((Time.GetUtcNow() - start).TotalSeconds, 3, 4);
    }

    /// <summary>
    /// Synchronous application code may reacquire a lock inside its <c>Lost</c> callback, which blocks the thread that runs
    /// the callback.
    /// </summary>
    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Lost_callback_can_reacquire_the_lock_synchronously()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        var held = await client.AcquireAsync("file");
        var again = new TaskCompletionSource<HeldResource?>();
        held!.Lost.Register(() => again.SetResult(Task.Run(() => client.AcquireAsync("file")).GetAwaiter().GetResult()));

        await connection.ApplyAsync(new Leave("a1"), Settings.RequestTimeout, default);
        var next = await AdvanceUntil(again.Task).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.True(next!.Token > held.Token);
        Assert.NotNull(await client.AcquireAsync("window"));
    }

    /// <summary>
    /// A stop is forced when the host's shutdown timeout has expired. Code that runs under a lock may still be running then.
    /// </summary>
    [Fact]
    public async Task Forced_stop_keeps_locks_held_until_their_time_to_live_expires()
    {
        await using var client = ClientOf(Connect(), "a");
        await using var other = ClientOf(Connect(), "b");
        var held = await client.AcquireAsync("file");
        await client.StopAsync(isLeaving: false);

        Assert.True(held!.Lost.IsCancellationRequested);
        Assert.Null(await other.AcquireAsync("file"));
        await AdvanceAsync(Settings.TimeToLive);
        Assert.NotNull(await other.AcquireAsync("file"));
    }

    [Fact]
    public async Task Acquire_whose_response_is_lost_leaves_no_claim()
    {
        var (a, b) = (Connect(), Connect());
        await using var first = ClientOf(a, "a");
        await using var second = ClientOf(b, "b");
        await first.AddAsync("begun", 1);
        Assert.NotNull(await first.AcquireAsync("window"));

        a.ResponsesToLose = 1;
        await Assert.ThrowsAsync<RaftRequestException>(() => AdvanceUntil(first.AcquireAsync("file")));
        Assert.NotNull(await AdvanceUntil(second.AcquireAsync("file", TimeSpan.FromSeconds(1))));
    }

    [Fact]
    public async Task Timed_out_or_canceled_waiter_leaves_the_queue()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var held = await client.AcquireAsync("file");
        Assert.Null(await AdvanceUntil(client.AcquireAsync("file", TimeSpan.FromSeconds(1))));

        using var cancellation = new CancellationTokenSource();
        var waiting = client.AcquireAsync("file", Timeout.InfiniteTimeSpan, cancellationToken: cancellation.Token);
        await AdvanceAsync(TimeSpan.FromSeconds(1));
        Assert.Single((await client.InspectAsync("file")).Waiting);
        await cancellation.CancelAsync();
        await Assert.ThrowsAnyAsync<OperationCanceledException>(() => AdvanceUntil(waiting));
        await AdvanceAsync(Settings.PollInterval);
        Assert.Empty((await client.InspectAsync("file")).Waiting);
    }

    [Fact]
    public async Task Released_permits_reach_the_waiters_in_order_without_time_passing()
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var held = new Queue<HeldResource>();
        held.Enqueue((await first.AcquireAsync("file", permits: 2))!);
        held.Enqueue((await second.AcquireAsync("file", permits: 2))!);
        var waiting = Enumerable.Range(0, 10)
            .Select(number => (number % 2 == 0 ? first : second).AcquireAsync("file", Timeout.InfiniteTimeSpan, permits: 2))
            .ToList();
        var commands = Commands;

        foreach (var (position, next) in waiting.Index())
        {
            await held.Dequeue().DisposeAsync();
            held.Enqueue((await next.WaitAsync(TimeSpan.FromSeconds(30)))!);
            Assert.DoesNotContain(waiting.Skip(position + 1), static later => later.IsCompleted);
        }

        Assert.Equal(commands + waiting.Count, Commands);
        Assert.Equal(held.Select(static one => one.Token), (await first.InspectAsync("file")).Holders.Select(one => one.Token));
    }

    [Theory]
    [InlineData(false, 3.4)]
    [InlineData(true, 0.2)]
    public async Task Waiter_without_notifications_gets_the_lock_later(bool isPreviousRelease, double seconds)
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(new Connection(this) { LosesChanges = true, LacksChanges = isPreviousRelease }, "b");
        var held = await first.AcquireAsync("file");
        var waiting = second.AcquireAsync("file", Timeout.InfiniteTimeSpan);

        await held!.DisposeAsync();
        await AdvanceAsync(TimeSpan.FromSeconds(seconds));

        Assert.True((await waiting.WaitAsync(TimeSpan.FromSeconds(30)))!.Token > held.Token);
    }

    [Fact]
    public async Task Many_waiters_of_one_process_share_one_poll()
    {
        var connection = Connect();
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(connection, "b");
        var held = await first.AcquireAsync("file");
        var turns = Enumerable.Range(0, 500).Select(_ => TakeTurnAsync()).ToList();

        await AdvanceAsync(TimeSpan.FromSeconds(3));
        Assert.InRange(connection.Reads, 1, 6);

        await held!.DisposeAsync();
        var tokens = await Task.WhenAll(turns).WaitAsync(TimeSpan.FromSeconds(30));
        Assert.Equal(tokens.Order(), tokens);

        async Task<long> TakeTurnAsync()
        {
            await using var turn = await second.AcquireAsync("file", Timeout.InfiniteTimeSpan).ConfigureAwait(false);
            return turn!.Token;
        }
    }

    [Fact]
    public async Task Observer_sees_a_new_holder_and_its_value_without_time_passing()
    {
        await using var client = ClientOf(Connect(), "a");
        await using var states = client.ObserveAsync("file").GetAsyncEnumerator();
        Assert.True(await states.MoveNextAsync());

        var next = states.MoveNextAsync().AsTask();
        await using var held = await client.AcquireAsync("file");
        Assert.True(await next.WaitAsync(TimeSpan.FromSeconds(30)));
        next = states.MoveNextAsync().AsTask();
        await held!.ProclaimAsync("here");

        Assert.True(await next.WaitAsync(TimeSpan.FromSeconds(30)));
        Assert.Equal("here", Assert.Single(states.Current.Holders).Value);
    }

    /// <summary>
    /// A waiter whose process has died may even be granted the lock, and then holds it until its time to live expires.
    /// </summary>
    [Fact]
    public async Task Dead_waiter_blocks_later_waiters_until_its_time_to_live_expires()
    {
        var dyingConnection = Connect();
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(dyingConnection, "b");
        await using var third = ClientOf(Connect(), "c");
        var held = await first.AcquireAsync("file");
        using var death = new CancellationTokenSource();
        var dead = second.AcquireAsync("file", Timeout.InfiniteTimeSpan, cancellationToken: death.Token);
        await AdvanceAsync(Settings.PollInterval);
        var waiting = third.AcquireAsync("file", Timeout.InfiniteTimeSpan);
        await AdvanceAsync(Settings.PollInterval);
        Assert.Equal(["b1", "c1"], (await first.InspectAsync("file")).Waiting.Select(static claim => claim.Owner));

        dyingConnection.IsDisconnected = true;
        await held!.DisposeAsync();
        Assert.Equal("b1", Assert.Single((await first.InspectAsync("file")).Holders).Claim.Owner);
        await AdvanceAsync(Settings.TimeToLive);

        Assert.True((await waiting.WaitAsync(TimeSpan.FromSeconds(30)))!.IsHeld);
        await death.CancelAsync();
        await Assert.ThrowsAnyAsync<Exception>(() => AdvanceUntil(dead));
    }

    [Fact]
    public async Task Observer_sees_each_leader_even_after_the_group_was_unreachable()
    {
        var (a, b) = (Connect(), Connect());
        await using var candidate = ClientOf(a, "a");
        await using var observer = ClientOf(b, "b");
        await using var observations = observer.ObserveAsync("leader").GetAsyncEnumerator();
        Assert.Empty((await NextAsync()).Holders);

        await using (var elected = await candidate.AcquireAsync("leader"))
        {
            b.IsDisconnected = true;
            await elected!.ProclaimAsync("here");
            await AdvanceAsync(Settings.TimeToLive);
            b.IsDisconnected = false;
            Assert.Equal("here", Assert.Single((await NextAsync()).Holders).Value);
        }

        Assert.Empty((await NextAsync()).Holders);

        async Task<ResourceInfo> NextAsync()
        {
            Assert.True(await AdvanceUntil(observations.MoveNextAsync().AsTask()));
            return observations.Current;
        }
    }
}
