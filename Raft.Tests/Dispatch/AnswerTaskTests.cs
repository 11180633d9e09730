using Raft.Actors.Dispatch;

namespace Raft.Tests.Dispatch;

public sealed class AnswerTaskTests : Akka.TestKit.Xunit2.TestKit
{
    /// <summary>
    /// A message may be serialized after its request has ended. A path registered at that point would never be unregistered.
    /// </summary>
    [Fact]
    public void Other_processes_find_an_address_only_while_it_is_open()
    {
        var client = AnswerRef.NameClient(TestActor, "client");
        var (early, late) = (new AnswerRef(TestActor, 1, client), new AnswerRef(TestActor, 2, client));
        Assert.Same(early, early.Provider.ResolveActorRef(early.Path));
        early.Close();
        late.Close();
        Assert.All([early, late], static closed => Assert.NotSame(closed, closed.Provider.ResolveActorRef(closed.Path)));
    }

    /// <summary>A failure may be retried, so only the requesting actor can determine the final outcome.</summary>
    [Fact]
    public async Task Who_waits_has_an_answer_before_the_asker_handles_it_but_no_failure()
    {
        var asker = CreateTestProbe();
        var task = new AnswerTask(asker, static answer => answer is not RaftFailure);
        var answers = new AnswerRef(asker, "a request", AnswerRef.NameClient(asker, "client"), task);
        answers.Tell(new ShuttingDown(Outcome.NotDone), asker);
        Assert.False(task.Answer.IsCompleted);
        answers.Tell("a response", asker);
        Assert.Equal("a response", await task.Answer.WaitAsync(TimeSpan.FromSeconds(10)));

        await asker.ExpectMsgAsync(new Answered("a request", new ShuttingDown(Outcome.NotDone)));
        await asker.ExpectMsgAsync(new Answered("a request", "a response"));
    }
}
