using Akka.Event;
using Raft.Actors.Node.Supervision;

namespace Raft.Tests.Actors.Node.Supervision;

public sealed class DeadLetterRouterTests : Akka.TestKit.Xunit2.TestKit
{
    [Fact]
    public void Supervisor_receives_only_the_dead_letters_of_its_descendants()
    {
        var router = DeadLetterRouter.Of(Sys);
        router.Add(TestActor);

        PublishDeadLetter("of a neighbour", TestActor.Path.Parent / "other" / "node");
        PublishDeadLetter("of its node's child", TestActor.Path / "node" / "state-machine");
        router.Remove(TestActor);
        PublishDeadLetter("after its end", TestActor.Path / "node");
        TestActor.Tell("end");

        Assert.Equal("of its node's child", ExpectMsg<DeadLetter>().Message);
        ExpectMsg("end");
    }

    private void PublishDeadLetter(string message, ActorPath recipient) => Sys.EventStream.Publish(new DeadLetter(
        message, TestActor, new EmptyLocalActorRef(((ExtendedActorSystem)Sys).Provider, recipient, Sys.EventStream)));
}
