using System.Collections.Concurrent;
using Akka.Configuration;
using Akka.Persistence;
using Raft.Actors.Storage.Chunks;
using Raft.Actors.Storage.Segments;
using Raft.Actors.Storage.Snapshots;

namespace Raft.Actors.Storage;

/// <summary>
/// Storage for groups that are started and stopped at run time. Akka.Persistence creates plugins only from the configuration
/// and never stops them, so these groups share two plugins that forward each request to the group's own journal or snapshot
/// store.
/// </summary>
internal sealed class SharedStorage(ExtendedActorSystem system) : IExtension
{
    public const string JournalPlugin = $"{Section}.journal";
    public const string SnapshotPlugin = $"{Section}.snapshots";

    private const string Section = "raft-shared-storage";

    private readonly ConcurrentDictionary<string, IActorRef> _stores = new(StringComparer.Ordinal);
    private int _actorCounter;

    public static SharedStorage Of(ActorSystem system) => system.WithExtension<SharedStorage, SharedStorageProvider>();

    /// <summary>
    /// Starts the journal and snapshot store actors of a group whose open directory uses segment and chunk files.
    /// </summary>
    public void Add(GroupStorage storage)
    {
        var plugins = ConfigurationFactory.ParseString(storage.SetUpPlugins(sharesThreads: true));
        var journal = Props.Create<SegmentJournal>(plugins.GetConfig(RaftStorage.JournalPlugin(storage.Group)));
        var snapshots = Props.Create<ChunkStore>(plugins.GetConfig(RaftStorage.SnapshotPlugin(storage.Group)));
        _stores[storage.PersistenceId] = Start(journal, "journal");
        _stores[SnapshotKeys.PersistenceIdOf(storage.PersistenceId)] = Start(snapshots, "snapshot");
    }

    /// <summary>Stops a group's journal and snapshot store actors. The task completes when their files are closed.</summary>
    public Task RemoveAsync(GroupStorage storage) =>
        Task.WhenAll(StopAsync(storage.PersistenceId), StopAsync(SnapshotKeys.PersistenceIdOf(storage.PersistenceId)));

    public IActorRef? Find(string persistenceId) => _stores.GetValueOrDefault(persistenceId);

    private IActorRef Start(Props props, string kind) => system.SystemActorOf(
        props.WithDispatcher($"{Section}.{kind}-dispatcher"), $"raft-{kind}-{Interlocked.Increment(ref _actorCounter)}");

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

/// <summary>
/// The journal and snapshot store plugin of <see cref="SharedStorage"/>. Forwards each request by its persistence id.
/// </summary>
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
            QuarantineJournal quarantine => quarantine.PersistenceId,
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
