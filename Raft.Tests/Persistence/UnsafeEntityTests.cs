using Akka.Event;
using Akka.Persistence;
using Akka.Persistence.Delivery;
using Akka.Persistence.Fsm;

namespace Raft.Tests.Persistence;

/// <summary>Tests that the journal refuses the entities with which Akka.NET would lose stored data.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class UnsafeEntityTests(EntityGroup group)
{
    private const string Queue = "akka.reliable-delivery.producer-controller.durable-queue.request-timeout";
    private const string ShardedQueue = "akka.reliable-delivery.sharding.producer-controller.durable-queue.request-timeout";

    private readonly string _id = Application.NewId();

    [Fact]
    public async Task PersistentFSM_whose_data_is_a_value_type_does_not_recover()
    {
        var refusal = await ExpectRefusalAsync(string.Empty, _ => Props.Create<IntAccount>(_id));

        Assert.Matches("IntAccount.* System.Int32.* class", refusal.Message);
    }

    [Fact]
    public async Task PersistentFSM_with_nullable_data_reaches_zero_and_replays_past_a_snapshot_of_its_earlier_type()
    {
        var earlier = await group.Application.StartAsync(_id);
        await earlier.WriteAsync(new Withdrawn(3));
        await earlier.SaveAsync(new PersistentFSM.PersistentFSMSnapshot<int>("open", 7, null));
        var account = group.Application.System.ActorOf(Props.Create<NullableAccount>(_id));
        Assert.Equal(7, await account.Ask<int>("balance", EntityGroup.WaitTimeout));

        account.Tell(new Withdrawn(7));

        Assert.Equal(0, await account.Ask<int>("balance", EntityGroup.WaitTimeout));
    }

    [Fact]
    public async Task PersistentFSM_that_has_deleted_its_events_recovers_from_a_converted_snapshot()
    {
        var earlier = await group.Application.StartAsync(_id);
        await earlier.WriteAsync(new Withdrawn(3));
        await earlier.SaveAsync(new PersistentFSM.PersistentFSMSnapshot<int>("open", 7, null));
        await earlier.DeleteAsync(1);

        var account = group.Application.System.ActorOf(Props.Create<ConvertingAccount>(_id));

        Assert.Equal(7, await account.Ask<int>("balance", EntityGroup.WaitTimeout));
    }

    [Theory]
    [InlineData($"{Queue} = 4s", Queue)]
    [InlineData($"{Queue} = 90s, {ShardedQueue} = 80s", ShardedQueue)]
    public async Task Durable_queue_whose_timeout_ends_before_the_journals_does_not_recover(string hocon, string key)
    {
        var refusal = await ExpectRefusalAsync(hocon, system => EventSourcedProducerQueue.Create<string>(_id, system));

        Assert.StartsWith(key, refusal.Message, StringComparison.Ordinal);
        Assert.Contains("Set it to 90 s", refusal.Message, StringComparison.Ordinal);
    }

    private async Task<RaftConfigurationException> ExpectRefusalAsync(string hocon, Func<ActorSystem, Props> entity)
    {
        await using var application = new Application(group[0], $"akka {{ loglevel = ERROR, loggers = [] }}\n{hocon}");
        var errors = new MessageInbox(application);
        application.System.EventStream.Subscribe(errors.Actor, typeof(Error));

        application.System.ActorOf(entity(application.System));

        return Assert.IsType<RaftConfigurationException>((await errors.NextAsync<Error>()).Cause);
    }

    private sealed record Withdrawn(int Amount);

    private sealed record Open(string Identifier = "open") : PersistentFSM.IFsmState;

    private abstract class Account<TData> : PersistentFSM<Open, TData, Withdrawn>
    {
        protected Account(string id, TData balance)
        {
            PersistenceId = id;
            StartWith(new Open(), balance);
            When(new Open(), (received, _) =>
                received.FsmEvent is Withdrawn withdrawn ? Stay().Applying(withdrawn) : Stay().Replying(StateData));
        }

        public override string PersistenceId { get; }
    }

    private sealed class IntAccount(string id) : Account<int>(id, 10)
    {
        protected override int ApplyEvent(Withdrawn domainEvent, int currentData) => currentData - domainEvent.Amount;
    }

    private class NullableAccount(string id) : Account<int?>(id, 10)
    {
        protected override int? ApplyEvent(Withdrawn domainEvent, int? currentData) => currentData - domainEvent.Amount;
    }

    private sealed class ConvertingAccount(string id) : NullableAccount(id)
    {
        protected override bool ReceiveRecover(object message) => base.ReceiveRecover(
            message is SnapshotOffer { Snapshot: PersistentFSM.PersistentFSMSnapshot<int> old } offer
                ? new SnapshotOffer(
                    offer.Metadata, new PersistentFSM.PersistentFSMSnapshot<int?>(old.StateIdentifier, old.Data, old.Timeout))
                : message);
    }
}
