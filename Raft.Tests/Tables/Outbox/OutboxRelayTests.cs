using Raft.Tables.Formats;
using Raft.Tables.Outbox;
using Raft.Tests.Infrastructure;
using Raft.Tests.Tables.Transactions;

namespace Raft.Tests.Tables.Outbox;

public sealed class OutboxRelayTests
{
    private static readonly OutboxSettings ShortTimeout = new() { Timeout = TimeSpan.FromSeconds(1) };

    [Fact]
    public void Key_waits_for_an_attempt_that_has_timed_out_and_its_late_success_counts()
    {
        var office = new PostOffice(1, ShortTimeout) { OnAttempt = SucceedUnless("slow", static _ => { }) };
        office.Post("slow");
        office.Post("behind");
        office.Group.Advance(seconds: 10);
        Assert.True(Assert.Single(office.Attempts).Token.IsCancellationRequested);
        Assert.Contains("has not returned", office.Rows.Outbox.Oldest!.Record.LastError);

        office.Attempts[0].Succeed();
        office.Group.Advance(seconds: 10);

        Assert.Equal(["slow", "behind"], office.Tried);
        Assert.Equal(0, office.Rows.Outbox.Count);
    }

    [Fact]
    public void Cancelled_attempt_is_retried()
    {
        var office = new PostOffice(1) { OnAttempt = static attempt => attempt.End.SetCanceled() };

        office.Post("a");
        office.Group.Advance(seconds: 0.2);

        Assert.Equal([1, 2], office.Attempts.Select(static attempt => attempt.Number));
    }

    [Fact]
    public void Drop_releases_the_key_of_a_hanging_attempt()
    {
        var office = new PostOffice(1) { OnAttempt = SucceedUnless("hangs", static _ => { }) };
        office.Post("hangs");
        office.Post("behind");

        office.ChangeOldest(EffectAction.Remove);

        Assert.Equal(["behind"], office.Delivered);
    }

    [Fact]
    public void Working_key_is_not_delayed_by_hanging_keys_of_its_own_type()
    {
        var office = new PostOffice(1, ShortTimeout) { OnAttempt = SucceedUnless("hangs", static _ => { }) };
        office.Post("first", "ann");
        office.PostWithOwnKeys("hangs", 200);
        for (var round = 0; round < 5; round++)
        {
            office.Group.Advance(seconds: 1.1);
            office.Attempts.FindAll(
                static one => one.Token.IsCancellationRequested).ForEach(static one => one.End.TrySetCanceled());
        }

        office.Post("second", "ann");
        office.Group.Advance(seconds: 0.1);

        Assert.Equal(["first", "second"], office.Delivered);
    }

    [Fact]
    public void Failing_retries_are_paced_and_speed_up_when_the_service_returns()
    {
        var settings = new OutboxSettings { MaxBackoff = TimeSpan.FromMilliseconds(100) };
        var office = new PostOffice(1, settings) { OnAttempt = static attempt => attempt.Fail() };
        office.PostWithOwnKeys("a", 500);
        office.Group.Advance(seconds: 2);
        Assert.InRange(office.Attempts.Count, 550, 700);

        office.OnAttempt = static attempt => attempt.Succeed();
        office.Group.Advance(seconds: 0.5);

        Assert.Equal(500, office.Delivered.Count());
    }

    [Fact]
    public void Message_that_keeps_failing_is_parked_with_its_key_until_it_is_retried()
    {
        var office = new PostOffice(3, new() { MaxAttempts = 3 }) { OnAttempt = SucceedUnless("bad", static one => one.Fail()) };
        office.Post("bad", "ann");
        office.Post("behind", "ann");
        office.Post("beside", "bob");
        office.Group.Advance(seconds: 5);
        office.Group.Ask(new TakeSnapshot());
        office.Restart();
        office.Group.Advance(seconds: 10);
        Assert.Equal(["bad", "beside", "bad", "bad"], office.Tried);
        Assert.Contains($"parked, such as {office.Attempts[0].Id} (IOException: no such address)", office.Problem);

        office.OnAttempt = static attempt => attempt.Succeed();
        office.ChangeOldest(EffectAction.Retry);

        Assert.Equal(["beside", "bad", "behind"], office.Delivered);
        Assert.Null(office.Problem);
        Assert.Empty(office.Group.RowsOf(Raft.Tables.Rows.RowKind.Attempts));
    }

