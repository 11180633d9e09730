using Raft.Actors.Common.Dispatch;

namespace Raft.Tests.Actors.Common.Dispatch;

public sealed class ResponseTaskTests : Akka.TestKit.Xunit2.TestKit
{
    /// <summary>
    /// A message that contains a <c>ResponseRef</c> may be serialized after its request has ended. An actor path registered
    /// at that point would never be unregistered.
    /// </summary>
    [Fact]
    public void Response_ref_is_resolvable_by_path_only_while_it_is_open()
    {
        var client = ResponseRef.GetClientPath(TestActor, "client");
        var (early, late) = (new ResponseRef(TestActor, 1, client), new ResponseRef(TestActor, 2, client));
        Assert.Same(early, early.Provider.ResolveActorRef(early.Path));
        early.Close();
        late.Close();
        Assert.All([early, late], static closed => Assert.NotSame(closed, closed.Provider.ResolveActorRef(closed.Path)));
    }

    /// <summary>A failure may be retried, so only the requesting actor can determine the final outcome.</summary>
    [Fact]
    public async Task Task_is_completed_directly_by_a_successful_response_but_not_by_a_failure()
    {
        var requester = CreateTestProbe();
        var task = new ResponseTask(requester, static response => response is not RaftFailure, new ClientEnvironment());
        var responseRef = new ResponseRef(requester, "a request", ResponseRef.GetClientPath(requester, "client"), task);
        responseRef.Tell(new ShuttingDown(RaftOutcome.NotDone), requester);
        Assert.False(task.Response.IsCompleted);
        responseRef.Tell("a response", requester);
        Assert.Equal("a response", await task.Response.WaitAsync(TimeSpan.FromSeconds(10)));

        await requester.ExpectMsgAsync(new ReplyReceived("a request", new ShuttingDown(RaftOutcome.NotDone)));
        await requester.ExpectMsgAsync(new ReplyReceived("a request", "a response"));
    }
}
