using Raft.Locks;
using Raft.Locks.Client;
using Raft.Locks.Messages;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Locks;

/// <summary>Tests, on the real clock and threads, that nothing keeps a holder from learning of its loss.</summary>
public sealed class LockLossTests
{
    private static readonly TimeSpan TestTimeout = TimeSpan.FromSeconds(30);

    [Fact]
    public async Task Each_lock_reports_its_loss_although_the_actor_and_all_other_callbacks_are_blocked()
    {
        using var unblocked = new ManualResetEventSlim();
        using var told = new CountdownEvent(50);
        var group = new BlockingGroup(unblocked);
        var environment = new LockEnvironment(TimeProvider.System, CoordinationClient.NewName, InlineActors.Spawn)
        {
            Alarms = AlarmClock.Instance,
        };

        var settings = new CoordinationSettings { TimeToLive = TimeSpan.FromSeconds(3) };
        var client = new CoordinationClient(group, settings, environment);
        var held = await Task.WhenAll(Enumerable.Range(0, told.InitialCount).Select(one => client.AcquireAsync($"{one}")));
        var isOnPool = false;
        Array.ForEach(held, one => one!.Lost.Register(() =>
        {
            isOnPool |= Thread.CurrentThread.IsThreadPoolThread;
            told.Signal();
            unblocked.Wait(TestTimeout);
        }));
        var blocking = Task.Factory.StartNew(
            () => client.AcquireAsync(BlockingGroup.Name), default, TaskCreationOptions.LongRunning, TaskScheduler.Default);

        await Poll.UntilPassedAsync(() => Task.Run(() => Assert.True(told.IsSet)));

        Assert.All(held, static one => Assert.False(one!.IsHeld));
        Assert.False(isOnPool || blocking.IsCompleted);
        unblocked.Set();
        await await blocking;
        await client.DisposeAsync();
    }

    /// <summary>Grants everything, and blocks the thread of the actor that asks for one name.</summary>
    private sealed class BlockingGroup(ManualResetEventSlim unblocked) : ICoordinationGroup
    {
        public const string Name = "blocks";

        public Task<CoordinationResult> ApplyAsync(CoordinationCommand command, TimeSpan timeout, CancellationToken token)
        {
            if (command is Acquire { Name: Name })
            {
                unblocked.Wait(TestTimeout, token);
            }

            return Task.FromResult<CoordinationResult>(command switch
            {
                Enter enter => new Entered(enter.TimeToLive, 1),
                Acquire acquire => new Granted(acquire.Ticket),
                KeepAlive => new KeptAlive(1),
                _ => new Raft.Locks.Messages.Done(),
            });
        }

        public Task<(ReadOnlyMemory<byte> Result, long Revision)> ReadAsync(CoordinationQuery query, CancellationToken token) =>
            throw new NotSupportedException("nobody waits");

        public Task<ChangesRead> PollAsync(byte[] key, long after, CancellationToken token) =>
            throw new NotSupportedException("nobody waits");
    }
}
