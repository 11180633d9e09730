using System.Text;
using System.Threading.Channels;
using Akka;
using Akka.Actor.Dsl;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Persistence;
using Akka.Persistence.Journal;
using Akka.Persistence.Query;
using Akka.Serialization;
using Akka.Streams.Dsl;
using Raft.Persistence;
using Raft.Persistence.Messages;

namespace Raft.Tests.Persistence;

/// <summary>An application's actor system, whose persistent actors are stored in a Raft group.</summary>
internal sealed class Application(ActorSystem system) : IAsyncDisposable
{
    private static readonly string Settings = $$"""
        akka { loglevel = OFF, stdout-loglevel = OFF }
        akka.actor {
          serializers { named = "{{NameOf<NamedSerializer>()}}", typed = "{{NameOf<TypedSerializer>()}}" }
          serialization-bindings { "{{NameOf<Named>()}}" = named, "{{NameOf<Typed>()}}" = typed }

          # As in a cluster. JSON does not read the events of reliable delivery.
          serializers.delivery = "Akka.Cluster.Serialization.ReliableDeliverySerializer, Akka.Cluster"
          serialization-bindings { "Akka.Delivery.Internal.IDeliverySerializable, Akka" = delivery }
          serialization-identifiers { "Akka.Cluster.Serialization.ReliableDeliverySerializer, Akka.Cluster" = 36 }
        }
        akka.persistence.publish-plugin-commands = on
        akka.persistence.journal.raft {
          recovery-event-timeout = 90s
          event-adapters.words = "{{NameOf<WordsAdapter>()}}"
          event-adapter-bindings { "{{NameOf<Words>()}}" = words }
        }
        """;

    private readonly EntityProcess? _ownedProcess;

    /// <summary>Starts an application that uses the runtime of a running process.</summary>
    public Application(EntityProcess entities, string hocon = "")
        : this(Create(entities.Runtime, hocon))
    {
    }

    /// <summary>Starts an application whose plugins use a store with injected faults.</summary>
    public Application(EntityStore store)
        : this(Create(new EntityStore.Override(store), string.Empty))
    {
    }

    /// <summary>Starts an application with its own runtime, configured by HOCON.</summary>
    public Application(string runtime, string hocon = "")
        : this(EntityProcess.Start(runtime), hocon, isOwner: true)
    {
    }

    private Application(EntityProcess entities, string hocon, bool isOwner)
        : this(entities, hocon) => _ownedProcess = isOwner ? entities : null;

    public ActorSystem System => system;

    public PersistenceExtension Plugins => Akka.Persistence.Persistence.Instance.Apply(system);

    public RaftReadJournal Queries => system.ReadJournalFor<RaftReadJournal>(RaftReadJournal.Identifier);

    public static string NewId() => Guid.NewGuid().ToString("N");

    /// <summary>Starts an entity, and waits until it has recovered.</summary>
    public async Task<Entity> StartAsync(string id, Recovery? recovery = null)
    {
        var entity = new Entity(system.ActorOf(Props.Create<ListActor>(id, recovery ?? Recovery.Default)));
        await entity.StateAsync();
        return entity;
    }

    /// <summary>Starts a new incarnation of an entity, and returns its recovered state.</summary>
    public async Task<object[]> RecoverAsync(string id) => await (await StartAsync(id)).StateAsync();

    /// <summary>Stores an entity's first event in a form that its serializer no longer reads.</summary>
    public Task StoreUnreadableAsync(string id)
    {
        var data = new EventData(1, 0, 7001, "v0", string.Empty, new byte[1], []);
        return RaftPersistence.Get(system).Group.ApplyAsync<EventsAppended>(new AppendEvents([new(id, "writer", 0, [data])]));
    }

    public Task<IImmutableList<T>> ToListAsync<T>(Source<T, NotUsed> query) =>
        query.RunWith(Sink.Seq<T>(), system).WaitAsync(EntityGroup.WaitTimeout);

    public async ValueTask DisposeAsync()
    {
        await system.Terminate();
        await (_ownedProcess?.DisposeAsync() ?? ValueTask.CompletedTask);
    }

    private static string NameOf<T>() => $"{typeof(T).FullName}, Raft.Tests";

    private static ActorSystem Create(Setup entities, string hocon)
    {
        var config = ConfigurationFactory.ParseString($"{Settings}\n{hocon}").WithFallback(RaftPersistence.Defaults);
        return ActorSystem.Create("application", BootstrapSetup.Create().WithConfig(config).And(entities));
    }
}

/// <summary>An actor that queues the messages it receives, for a test to read.</summary>
internal sealed class MessageInbox
{
    private readonly Channel<object> _messages = Channel.CreateUnbounded<object>();

    public MessageInbox(Application application) =>
        Actor = application.System.ActorOf(actor => actor.ReceiveAny((message, _) => _messages.Writer.TryWrite(message)));

    public IActorRef Actor { get; }

    public async Task<T> NextAsync<T>() =>
        Assert.IsAssignableFrom<T>(await _messages.Reader.ReadAsync().AsTask().WaitAsync(EntityGroup.WaitTimeout));
}

internal sealed record Named(string Text)
{
    public static readonly Named Unwritable = new("unwritable");
    public static readonly Named Unreadable = new("unreadable");
}

internal sealed record Typed(string Text);

internal sealed record Words(string Text);

internal sealed record WithActor(IActorRef Actor);

/// <summary>A serializer that reads only with its own manifest.</summary>
internal sealed class NamedSerializer(ExtendedActorSystem system) : SerializerWithStringManifest(system)
{
    public override int Identifier => 7001;

    public override string Manifest(object o) => "v1";

    public override byte[] ToBinary(object obj) =>
        Named.Unwritable.Equals(obj) ? throw new NotSupportedException("unwritable") : Encoding.UTF8.GetBytes(((Named)obj).Text);

    public override object FromBinary(byte[] bytes, string manifest) =>
        manifest != "v1" || bytes.AsSpan().SequenceEqual("unreadable"u8)
            ? throw new NotSupportedException("unreadable")
            : new Named(Encoding.UTF8.GetString(bytes));
}

/// <summary>A serializer that creates the type that it is given.</summary>
internal sealed class TypedSerializer(ExtendedActorSystem system) : Serializer(system)
{
    public override int Identifier => -7002;

    public override bool IncludeManifest => true;

    public override byte[] ToBinary(object obj) => Encoding.UTF8.GetBytes(((Typed)obj).Text);

    public override object FromBinary(byte[] bytes, Type type) => Activator.CreateInstance(type, Encoding.UTF8.GetString(bytes))!;
}

/// <summary>
/// An event adapter that tags an event with each of its words, and reads it back as one event per word, prefixed with the
/// manifest.
/// </summary>
internal sealed class WordsAdapter : IEventAdapter
{
    public string Manifest(object evt) => "word";

    public object ToJournal(object evt) => new Tagged(evt, WordsOf(evt));

    public IEventSequence FromJournal(object evt, string manifest) =>
        EventSequence.Create(WordsOf(evt).Select(word => (object)$"{manifest} {word}"));

    private static string[] WordsOf(object evt) => ((Words)evt).Text.Split(' ', StringSplitOptions.RemoveEmptyEntries);
}
