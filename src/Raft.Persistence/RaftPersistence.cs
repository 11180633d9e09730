using Akka.Actor;
using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting.Logging;
using Raft.Actors.Settings;
using Raft.Hosting;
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
    /// reference.conf, as a fallback for the application's configuration. It makes both plugins the default ones, and raises the
    /// timeouts of sharding and reliable delivery above <c>write-timeout</c>. Put it before Akka's own default configurations.
    /// </summary>
    public static Config Defaults { get; } = EntitySettings.Reference.WithFallback(DurableQueueDefaults);

    /// <summary>
    /// Akka's own defaults of the durable queue. Akka loads them only when Akka.Persistence starts; until then, one key that the
    /// application sets in this section makes all others read as zero.
    /// </summary>
    internal static Config DurableQueueDefaults => GroupSections.Under("akka", GroupSections.Under(
        "reliable-delivery", Akka.Persistence.Persistence.DefaultConfig().GetConfig("akka.reliable-delivery").Root).Root);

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
            var entities = system.Settings.Setup.Get<EntitySystem>() is { HasValue: true } given ? given.Value : Start(system);
            AkkaTimeouts.WarnOfShortOnes(system, entities.Groups.Settings);
            return new Link(entities);
        }

        private static EntitySystem Start(ActorSystem application)
        {
            var settings = new EntitySettings(application.Settings.Config);
            var entities = EntitySystem.Start(settings, LoggingOf(application, settings));

            // It blocks, because the process may end as soon as the application's system counts as terminated.
            application.RegisterOnTermination(() => entities.DisposeAsync().AsTask().GetAwaiter().GetResult());
            return entities;
        }

        /// <summary>Chooses the destination of the application's own log for the second actor system.</summary>
        private static Setup? LoggingOf(ActorSystem application, EntitySettings settings)
        {
            // The host's loggers outlive the application's system, so they also get the server's shutdown.
            if (application.Settings.Loggers is [var only] && Type.GetType(only) == typeof(LoggerFactoryLogger)
                && application.Settings.Setup.Get<LoggerFactorySetup>() is { HasValue: true } loggers)
            {
                return loggers.Value;
            }

            // The application's loggers would drop the events below their level, which were requested explicitly.
            var level = Logging.LogLevelFor(settings.System.GetString("akka.loglevel"));
            return level < Logging.LogLevelFor(application.Settings.LogLevel) ? null : new ApplicationLog().Connect(application);
        }
    }
}
