using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Delivery;
using Akka.Persistence.Fsm;
using Akka.Util;
using Raft.Tests.Infrastructure;

namespace Raft.Tests.Persistence;

/// <summary>Tests that the Akka features built on persistence work with the Raft journal.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class AkkaFeatureTests(EntityGroup group)
{
    private readonly string _id = Application.NewId();
    private readonly Application _application = group.Application;
    private readonly ActorSystem _system = group.Application.System;
    private readonly MessageInbox _inbox = new(group.Application);

    [Fact]
    public async Task Handlers_of_PersistAsync_and_Defer_run_in_order_with_their_senders()
    {
        var entity = await _application.StartAsync(_id);
        for (var number = 0; number < 300; number++)
        {
            entity.Actor.Tell(Work($"{number}", defers: number % 3 > 0), _inbox.Actor);
        }

        await Assert.AllAsync(Enumerable.Range(0, 300), async one => Assert.Equal($"{one}", await _inbox.NextAsync<string>()));
        Assert.Equal(Enumerable.Range(0, 100).Select(static number => $"{3 * number}"), await _application.RecoverAsync(_id));

        static Action<ListActor> Work(string text, bool defers) =>
            defers ? actor => actor.DeferAsync(text, Echo) : actor => actor.PersistAsync(text, Echo);

        static void Echo(string text) => ActorCell.GetCurrentSenderOrNoSender().Tell(text);
    }

    [Fact]
    public async Task Asynchronous_Persist_handler_preserves_the_order_of_one_senders_commands()
    {
        var entity = _system.ActorOf(Props.Create<AsyncHandlerEntity>(_id));
        string[] commands = [.. Enumerable.Range(1, 8).Select(static number => $"{number}")];

        Array.ForEach(commands, command => entity.Tell(command, _inbox.Actor));

        await Assert.AllAsync(commands, async command => Assert.Equal(command, await _inbox.NextAsync<string>()));
    }

    [Fact]
    public async Task PersistAsync_batch_may_exceed_the_command_size_limit()
    {
        await using var client = new Application(group.ClientConfig);
        int[] sizes = [600_000, 1_048_000, 1, 600_000];

        await (await client.StartAsync(_id)).RunAsync<string>(actor =>
        {
            Array.ForEach(sizes, size => actor.PersistAsync(new byte[size], static _ => { }));
            actor.DeferAsync("done", actor.Reply);
        });

        Assert.Equal(sizes, (await client.RecoverAsync(_id)).Cast<byte[]>().Select(static bytes => bytes.Length));
    }

    [Fact]
    public async Task Entity_recovers_from_its_snapshot_after_event_deletion_and_a_crash()
    {
        var entity = await _application.StartAsync(_id);
        await entity.WriteAsync("a", "b");
        await entity.SaveAsync("ab");
        await entity.DeleteAsync(2);

        entity.Actor.Tell(new Action<ListActor>(static actor =>
        {
            actor.PersistAsync("c", static _ => { });
            throw new InvalidOperationException("The actor restarts while its write is in flight.");
        }));

        Assert.Equal(4, await entity.WriteAsync("d"));
        Assert.Equal(["ab", "c", "d"], await entity.StateAsync());
    }

    [Fact]
    public async Task AtLeastOnceDelivery_redelivers_unconfirmed_messages_after_recovery()
    {
        var first = _system.ActorOf(Props.Create<DeliveryActor>(_id, _system.DeadLetters.Path));
        foreach (var message in new object[] { "confirmed", "open", new Confirmed(1) })
        {
            await first.Ask(message, EntityGroup.WaitTimeout);
        }

        await first.GracefulStop(EntityGroup.WaitTimeout);
        _system.ActorOf(Props.Create<DeliveryActor>(_id, _inbox.Actor.Path));

        Assert.Equal("2 open", await _inbox.NextAsync<string>());
    }

    [Fact]
    public async Task Reliable_delivery_durable_queue_survives_a_producer_restart()
    {
        _ = _application.Plugins; // Starting the persistence extension loads the durable queue's settings.
        var first = StartProducer(_inbox);
        var stored = new MessageInbox(_application);
        (await _inbox.NextAsync<ProducerController.RequestNext<string>>())
            .AskNextTo(new ProducerController.MessageWithConfirmation<string>("parcel", stored.Actor));
        Assert.Equal(1, await stored.NextAsync<long>());
        await first.Producer.GracefulStop(EntityGroup.WaitTimeout);

        var second = StartProducer(new MessageInbox(_application));

        Assert.Equal("parcel", (await second.Consumer.NextAsync<ConsumerController.Delivery<string>>()).Message);
        await second.Producer.GracefulStop(EntityGroup.WaitTimeout);

        (IActorRef Producer, MessageInbox Consumer) StartProducer(MessageInbox source)
        {
            var (queue, consumer) = (EventSourcedProducerQueue.Create<string>(_id, _system), new MessageInbox(_application));
            var producer = _system.ActorOf(ProducerController.Create<string>(_system, _id, queue));
            var controller = _system.ActorOf(ConsumerController.Create<string>(_system, Option<IActorRef>.None));
            producer.Tell(new ProducerController.Start<string>(source.Actor));
            controller.Tell(new ConsumerController.Start<string>(consumer.Actor));
            producer.Tell(new ProducerController.RegisterConsumer<string>(controller));
            return (producer, consumer);
        }
    }

    [Fact]
    public async Task PersistentFSM_recovers_its_state_and_data()
    {
        foreach (var (word, expected) in new[] { ("a", "off a"), ("b", "on ab"), ("c", "off abc") })
        {
            var lamp = _system.ActorOf(Props.Create<Lamp>(_id));
            Assert.Equal(expected, await lamp.Ask(word, EntityGroup.WaitTimeout));
            await lamp.GracefulStop(EntityGroup.WaitTimeout);
        }
    }

    [Theory]
    [Trait("Category", LongTest.Category)]
    [InlineData("ddata")]
    [InlineData("persistence")]
    public async Task Remembered_entities_restart_automatically_in_a_new_cluster(string stateStore)
    {
        var hocon = $$"""
            akka.actor.provider = cluster
            akka.remote.dot-netty.tcp { hostname = 127.0.0.1, port = 0 }
            akka.coordinated-shutdown.run-by-actor-system-terminate = off
            akka.cluster.sharding {
              state-store-mode = {{stateStore}}, remember-entities = on, remember-entities-store = eventsourced
              snapshot-after = 3, retry-interval = 100ms, distributed-data.durable.keys = []
              updating-state-timeout = 90s, waiting-for-state-timeout = 90s
            }
            """;
        string[] names = [.. Enumerable.Range(10, 12).Select(number => $"{_id}-{number}")];
        await using (var first = new Application(group[1], hocon))
        {
            var region = await StartShardingAsync(first, ActorRefs.Nobody);
            await Assert.AllAsync(names, name => region.Ask(name, EntityGroup.WaitTimeout));
        }

        await using var second = new Application(group[2], hocon);
        await StartShardingAsync(second, _inbox.Actor);

        Assert.Equal(names, (await Task.WhenAll(names.Select(_ => _inbox.NextAsync<string>()))).Order());
    }

    private Task<IActorRef> StartShardingAsync(Application application, IActorRef recovered)
    {
        application.System.Settings.InjectTopLevelFallback(ClusterSingleton.DefaultConfig());
        var (cluster, sharding) = (Akka.Cluster.Cluster.Get(application.System), ClusterSharding.Get(application.System));
        cluster.Join(cluster.SelfAddress);
        return sharding.StartAsync(
            _id,
            name => Props.Create<ShardedEntity>(name, recovered),
            ClusterShardingSettings.Create(application.System),
            HashCodeMessageExtractor.Create(4, static message => message as string));
    }

    private sealed record Confirmed(long Delivery);

    private sealed record Light(string Identifier) : PersistentFSM.IFsmState;

    private sealed class ShardedEntity(string name, IActorRef recovered) : UntypedPersistentActor
    {
        public override string PersistenceId => name;

        protected override void OnCommand(object message) => Persist(message, stored => Sender.Tell(stored));

        protected override void OnRecover(object message) => (message is string ? recovered : ActorRefs.Nobody).Tell(message);
    }

    private sealed class AsyncHandlerEntity : ReceivePersistentActor
    {
        public AsyncHandlerEntity(string id)
        {
            PersistenceId = id;
            Command<string>(command => Persist(command, async stored =>
            {
                // The handler must still be running when Akka checks it. With Task.Yield it would already have completed.
                await Task.Delay(10);
                Sender.Tell(stored);
            }));
        }

        public override string PersistenceId { get; }
    }

    private sealed class DeliveryActor(string id, ActorPath destination) : AtLeastOnceDeliveryActor
    {
        public override string PersistenceId => id;

        protected override bool ReceiveCommand(object message)
        {
            if (message is not UnconfirmedWarning)
            {
                Persist(message, stored => Sender.Tell(ReceiveRecover(stored)));
            }

            return true;
        }

        protected override bool ReceiveRecover(object message)
        {
            if (message is string text)
            {
                Deliver(destination, delivery => $"{delivery} {text}");
            }

            return message is not Confirmed confirmed || ConfirmDelivery(confirmed.Delivery);
        }
    }

    private sealed class Lamp : PersistentFSM<Light, string, string>
    {
        public Lamp(string id)
        {
            PersistenceId = id;
            StartWith(new Light("off"), string.Empty);
            foreach (var (from, to) in new[] { ("off", "on"), ("on", "off") })
            {
                When(new Light(from), (fsmEvent, _) =>
                    GoTo(new Light(to)).Applying((string)fsmEvent.FsmEvent).AndThen(data => Sender.Tell($"{from} {data}")));
            }
        }

        public override string PersistenceId { get; }

        protected override string ApplyEvent(string domainEvent, string currentData) => currentData + domainEvent;
    }
}
