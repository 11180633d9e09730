using Raft.Tables.Outbox;

namespace Raft.Tests.Tables.Outbox;

public sealed class ActorHandlerTests() : Akka.TestKit.Xunit2.TestKit("akka.loglevel = OFF")
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(20);
    private static readonly OutboxDelivery First = new("id", default, Attempt: 1) { Timeout = Timeout };

    [Fact]
    public async Task Messages_succeed_however_long_they_wait_in_the_mailbox()
    {
        var handler = HandlerOf(Sys.ActorOf(Props.Create(static () => new SlowMailer())));

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => handler.AskAsync("letter", First, default)));
    }

    [Fact]
    public async Task Message_fails_alone_if_the_actor_throws()
    {
        var handler = HandlerOf(Sys.ActorOf(Props.Create(static () => new SlowMailer())));

        var bad = handler.AskAsync("bad", First, default);
        await handler.AskAsync("letter", First, default);

        await Assert.ThrowsAsync<TimeoutException>(() => bad);
    }

    [Fact]
    public async Task Message_fails_if_the_actor_has_stopped()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new SlowMailer()));
        await actor.GracefulStop(TimeSpan.FromMinutes(1));

        var attempt = HandlerOf(actor).AskAsync("letter", First, default).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Contains("did not respond", (await Assert.ThrowsAsync<TimeoutException>(() => attempt)).Message);
    }

    [Fact]
    public async Task Recall_keeps_waiting_messages_from_a_busy_actor_and_lets_the_running_one_succeed()
    {
        var work = new TaskCompletionSource();
        var handler = HandlerOf(Sys.ActorOf(Props.Create(() => new BusyMailer(work.Task, TestActor))));
        using var recall = new CancellationTokenSource();
        var running = handler.AskAsync("running", First with { Recalled = recall.Token }, default);
        var waiting = handler.AskAsync("waiting", First with { Recalled = recall.Token }, default);

        ExpectMsg("running", TimeSpan.FromSeconds(30));
        await recall.CancelAsync();
        await Assert.ThrowsAsync<DeliveryRecalledException>(() => waiting.WaitAsync(TimeSpan.FromSeconds(30)));
        work.SetResult();
        await Task.WhenAll(running, handler.AskAsync("later", First, default));

        ExpectMsg("later");
    }

    [Fact]
    public async Task Actor_that_passes_its_work_on_gets_further_messages_and_may_succeed_after_the_timeout()
    {
        var handler = HandlerOf(TestActor);
        var retry = First with { Attempt = 3, Timeout = TimeSpan.FromSeconds(1) };
        var attempts = Task.WhenAll(handler.AskAsync("a", retry, default), handler.AskAsync("b", retry, default));
        ExpectMsg("a");
        var first = LastSender;
        ExpectMsg("b");
        var second = LastSender;

        await Task.Delay(1.2 * retry.Timeout);
        first.Tell(new Status.Success(null));
        second.Tell(new Status.Success(null));

        await attempts;
    }

    [Fact]
    public async Task Messages_fail_during_and_after_the_termination_of_the_actor_system()
    {
        var handler = HandlerOf(TestActor);
        var delivery = First with { Timeout = TimeSpan.FromHours(1) };
        var running = handler.AskAsync("running", delivery, default);
        ExpectMsg("running", TimeSpan.FromSeconds(30));

        await Sys.Terminate();
        var late = handler.AskAsync("late", delivery, default);

        await Assert.ThrowsAsync<InvalidOperationException>(() => running.WaitAsync(TimeSpan.FromSeconds(30)));
        await Assert.ThrowsAsync<InvalidOperationException>(() => late.WaitAsync(TimeSpan.FromSeconds(30)));
    }

    private static ActorHandler HandlerOf(IActorRef actor) => new(_ => Task.FromResult(actor));

    private sealed class BusyMailer : ReceiveActor
    {
        public BusyMailer(Task work, IActorRef observer) => ReceiveAsync<string>(async text =>
        {
            observer.Tell(text);
            await work;
            Sender.Tell(new Status.Success(null));
        });
    }

    private sealed class SlowMailer : ReceiveActor
    {
        public SlowMailer() => ReceiveAsync<string>(async text =>
        {
            await Task.Delay(2 * Timeout);
            Sender.Tell(text == "bad" ? throw new IOException() : new Status.Success(null));
        });
    }
}
