using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting.Logging;
using Raft.Actors.Settings;
using Raft.Persistence.Client;

namespace Raft.Persistence;

/// <summary>Connects an application's actor system to the group that holds its entities (docs/entities.md).</summary>
public static class RaftPersistence
{
    /// <summary>The journal's plugin id.</summary>
    public const string JournalPlugin = "akka.persistence.journal.raft";

    /// <summary>The snapshot store's plugin id.</summary>
    public const string SnapshotPlugin = "akka.persistence.snapshot-store.raft";

    /// <summary>The name of the plugins' meter (docs/metrics.md).</summary>
    public const string MeterName = EntityMetrics.MeterName;

    /// <summary>
    /// reference.conf, as a fallback for the application's configuration. It makes both plugins the default ones.
    /// </summary>
    public static Config Defaults => EntitySettings.Reference;

    /// <summary>
    /// The <see cref="EntitySystem"/> among the application's setups. Without one, the first call starts one, which ends right
    /// after the application's actor system. Call it at the start: the other servers need this one before any entity here does.
    /// </summary>
    /// <param name="application">The application's actor system.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong, or the storage cannot be opened.</exception>
    public static EntitySystem Get(ActorSystem application) => application.WithExtension<Link, LinkProvider>().Entities;

    private sealed record Link(EntitySystem Entities) : IExtension;

    private sealed class LinkProvider : ExtensionIdProvider<Link>
    {
        public override Link CreateExtension(ExtendedActorSystem system)
        {
            // Akka's scheduler starts lazily. Let it do so now, and not while entities recover.
            system.Scheduler.Advanced.ScheduleOnce(TimeSpan.Zero, static () => { });
            if (system.Settings.Setup.Get<EntitySystem>() is { HasValue: true } given)
            {
                return new Link(given.Value);
            }

            var loggers = system.Settings.Setup.Get<LoggerFactorySetup>();
            var entities = EntitySystem.Start(system.Settings.Config, loggers.HasValue ? loggers.Value.LoggerFactory : null);

            // It blocks, because the process may end as soon as the application's system counts as terminated.
            system.RegisterOnTermination(() => entities.DisposeAsync().AsTask().GetAwaiter().GetResult());
            return new Link(entities);
        }
    }
}
