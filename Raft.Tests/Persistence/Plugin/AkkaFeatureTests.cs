using Akka.Cluster.Sharding;
using Akka.Cluster.Tools.Singleton;
using Akka.Delivery;
using Akka.Persistence;
using Akka.Persistence.Delivery;
using Akka.Persistence.Fsm;
using Akka.Util;

namespace Raft.Tests.Persistence.Plugin;

/// <summary>Tests that the Akka features built on persistence work with the Raft journal.</summary>
[Collection(SharedEntityGroup.Name)]
public sealed class AkkaFeatureTests(EntityGroup group)
{
    private readonly string _id = Application.NewId();
    private readonly Application _application = group.Application;
    private readonly ActorSystem _system = group.Application.System;
    private readonly Letters _told = new(group.Application);

    [Fact]
    public async Task Handlers_of_PersistAsync_and_Defer_run_in_order_with_their_senders()
    {
        var entity = await _application.StartAsync(_id);
        for (var number = 0; number < 300; number++)
        {
            entity.Actor.Tell(Work($"{number}", defers: number % 3 > 0), _told.Actor);
        }

        await Assert.AllAsync(Enumerable.Range(0, 300), async one => Assert.Equal($"{one}", await _told.NextAsync<string>()));
        Assert.Equal(Enumerable.Range(0, 100).Select(static number => $"{3 * number}"), await _application.RecoverAsync(_id));

        static Action<ListActor> Work(string text, bool defers) =>
            defers ? actor => actor.DeferAsync(text, Echo) : actor => actor.PersistAsync(text, Echo);

        static void Echo(string text) => ActorCell.GetCurrentSenderOrNoSender().Tell(text);
    }

    [Fact]
    public async Task An_asynchronous_Persist_handler_keeps_the_order_of_one_senders_commands()
    {
        var entity = _system.ActorOf(Props.Create<AsyncHandlerEntity>(_id));
        string[] commands = [.. Enumerable.Range(1, 8).Select(static number => $"{number}")];

        Array.ForEach(commands, command => entity.Tell(command, _told.Actor));

        await Assert.AllAsync(commands, async command => Assert.Equal(command, await _told.NextAsync<string>()));
    }

    [Fact]
    public async Task A_batch_may_be_larger_than_a_command()
    {
        await using var client = new Application(group.Contacts);
        int[] sizes = [600_000, 1_048_000, 1, 600_000];

        await (await client.StartAsync(_id)).DoAsync<string>(actor =>
        {
            Array.ForEach(sizes, size => actor.PersistAsync(new byte[size], static _ => { }));
            actor.DeferAsync("done", actor.Reply);
        });

        Assert.Equal(sizes, (await client.RecoverAsync(_id)).Cast<byte[]>().Select(static bytes => bytes.Length));
    }

    [Fact]
    public async Task An_entity_recovers_from_its_snapshot_after_a_deletion_and_a_crash()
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
    public async Task AtLeastOnceDelivery_delivers_again_what_was_not_confirmed()
    {
        var first = _system.ActorOf(Props.Create<Courier>(_id, _system.DeadLetters.Path));
        foreach (var message in new object[] { "confirmed", "open", new Confirmed(1) })
        {
            await first.Ask(message, EntityGroup.Patience);
        }

        await first.GracefulStop(EntityGroup.Patience);
        _system.ActorOf(Props.Create<Courier>(_id, _told.Actor.Path));

        Assert.Equal("2 open", await _told.NextAsync<string>());
    }

    [Fact]
    public async Task The_durable_queue_of_reliable_delivery_outlives_its_producer()
    {
        _ = _application.Plugins; // Starting the persistence extension loads the durable queue's settings.
        var first = StartProducer(_told);
        var stored = new Letters(_application);
        (await _told.NextAsync<ProducerController.RequestNext<string>>())
            .AskNextTo(new ProducerController.MessageWithConfirmation<string>("parcel", stored.Actor));
        Assert.Equal(1, await stored.NextAsync<long>());
        await first.Producer.GracefulStop(EntityGroup.Patience);

        var second = StartProducer(new Letters(_application));

        Assert.Equal("parcel", (await second.Consumer.NextAsync<ConsumerController.Delivery<string>>()).Message);
        await second.Producer.GracefulStop(EntityGroup.Patience);

        (IActorRef Producer, Letters Consumer) StartProducer(Letters source)
        {
            var (queue, consumer) = (EventSourcedProducerQueue.Create<string>(_id, _system), new Letters(_application));
            var producer = _system.ActorOf(ProducerController.Create<string>(_system, _id, queue));
            var controller = _system.ActorOf(ConsumerController.Create<string>(_system, Option<IActorRef>.None));
            producer.Tell(new ProducerController.Start<string>(source.Actor));
            controller.Tell(new ConsumerController.Start<string>(consumer.Actor));
            producer.Tell(new ProducerController.RegisterConsumer<string>(controller));
            return (producer, consumer);
        }
    }

    [Fact]
    public async Task A_persistent_state_machine_recovers_state_and_data()
    {
        foreach (var (word, expected) in new[] { ("a", "off a"), ("b", "on ab"), ("c", "off abc") })
        {
            var lamp = _system.ActorOf(Props.Create<Lamp>(_id));
            Assert.Equal(expected, await lamp.Ask(word, EntityGroup.Patience));
            await lamp.GracefulStop(EntityGroup.Patience);
        }
    }

    [Theory]
    [InlineData("ddata")]
    [InlineData("persistence")]
    public async Task Remembered_entities_start_by_themselves_in_a_new_cluster(string stateStore)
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
            await Assert.AllAsync(names, name => region.Ask(name, EntityGroup.Patience));
        }

        await using var second = new Application(group[2], hocon);
        await StartShardingAsync(second, _told.Actor);

        Assert.Equal(names, (await Task.WhenAll(names.Select(_ => _told.NextAsync<string>()))).Order());
    }

    private Task<IActorRef> StartShardingAsync(Application application, IActorRef recovered)
    {
        application.System.Settings.InjectTopLevelFallback(ClusterSingleton.DefaultConfig());
        var (cluster, sharding) = (Akka.Cluster.Cluster.Get(application.System), ClusterSharding.Get(application.System));
        cluster.Join(cluster.SelfAddress);
        return sharding.StartAsync(
            _id,
            name => Props.Create<Resident>(name, recovered),
            ClusterShardingSettings.Create(application.System),
            HashCodeMessageExtractor.Create(4, static message => message as string));
    }

    private sealed record Confirmed(long Delivery);

    private sealed record Light(string Identifier) : PersistentFSM.IFsmState;

    private sealed class Resident(string name, IActorRef recovered) : UntypedPersistentActor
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

    private sealed class Courier(string id, ActorPath destination) : AtLeastOnceDeliveryActor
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
                When(new Light(from), (told, _) =>
                    GoTo(new Light(to)).Applying((string)told.FsmEvent).AndThen(data => Sender.Tell($"{from} {data}")));
            }
        }

        public override string PersistenceId { get; }

        protected override string ApplyEvent(string domainEvent, string currentData) => currentData + domainEvent;
    }
}
