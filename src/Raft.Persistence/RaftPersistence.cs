using Akka.Actor;
using Akka.Configuration;
using Raft.Hosting;
using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>Connects an application's actor system to the group that holds its entities (docs/guide/entities.md).</summary>
public static class RaftPersistence
{
    /// <summary>The journal's plugin id.</summary>
    public const string JournalPlugin = "akka.persistence.journal.raft";

    /// <summary>The snapshot store's plugin id.</summary>
    public const string SnapshotPlugin = "akka.persistence.snapshot-store.raft";

    /// <summary>The name of the plugins' meter (docs/reference/metrics.md).</summary>
    public const string MeterName = EntityMetrics.MeterName;

    /// <summary>
    /// The fallback configuration for an actor system without Akka.Hosting. It makes the journal and the snapshot store the
    /// default plugins, and raises the timeouts of sharding and reliable delivery above <c>write-timeout</c>. Give it
    /// precedence over Akka's own default configurations. Also pass a <see cref="RaftRuntime"/> that was built with
    /// <c>AddPersistence</c> to the actor system as an Akka <c>Setup</c>.
    /// </summary>
    public static Config Defaults { get; } =
        PersistenceFeature.ExtractSection(EntitySettings.Reference, "akka").WithFallback(DurableQueueDefaults);

    /// <summary>
    /// Akka's own defaults for reliable delivery's durable queue. Akka loads them only when Akka.Persistence starts; until
    /// then, setting one key in that section makes all the others read as zero.
    /// </summary>
    internal static Config DurableQueueDefaults =>
        PersistenceFeature.ExtractSection(Akka.Persistence.Persistence.DefaultConfig(), "akka.reliable-delivery");

    /// <summary>Returns the <see cref="EntityStore"/> that an actor system's Raft persistence plugins use.</summary>
    /// <param name="application">The application's actor system.</param>
    /// <exception cref="InvalidOperationException">The actor system has no runtime with <c>AddPersistence</c>.</exception>
    public static EntityStore Get(ActorSystem application) =>
        application.WithExtension<StoreExtension, StoreExtensionProvider>().Store;

    /// <summary>Returns a runtime's <see cref="EntityStore"/>, for imports and administration.</summary>
    /// <param name="runtime">The runtime.</param>
    /// <exception cref="InvalidOperationException"><c>AddPersistence</c> was not called on the runtime's builder.</exception>
    public static EntityStore Get(RaftRuntime runtime)
    {
        ArgumentNullException.ThrowIfNull(runtime);
        return runtime.Find<EntityStore>()
            ?? throw new InvalidOperationException("The Raft builder has no persistence group; call AddPersistence.");
    }

    private sealed record StoreExtension(EntityStore Store) : IExtension;

    private sealed class StoreExtensionProvider : ExtensionIdProvider<StoreExtension>
    {
        public override StoreExtension CreateExtension(ExtendedActorSystem system)
        {
            // Akka's scheduler starts lazily. Start it now, instead of during entity recovery.
            system.Scheduler.Advanced.ScheduleOnce(TimeSpan.Zero, static () => { });
            var store = system.Settings.Setup.Get<EntityStore.Override>() is { HasValue: true } replacement
                ? replacement.Value.Store
                : RaftPersistence.Get(RaftRuntime.Of(system));

            // The journal starts with the first entity, which is too late to fail the host's start.
            AdapterBindings.Check(system.Settings.Config.GetConfig(JournalPlugin));
            AkkaTimeouts.WarnIfTooShort(system, store.Group.Settings);
            SqlQueryGuard.Install(system);
            return new StoreExtension(store);
        }
    }
}