    [Fact]
    public void Late_record_of_a_former_leader_does_not_release_a_parked_message()
    {
        var office = new PostOffice(1, new() { MaxAttempts = 1 }) { OnAttempt = static attempt => attempt.Fail() };
        office.Post("bad");
        office.Group.Advance(seconds: 1);
        var late = new EffectChange(MessageRows.MessageKey(office.Rows.Outbox.OldestParked!.Id), EffectAction.Record)
        {
            Record = AttemptRecord.None with { Version = 9 },
        };

        office.Group.Ask(new Apply(EffectChangeFormat.WriteChanges([late])));
        office.Group.Advance(seconds: 1);

        Assert.Single(office.Attempts);
    }

    [Fact]
    public void Handler_has_its_own_concurrency_timeout_and_attempts()
    {
        var options = new OutboxHandlerOptions { MaxConcurrency = 2, Timeout = TimeSpan.FromSeconds(1), MaxAttempts = 1 };
        var office = new PostOffice(1)
        {
            OnAttempt = static _ => { },
            Handlers = new OutboxHandlers().Add<Letter>(static (_, _) => Task.CompletedTask, options),
        };
        office.Restart();

        office.PostWithOwnKeys("a", 5);
        office.Group.Advance(seconds: 2);
        Assert.Equal([true, true], office.Attempts.Select(static attempt => attempt.Token.IsCancellationRequested));
        office.Attempts[0].Fail();
        office.Group.Advance(seconds: 1);

        Assert.Equal(1, office.Rows.Outbox.ParkedCount);
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData(1, 3)]
    [InlineData(40, 12)]
    public void Messages_that_kill_their_process_are_held_back_and_named(int count, int maxDeaths)
    {
        var office = new PostOffice(3);
        office.OnAttempt = SucceedUnless("fatal", _ => office.KillLeader());
        office.SetPaused(EffectKinds.Outbox, isPaused: true);
        office.Do(static context => context.Send(new Ring("innocent"), "ann"));
        office.PostWithOwnKeys("fatal", count);
        office.SetPaused(EffectKinds.Outbox, isPaused: false);

        Assert.InRange(office.Supervise(seconds: 60), 2, maxDeaths);

        var parked = office.Rows.Outbox.OldestParked!.FormatId();
        Assert.Contains(office.Group.Log, entry => $"{entry.Message}".Contains(parked, StringComparison.Ordinal));
        Assert.Contains("may crash its process", office.Problem);
        Assert.Equal(count, office.Rows.Outbox.Count);
    }

    [Theory]
    [InlineData("transfer")]
    [InlineData("shutdown")]
    [InlineData("demotion")]
    public void Planned_end_of_the_leadership_waits_for_running_attempts_and_keeps_serving(string kind)
    {
        var office = new PostOffice(3) { OnAttempt = SucceedUnless("slow", static _ => { }) };
        office.Post("slow");
        office.Group.Advance(seconds: 2);
        var first = office.Group.Leader;
        IRaftRequest request = kind switch
        {
            "transfer" => new TransferLeadership(),
            "shutdown" => new Shutdown(),
            _ => new DemoteVoter(first.Id),
        };

        office.Group.Group.Network.Tell(first.Incarnation!, request, ActorRefs.Nobody);
        office.Group.Advance(seconds: 1);
        office.Post("meanwhile", "bob");
        Assert.Same(first, office.Group.Leader);
        Assert.Single(office.Attempts).Succeed();
        office.Group.Advance(seconds: 1);

        Assert.NotSame(first, office.Group.Leader);
        Assert.Equal(["slow", "meanwhile"], office.Tried);
    }

