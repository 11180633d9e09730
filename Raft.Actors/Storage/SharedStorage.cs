using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Persistence;
using Raft.Actors.Snapshots;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Segments;

namespace Raft.Actors.Storage;

/// <summary>
/// The storage of groups that come and go. Akka.Persistence takes its plugins from the configuration, and never ends one. So
/// these groups share two plugins, which pass each request on to the group's own journal or snapshot store.
/// </summary>
internal sealed class SharedStorage(ExtendedActorSystem system) : IExtension
{
    public const string JournalPlugin = $"{Section}.journal";
    public const string SnapshotPlugin = $"{Section}.snapshots";

    private const string Section = "raft-shared-storage";

    private readonly ConcurrentDictionary<string, IActorRef> _stores = new(StringComparer.Ordinal);
    private int _lastName;

    public static SharedStorage Of(ActorSystem system) => system.WithExtension<SharedStorage, SharedStorageProvider>();

    /// <summary>Starts the actors of a group whose directory is open, with segments and chunks in it.</summary>
    public void Add(GroupStorage storage)
    {
        var plugins = ConfigurationFactory.ParseString(storage.SetUpPlugins(sharesThreads: true));
        var journal = Props.Create<SegmentJournal>(plugins.GetConfig(RaftStorage.JournalPlugin(storage.Group)));
        var snapshots = Props.Create<ChunkStore>(plugins.GetConfig(RaftStorage.SnapshotPlugin(storage.Group)));
        _stores[storage.PersistenceId] = Start(journal, "journal");
        _stores[SnapshotKeys.PersistenceIdOf(storage.PersistenceId)] = Start(snapshots, "snapshot");
    }

    /// <summary>Stops them. Their files are closed when the task ends.</summary>
    public Task RemoveAsync(GroupStorage storage) =>
        Task.WhenAll(StopAsync(storage.PersistenceId), StopAsync(SnapshotKeys.PersistenceIdOf(storage.PersistenceId)));

    public IActorRef? Find(string persistenceId) => _stores.GetValueOrDefault(persistenceId);

    private IActorRef Start(Props props, string kind) => system.SystemActorOf(
        props.WithDispatcher($"{Section}.{kind}-dispatcher"), $"raft-{kind}-{Interlocked.Increment(ref _lastName)}");

    private async Task StopAsync(string persistenceId)
    {
        if (_stores.TryRemove(persistenceId, out var store))
        {
            store.Tell(PoisonPill.Instance);
            await store.WatchAsync().ConfigureAwait(false);
        }
    }
}

internal sealed class SharedStorageProvider : ExtensionIdProvider<SharedStorage>
{
    public override SharedStorage CreateExtension(ExtendedActorSystem system) => new(system);
}

/// <summary>Both plugins of <see cref="SharedStorage"/>.</summary>
internal sealed class SharedPlugin : UntypedActor
{
    private readonly SharedStorage _storage = SharedStorage.Of(Context.System);

    protected override void OnReceive(object message)
    {
        var persistenceId = message switch
        {
            WriteMessages write => write.Messages.OfType<AtomicWrite>().FirstOrDefault()?.PersistenceId,
            ReplayMessages replay => replay.PersistenceId,
            DeleteMessagesTo delete => delete.PersistenceId,
            SaveSnapshot save => save.Metadata.PersistenceId,
            LoadSnapshot load => load.PersistenceId,
            DeleteSnapshot delete => delete.Metadata.PersistenceId,
            _ => null,
        };
        if (persistenceId is not null && _storage.Find(persistenceId) is { } store)
        {
            store.Forward(message);
        }
        else
        {
            Unhandled(message);
        }
    }
}
