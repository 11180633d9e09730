using System.Runtime.CompilerServices;
using Medallion.Threading;
using Raft.Locks;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>Tests the behavior that users of the DistributedLock package expect.</summary>
[Collection(NonParallelTests.Name)]
public sealed class RaftLockProviderTests : CoordinationTest
{
    [Fact]
    public async Task Released_lock_is_granted_to_the_waiting_process()
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (here, there) = (new RaftLockProvider(first), new RaftLockProvider(second));

        var held = await here.AcquireLockAsync("job");
        Assert.Null(await there.TryAcquireLockAsync("job"));
        Assert.False(held.HandleLostToken.IsCancellationRequested);
        var waiting = there.AcquireLockAsync("job").AsTask();
        await held.DisposeAsync();

        var next = await AdvanceUntil(waiting);
        Assert.True(((RaftLockHandle)next).Token > ((RaftLockHandle)held).Token);
        await Assert.ThrowsAsync<TimeoutException>(
            () => AdvanceUntil(here.AcquireLockAsync("job", TimeSpan.FromSeconds(1)).AsTask()));
    }

    [Fact]
    public async Task Semaphore_admits_at_most_its_maximum_count()
    {
        await using var client = ClientOf(Connect(), "a");
        var semaphore = new RaftLockProvider(client).CreateSemaphore("desks", 2);

        await using var first = await semaphore.AcquireAsync();
        using (semaphore.TryAcquire())
        {
            Assert.Null(semaphore.TryAcquire());
        }

        Assert.NotNull(semaphore.TryAcquire());
    }

    [Theory]
    [InlineData(0)]
    [InlineData(256)]
    [InlineData(1000)]
    public async Task Distinct_names_of_any_length_are_distinct_locks(int length)
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (here, there, name) = (new RaftLockProvider(first), new RaftLockProvider(second), new string('n', length));

        await using var held = await here.AcquireLockAsync(name);

        Assert.Null(await there.TryAcquireLockAsync(name));
        await using var longer = await there.TryAcquireLockAsync($"{name}a");
        await using var otherCase = await there.TryAcquireLockAsync($"{name}A");
        Assert.All([longer, otherCase], Assert.NotNull);

        // A name that the group accepts is used unchanged, for compatibility with CoordinationClient.
        Assert.Equal(length == 256, (await second.InspectAsync(name)).Holders.Any());
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Semaphore_larger_than_the_permit_limit_admits_exactly_its_count()
    {
        var count = new CoordinationLimits().PermitsPerResource + 2;
        await using var client = ClientOf(Connect(), "a");
        var semaphore = new RaftLockProvider(client).CreateSemaphore("wide", count);
        var handles = new List<IDistributedSynchronizationHandle>();
        while (handles.Count < count)
        {
            handles.Add(await semaphore.AcquireAsync(TimeSpan.Zero));
        }

        Assert.Null(await semaphore.TryAcquireAsync());
        Assert.Null(await AdvanceUntil(semaphore.TryAcquireAsync(TimeSpan.FromSeconds(1)).AsTask()));
        var waiting = semaphore.AcquireAsync().AsTask();
        await handles[^1].DisposeAsync();
        await using var next = await AdvanceUntil(waiting);
        await using var unbounded = await new RaftLockProvider(client).AcquireSemaphoreAsync("unbounded", int.MaxValue);
        GC.KeepAlive(handles);
    }

    [Fact]
    public async Task Invalid_arguments_throw_synchronously()
    {
        await using var client = ClientOf(Connect(), "a");
        var provider = new RaftLockProvider(client);
        var job = provider.CreateLock("job");

        Assert.All([TimeSpan.FromSeconds(-2), TimeSpan.FromSeconds(int.MaxValue)], timeout => Assert.All<Action>(
            [
                () => job.Acquire(timeout), () => job.AcquireAsync(timeout).AsTask(),
                () => job.TryAcquire(timeout), () => job.TryAcquireAsync(timeout).AsTask(),
            ],
            static acquire => Assert.Throws<ArgumentOutOfRangeException>(acquire)));
        Assert.Throws<ArgumentNullException>(() => provider.CreateLock(null!));
        Assert.Throws<ArgumentOutOfRangeException>(() => provider.CreateSemaphore("none", 0));
    }

    [Fact]
    public async Task Disposed_handle_throws_on_HandleLostToken_and_does_not_cancel_the_token()
    {
        await using var client = ClientOf(Connect(), "a");
        var handle = await new RaftLockProvider(client).AcquireLockAsync("job");
        var lost = handle.HandleLostToken;

        await handle.DisposeAsync();

        Assert.Throws<ObjectDisposedException>(() => handle.HandleLostToken);
        Assert.False(lost.IsCancellationRequested);
    }

    [Fact]
    public async Task HandleLostToken_is_canceled_when_the_group_is_unreachable()
    {
        var connection = Connect();
        await using var client = ClientOf(connection, "a");
        await using var handle = await new RaftLockProvider(client).AcquireLockAsync("job");

        connection.IsDisconnected = true;
        await AdvanceAsync(Settings.TimeToLive);

        Assert.True(handle.HandleLostToken.IsCancellationRequested);
    }

    [Fact]
    [Trait("Category", LongTest.Category)]
    public async Task Semaphore_is_refused_while_it_is_held_with_a_size_on_the_other_side_of_the_limit()
    {
        var limit = new CoordinationLimits().PermitsPerResource;
        await using var client = ClientOf(Connect(), "a");
        var provider = new RaftLockProvider(client);
        var (small, large) = (provider.CreateSemaphore("desks", limit), provider.CreateSemaphore("desks", limit + 1));
        await using (await small.AcquireAsync())
        {
            await Assert.ThrowsAsync<CoordinationException>(() => large.AcquireAsync().AsTask());
        }

        // Only the last shard stays held.
        var handles = await Task.WhenAll(Enumerable.Range(0, limit).Select(_ => large.AcquireAsync().AsTask()));
        await using (await large.AcquireAsync())
        {
            await Task.WhenAll(handles.Select(static handle => handle.DisposeAsync().AsTask()));
            await Assert.ThrowsAsync<CoordinationException>(() => small.AcquireAsync().AsTask());
        }

        Assert.NotNull(await small.TryAcquireAsync());
    }

    [Theory]
    [InlineData(1_500, 2_500)]
    [InlineData(2_500, 1_500)]
    [InlineData(1_500, 15_000)]
    [InlineData(15_000, 1_500)]
    public async Task Sharded_semaphore_is_refused_while_it_is_held_with_another_size(int size, int otherSize)
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (here, there) = (new RaftLockProvider(first), new RaftLockProvider(second));
        await using (await here.AcquireSemaphoreAsync("desks", size))
        {
            await Assert.ThrowsAsync<CoordinationException>(() => there.AcquireSemaphoreAsync("desks", otherSize).AsTask());
            await using var sameSize = await there.TryAcquireSemaphoreAsync("desks", size);
            Assert.NotNull(sameSize);
        }

        await using var afterRelease = await there.TryAcquireSemaphoreAsync("desks", otherSize);
        Assert.NotNull(afterRelease);
    }

    [Fact]
    public async Task Handle_that_is_garbage_collected_keeps_its_lock()
    {
        await using var client = ClientOf(Connect(), "a");
        var job = new RaftLockProvider(client).CreateLock("job");
        var handle = Abandon(job);

        await Poll.UntilPassedAsync(async () =>
        {
            await AdvanceAsync(Settings.PollInterval);
            GC.Collect();
            GC.WaitForPendingFinalizers();
            Assert.False(handle.IsAlive);
        });
        await AdvanceAsync(Settings.TimeToLive);

        Assert.Null(await job.TryAcquireAsync());

        [MethodImpl(MethodImplOptions.NoInlining)]
        static WeakReference Abandon(IDistributedLock job) => new(job.Acquire());
    }
}
