using Medallion.Threading;
using Raft.Coordination.DistributedLock;

namespace Raft.Tests.Coordination;

/// <summary>What an application of the package DistributedLock expects.</summary>
public sealed class RaftLockProviderTests : CoordinationTest
{
    [Fact]
    public async Task A_lock_goes_from_one_process_to_the_next()
    {
        await using var first = ClientOf(Connect(), "a");
        await using var second = ClientOf(Connect(), "b");
        var (here, there) = (new RaftLockProvider(first), new RaftLockProvider(second));

        var held = await here.AcquireLockAsync("door");
        Assert.Null(await there.TryAcquireLockAsync("door"));
        Assert.False(held.HandleLostToken.IsCancellationRequested);
        var waiting = there.AcquireLockAsync("door").AsTask();
        await held.DisposeAsync();

        var next = await Until(waiting);
        Assert.True(((RaftLockHandle)next).Token > ((RaftLockHandle)held).Token);
        await Assert.ThrowsAsync<TimeoutException>(
            () => Until(here.AcquireLockAsync("door", TimeSpan.FromSeconds(1)).AsTask()));
    }

    [Fact]
    public async Task A_semaphore_has_as_many_holders_as_it_says()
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
}
