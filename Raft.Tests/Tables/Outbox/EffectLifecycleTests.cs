using Raft.Commands.Offline;
using Raft.Simulation.Product;
using Raft.Tables.Formats;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Outbox;

/// <summary>Tests when timers and deliveries may run: after a pause, a restore, and a new release.</summary>
public sealed class EffectLifecycleTests
{
    private static readonly RunScript SendLater = PostOffice.Command(static context => context.Send(new Letter("timed")));

    [Fact]
    public void Pause_outlasts_a_restart_and_a_restore_and_ends_separately_for_timers_and_outbox()
    {
        var office = CreateBusy("test");
        var backup = office.BackUp();
        office.SetPaused(EffectKinds.All, isPaused: true);
        office.Attempts.Clear();
        office.OnAttempt = static attempt => attempt.Succeed();
        office.Restart();
        office.Restore(backup);
        Assert.Empty(office.Attempts);

        office.SetPaused(EffectKinds.Outbox, isPaused: false);
        Assert.Equal(["pending"], office.Tried);
        Assert.Equal("timers are paused until 'raftctl timer resume'", office.Problem);
        office.SetPaused(EffectKinds.Timers, isPaused: false);
        Assert.Equal(["pending", "timed"], office.Tried);
    }

    [Fact]
    public void Server_starts_paused_by_its_settings()
    {
        var office = CreateBusy("test");
        office.Settings = office.Settings with { Outbox = new() { Paused = true }, Timers = new() { Paused = true } };
        office.Attempts.Clear();

        office.Restart();
        office.Group.Advance(seconds: 20);

        Assert.Empty(office.Attempts);
        Assert.Equal(1, office.Rows.Timers.Count);
        Assert.Contains("raft.outbox.paused", office.Problem);
    }

    [Fact]
    public void Copy_sends_nothing_until_resumed_keeps_the_IDs_and_pauses_again_when_refreshed()
    {
        var original = CreateBusy("shop");
        var copy = new PostOffice(1, name: "copy");
        for (var refresh = 0; refresh < 2; refresh++)
        {
            copy.Attempts.Clear();
            copy.Restore(original.BackUp());
            Assert.Empty(copy.Attempts);
            Assert.Contains("restored from another group", copy.Problem);

            copy.SetPaused(EffectKinds.All, isPaused: false);

            Assert.Equal(["pending", "timed"], copy.Tried);
            Assert.Equal(original.Attempts[0].Id, copy.Attempts[0].Id);
            Assert.Null(copy.Problem);
        }
    }

    [Fact]
    public void Recovered_group_sends_nothing_until_resumed_and_stays_resumed_after_a_restart()
    {
        var office = CreateBusy("test");
        office.Attempts.Clear();
        office.OnAttempt = static attempt => attempt.Succeed();
        var survivor = office.Group.Leader;
        office.Group.Group.Servers.ForEach(office.Group.Group.Kill);
        var alone = new Configuration([new Server(survivor.Id, survivor.Address)]);
        survivor.Disk.Recover(RecoveryPlan.Create(survivor.Id, survivor.Disk.Audit(), alone), wallTime: TimeSpan.FromSeconds(5));

        office.Group.Group.Start(survivor);
        office.Group.Advance(seconds: 20);

        Assert.Empty(office.Attempts);
        Assert.Contains("recovered by force", office.Problem);
        office.SetPaused(EffectKinds.All, isPaused: false);
        Assert.Equal(["pending", "timed"], office.Tried);
        office.Restart();
        Assert.Null(office.Problem);
    }

    [Fact]
    public void Restore_of_the_groups_own_backup_pauses_nothing()
    {
        var office = CreateBusy("test");

        office.Restore(office.BackUp());

        Assert.Equal(EffectKinds.None, office.Rows.Control.Paused);
    }

    [Fact]
    public void Timers_that_fired_since_a_backup_fire_again_after_its_restore_and_send_new_IDs()
    {
        var office = new PostOffice(1);
        office.Do(static context => context.Schedule("delay", TimeSpan.FromSeconds(30), SendLater));
        office.Do(static context => context.Schedule("time", context.Timestamp.AddSeconds(30), SendLater));
        var backup = office.BackUp();
        office.Group.Advance(seconds: 40);
        Assert.Equal(2, office.Attempts.Count);

        office.Restore(backup);

        Assert.Equal(4, office.Attempts.Count);
        Assert.Distinct(office.Attempts.Select(static attempt => attempt.Id));
    }

    [Fact]
    public void Delay_does_not_end_early_in_a_group_whose_log_time_is_far_ahead()
    {
        var age = TimeSpan.FromSeconds(100);
        var young = new PostOffice(1, name: "young");
        young.Group.Leader.StepClock(age);
        young.Do(static context => context.Schedule("delay", TimeSpan.FromSeconds(60), SendLater));
        var old = new PostOffice(1, name: "old");
        old.Group.Advance(age.TotalSeconds);

        old.Restore(young.BackUp());
        old.SetPaused(EffectKinds.All, isPaused: false);
        old.Group.Advance(seconds: 40);
        Assert.Empty(old.Tried);

        old.Group.Advance(seconds: 15);
        Assert.Equal(["timed"], old.Tried);
    }

    [Fact]
    public void Release_without_the_handler_of_a_pending_message_is_not_ready_until_that_is_dropped()
    {
        var office = new PostOffice(1) { OnAttempt = static attempt => attempt.Fail() };
        office.Post("pending");
        office.Do(static context => context.Send(new Ring("never had a handler")));
        office.Handlers = new OutboxHandlers();

        office.Restart();
        office.Group.Advance(seconds: 5);
        Assert.Contains($"{office.Attempts[0].Id}: a message of type", office.Group.Status.ReleaseConflict);

        office.ChangeOldest(EffectAction.Remove);
        office.Group.Advance(seconds: 1);
        Assert.Null(office.Group.Status.ReleaseConflict);
        Assert.Empty(office.Group.Status.DataProgress);
    }

    [Fact]
    public void Release_without_the_command_of_a_pending_timer_is_not_ready()
    {
        var group = new ScriptedGroup(1, static () => new Planner());
        group.Ask(new Apply(new Remind("next year", TimeSpan.FromDays(365))));

        group.Deploy(static () => new Scripted<Agenda>());
        group.Advance(seconds: 5);

        Assert.Contains("cannot fire the timer 'next year'", group.Status.ReleaseConflict);
    }

    /// <summary>Creates a group with a message whose attempt hangs, and a timer that sends another after five seconds.</summary>
    private static PostOffice CreateBusy(string name)
    {
        var office = new PostOffice(1, name: name) { OnAttempt = static _ => { } };
        office.Post("pending");
        office.Do(static context => context.Schedule("timer", TimeSpan.FromSeconds(5), SendLater));
        return office;
    }
}
