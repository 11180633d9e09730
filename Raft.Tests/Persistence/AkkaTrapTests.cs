using Akka.Persistence.Fsm;
using Akka.Persistence.Journal;
using Raft.Tests.Infrastructure;
using Raft.Tests.Persistence.Migration;

namespace Raft.Tests.Persistence;

/// <summary>Tests that the traps of Akka.NET in docs/guide/entities.md still exist on the Raft journal.</summary>
[Trait("Category", LongTest.Category)]
public sealed class AkkaTrapTests
{
    [Theory]
    [InlineData("both", 1)]
    [InlineData("[both, tagger]", 0)]
    public async Task Adapter_that_reads_and_writes_recovers_no_event_if_bound_with_a_tagger(string binding, int expected)
    {
        await using SingleEntityServer server = new();
        await using var application = new Application(server.System, $$"""
            akka.persistence.journal.raft {
              event-adapters.both = "{{typeof(Both).FullName}}, Raft.Tests"
              event-adapters.tagger = "{{typeof(Tagger).FullName}}, Raft.Tests"
              event-adapter-bindings { "{{typeof(Typed).FullName}}, Raft.Tests" = {{binding}} }
            }
            """);

        await (await application.StartAsync("a")).WriteAsync(new Typed("one"));

        Assert.Single(await server.EventsAsync());
        Assert.Equal(expected, (await application.RecoverAsync("a")).Length);
    }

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

    private sealed class Both : IEventAdapter
    {
        public string Manifest(object evt) => string.Empty;

        public object ToJournal(object evt) => evt;

        public IEventSequence FromJournal(object evt, string manifest) => EventSequence.Single(evt);
    }

    private sealed class Tagger : IWriteEventAdapter
    {
        public string Manifest(object evt) => string.Empty;

        public object ToJournal(object evt) => new Tagged(evt, ["tag"]);
    }
}
