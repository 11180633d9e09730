using Raft.Actors.StateMachine.Replica.Workers;

namespace Raft.Tests.Actors.StateMachine.Replica.Workers;

public sealed class HandlerThreadTests
{
    private static readonly TimeSpan Limit = TimeSpan.FromMilliseconds(20);

    [Fact]
    public void Abandoned_handler_loses_the_outcome_and_its_return_ends_no_other_wait()
    {
        using var release = new ManualResetEventSlim();
        using var returned = new ManualResetEventSlim();
        var watch = new HandlerWatch();
        var isInTime = true;

        var hasEnded = HandlerThread.TryRun(Hang, watch, Limit);

        Assert.False(hasEnded);
        Assert.True(watch.IsHanging);
        Assert.True(HandlerThread.TryRun(static () => { }, new HandlerWatch(), Limit));
        release.Set();
        Assert.True(returned.Wait(TimeSpan.FromMinutes(1)));
        Assert.False(isInTime || watch.IsHanging);

        release.Reset();
        watch = new HandlerWatch();
        Assert.False(HandlerThread.TryRun(Hang, watch, Limit));
        returned.Reset();
        release.Set();
        Assert.True(returned.Wait(TimeSpan.FromMinutes(1)));

        void Hang()
        {
            var handler = watch.Enter();
            release.Wait();
            isInTime = watch.TryExit(handler);
            returned.Set();
        }
    }

    [Fact]
    public void Work_between_handlers_is_never_abandoned_and_its_exception_reaches_the_caller()
    {
        Assert.Throws<FormatException>(static () => HandlerThread.TryRun(Work, new HandlerWatch(), Limit));

        static void Work()
        {
            Thread.Sleep(5 * Limit);
            throw new FormatException();
        }
    }
}
