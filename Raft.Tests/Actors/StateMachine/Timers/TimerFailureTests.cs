using Raft.Tests.Actors.StateMachine.Delivery;
using Raft.Tests.Actors.StateMachine.Typed;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Timers;

public sealed class TimerFailureTests
{
    [Fact]
    public void Timer_that_keeps_failing_is_parked_and_named_until_it_is_retried()
    {
        var office = new PostOffice(1);
        office.Settings = office.Settings with { Timers = new() { MaxAttempts = 3 } };
        var runs = 0;
        var command = PostOffice.Command(context => context.Send(new Letter(++runs > 3 ? "done" : throw new IOException("bug"))));
        office.Restart();
        office.Do(context => context.Schedule("invoice/7", TimeSpan.Zero, command));
        office.Group.Advance(seconds: 30);
        Assert.Equal(3, runs);
        Assert.Contains("1 are parked, such as 'invoice/7' (System.IO.IOException: bug)", office.Problem);
        Assert.Contains("parked the timer 'invoice/7'", string.Join('\n', office.Group.Log.Select(static one => one.Message)));

        office.RetryTimer("invoice/7");

        Assert.Equal(["done"], office.Delivered);
        Assert.Null(office.Problem);
    }

    [Fact]
    public void Retry_does_not_fire_a_timer_that_is_not_due()
    {
        var office = new PostOffice(1);
        office.Do(static context => context.Schedule("later", TimeSpan.FromDays(1), PostOffice.Command(static _ => { })));

        office.RetryTimer("later");

        Assert.Equal(1, office.Rows.Timers.Count);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(1, 2)]
    [InlineData(20, 4)]
    public void Timers_that_kill_their_process_are_parked_and_those_before_them_fire(int count, int deaths)
    {
        var office = new PostOffice(3);
        var innocent = PostOffice.Command(static context => context.Send(new Letter("innocent")));
        var fatal = PostOffice.Command(_ => office.KillLeader());
        office.Do(context =>
        {
            context.Schedule("innocent", TimeSpan.FromSeconds(1), innocent);
            Enumerable.Range(0, count).ToList().ForEach(number => context.Schedule($"{number}", TimeSpan.FromSeconds(1), fatal));
        });

        Assert.Equal(deaths, office.Supervise(seconds: 40));

        Assert.Equal(count, office.Rows.Timers.ParkedCount);
        Assert.Single(office.Attempts.DistinctBy(static attempt => attempt.Id));
    }
}
