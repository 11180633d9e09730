using Akka.Event;
using Raft.Actors.Node.Supervision;

namespace Raft.Tests.Node.Supervision;

public sealed class DeadLetterRouterTests : Akka.TestKit.Xunit2.TestKit
{
    [Fact]
    public void A_supervisor_gets_the_dead_letters_below_it_and_no_others()
    {
        var router = DeadLetterRouter.Of(Sys);
        router.Add(TestActor);

        Lose("of a neighbour", TestActor.Path.Parent / "other" / "node");
        Lose("of its node's child", TestActor.Path / "node" / "state-machine");
        router.Remove(TestActor);
        Lose("after its end", TestActor.Path / "node");
        TestActor.Tell("end");

        Assert.Equal("of its node's child", ExpectMsg<DeadLetter>().Message);
        ExpectMsg("end");
    }

    private void Lose(string message, ActorPath recipient) => Sys.EventStream.Publish(new DeadLetter(
        message, TestActor, new EmptyLocalActorRef(((ExtendedActorSystem)Sys).Provider, recipient, Sys.EventStream)));
}
