using Raft.Actors.StateMachine.Outbox;

namespace Raft.Tests.Actors.StateMachine.Outbox;

public sealed class ActorHandlerTests() : Akka.TestKit.Xunit2.TestKit("akka.loglevel = OFF")
{
    private static readonly TimeSpan Timeout = TimeSpan.FromMilliseconds(20);

    [Fact]
    public async Task Messages_succeed_however_long_they_wait_in_the_mailbox()
    {
        var handler = HandlerOf(Sys.ActorOf(Props.Create(static () => new SlowMailer())));

        await Task.WhenAll(Enumerable.Range(0, 8).Select(_ => handler.AskAsync("letter", Timeout, default)));
    }

    [Fact]
    public async Task Message_fails_alone_if_the_actor_throws()
    {
        var handler = HandlerOf(Sys.ActorOf(Props.Create(static () => new SlowMailer())));

        var bad = handler.AskAsync("bad", Timeout, default);
        await handler.AskAsync("letter", Timeout, default);

        await Assert.ThrowsAsync<TimeoutException>(() => bad);
    }

    [Fact]
    public async Task Message_fails_if_the_actor_has_stopped()
    {
        var actor = Sys.ActorOf(Props.Create(static () => new SlowMailer()));
        await actor.GracefulStop(TimeSpan.FromMinutes(1));

        var attempt = HandlerOf(actor).AskAsync("letter", Timeout, default).WaitAsync(TimeSpan.FromSeconds(30));

        Assert.Contains("did not respond", (await Assert.ThrowsAsync<TimeoutException>(() => attempt)).Message);
    }

    private static ActorHandler HandlerOf(IActorRef actor) => new(_ => Task.FromResult(actor));

    private sealed class SlowMailer : ReceiveActor
    {
        public SlowMailer() => ReceiveAsync<string>(async text =>
        {
            await Task.Delay(2 * Timeout);
            Sender.Tell(text == "bad" ? throw new IOException() : new Status.Success(null));
        });
    }
}