    [Fact]
    public void Rolling_deploy_during_an_outage_neither_hangs_nor_parks_a_message()
    {
        var office = new PostOffice(3) { OnAttempt = static _ => { } };
        office.Post("hangs");
        for (var round = 0; round < 4; round++)
        {
            office.Group.Advance(seconds: 2);
            var leader = office.Group.Leader;
            Assert.IsType<LeadershipTransferred>(office.Group.Ask(new TransferLeadership()));
            office.Group.Deploy(static () => new Scripted<int>(), leader);
        }

        office.Group.Advance(seconds: 1);

        Assert.Equal(5, office.Attempts.Count);
    }

    [Fact]
    public void Suspects_of_an_unrelated_crash_delay_new_messages_only_once()
    {
        var office = new PostOffice(1) { OnAttempt = SucceedUnless("slow", static _ => { }) };
        office.PostWithOwnKeys("slow", 8);
        office.Restart();
        office.Group.RunUntil(() => office.Attempts.Count == 16);
        office.Restart();
        office.Group.RunUntil(() => office.Attempts.Count == 17);

        office.Post("new", "bob");
        for (var round = 0; round < 3; round++)
        {
            office.Group.Advance(seconds: 0.6);
            office.Attempts.FindLast(static attempt => attempt.Text == "slow")!.Succeed();
        }

        Assert.Contains("new", office.Delivered);
    }

    [Fact]
    public void Paused_former_leader_begins_no_delivery_when_it_resumes()
    {
        var office = new PostOffice(3) { OnAttempt = static _ => { } };
        Array.ForEach(["1", "2", "3"], text => office.Post(text));
        office.Group.Advance(seconds: 1);
        office.OnAttempt = static attempt => attempt.Succeed();

        office.Group.Leader.Incarnation!.PausedUntil = office.Group.FromNow(seconds: 6);
        office.Attempts[0].Succeed();
        office.Group.Advance(seconds: 10);

        Assert.Equal(["1", "1", "2", "3"], office.Tried);
    }

    [Fact]
    public void Idle_leader_retries_after_a_long_backoff()
    {
        var settings = new OutboxSettings { MinBackoff = TimeSpan.FromSeconds(30) };
        var office = new PostOffice(3, settings) { OnAttempt = static attempt => attempt.Fail() };
        office.Post("a");
        office.Group.Advance(seconds: 14);
        Assert.NotEmpty(office.Tried);
        office.OnAttempt = static attempt => attempt.Succeed();

        office.Group.Advance(seconds: 25);

        Assert.Single(office.Delivered);
    }

    [Fact]
    public void Deliveries_resume_after_a_refused_transfer()
    {
        var office = new PostOffice(1);
        Assert.IsType<LeadershipTransferFailed>(office.Group.Ask(new TransferLeadership()));

        office.Post("a");
        office.Group.Advance(seconds: 2);

        Assert.Single(office.Delivered);
    }

    [Fact]
    public void Full_outbox_refuses_only_its_type_and_admits_handlers_up_to_twice_its_limit()
    {
        var office = new PostOffice(1, new() { MaxBytes = 1000 }) { OnAttempt = SucceedUnless("hangs", static _ => { }) };
        var post = PostOffice.Command(static context => context.Send(new Letter("hangs")));
        office.PostWithOwnKeys("hangs", 4);
        office.Do(context =>
        {
            context.Schedule("waits", TimeSpan.Zero, post);
            context.Schedule("fires", TimeSpan.Zero, PostOffice.Command(static timer => timer.Send(new Ring("other"), "bob")));
        });
        office.Group.Advance(seconds: 2);

        Assert.Equal(["other"], office.Delivered);
        Assert.Equal("waits", Assert.Single(office.Rows.Timers.ToArray()).Name);
        Assert.IsType<OutboxFull>(office.Group.Ask(new Apply(post)));
        var responses = Enumerable.Range(0, 5).Select(_ => office.Group.Ask(new Apply(post) { IsFromEffect = true })).ToList();
        Assert.IsType<Applied>(responses[0]);
        Assert.IsType<OutboxFull>(responses[^1]);
    }

    private static Action<PostOffice.Attempt> SucceedUnless(string text, Action<PostOffice.Attempt> otherwise) => attempt =>
    {
        if (attempt.Text == text)
        {
            otherwise(attempt);
        }
        else
        {
            attempt.Succeed();
        }
    };
}
