using Akka.Persistence.Fsm;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Migration;

namespace Raft.Tests.Persistence;

/// <summary>Tests that the trap of Akka.NET in docs/guide/entities.md still exists on the Raft journal.</summary>
[Trait("Category", LongTest.Category)]
public sealed class AkkaTrapTests
{
    [Fact]
    public async Task Persistent_fsm_ignores_an_event_that_brings_its_data_to_zero()
    {
        await using SingleEntityServer server = new();
        await using var application = new Application(server.System);
        var account = application.System.ActorOf(Props.Create<Account>());

        account.Tell(new Withdrawn(3));
        account.Tell(new Withdrawn(7));

        Assert.Equal(7, await account.Ask<int>("balance", EntityGroup.WaitTimeout));
        Assert.Equal(2, await server.HighestAsync("account"));
    }

    private sealed record Withdrawn(int Amount);

    private sealed record Open(string Identifier = "open") : PersistentFSM.IFsmState;

    private sealed class Account : PersistentFSM<Open, int, Withdrawn>
    {
        public Account()
        {
            StartWith(new Open(), 10);
            When(new Open(), (received, _) =>
                received.FsmEvent is Withdrawn withdrawn ? Stay().Applying(withdrawn) : Stay().Replying(StateData));
        }

        public override string PersistenceId => "account";

        protected override int ApplyEvent(Withdrawn domainEvent, int currentData) => currentData - domainEvent.Amount;
    }
}
