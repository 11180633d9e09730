using System.Collections.Concurrent;
using Raft.Tests.Actors.StateMachine.Verifying;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Actors.StateMachine.Applying;

public sealed class LargeResultTests(ITestOutputHelper output) : GroupTest(output)
{
    private readonly ConcurrentQueue<string> _events = [];

    [Fact]
    public async Task Large_result_is_sent_before_the_next_command_of_its_batch_is_applied()
    {
        StartGroup(1);
        var leader = await Leader();
        var client = new Client(TestActor, _events);

        for (var i = 0; i < 20; i++)
        {
            leader.Supervisor.Tell(new Apply("export"), client);
        }

        await Ask<Applied>(leader, new Apply("last"));
        Assert.Equal(Enumerable.Range(0, 41).Select(static i => i % 2 == 0 ? "run" : nameof(Applied)), _events);
    }

    protected override IStateMachine StateMachineOf(ServerId server, ConcurrentQueue<string> applied) => new Exporter(_events);

    private sealed class Client(IActorRef parent, ConcurrentQueue<string> events) : MinimalActorRef
    {
        public override ActorPath Path => parent.Path;

        public override IActorRefProvider Provider => ((IInternalActorRef)parent).Provider;

        protected override void TellInternal(object message, IActorRef sender) => events.Enqueue(message.GetType().Name);
    }

    private sealed class Exporter(ConcurrentQueue<string> events) : BalanceMachine(new BalanceMachineBuild()), IStateMachine
    {
        object? IStateMachine.Apply(in Command command)
        {
            events.Enqueue("run");
            return new byte[2_000_000];
        }
    }
}
