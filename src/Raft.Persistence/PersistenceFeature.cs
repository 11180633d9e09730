using Akka.Actor;
using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Akka.Persistence.Hosting;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Hosting;
using Raft.Persistence.Client;
using Raft.Persistence.Inspection;
using Raft.Persistence.Transfer;

namespace Raft.Persistence;

/// <summary>
/// The group, plugins and health check that <c>AddPersistence</c> adds to a runtime and to the
/// application.
/// </summary>
internal sealed class PersistenceFeature(string group, Action<AkkaPersistenceJournalBuilder>? journal, bool isDefaultPlugin)
    : RaftFeature(nameof(PersistenceExtensions.AddPersistence))
{
    private const string ReadJournalSection = "akka.persistence.query.journal.raft";

    public GroupDefinition Group => new(group, Name, Prepare)
    {
        Defaults = EntitySettings.Reference.GetConfig("raft-persistence.group-defaults"),
        NewMachine = static (_, feed) => new EntityLog(feed),
        ReadLastOffset = TransferFormat.ReadLastPosition,
        InspectEntities = static runtime => new GroupInspector(RaftPersistence.Get(runtime).Group),
    };

    public override Config Defaults { get; } = EntitySettings.Reference.GetConfig("raft-persistence.system-defaults")
        .WithFallback(ExtractSection(EntitySettings.Reference, EntitySettings.Path));

    public override IEnumerable<Type> SettingsRecords => [typeof(EntitySettings)];

    public override bool RequiresAkkaHosting => journal is not null;

    public override IEnumerable<RaftHealthCheck> HealthChecks =>
    [
        new("raft-persistence", HealthStatus.Unhealthy, ["raft", "ready", "akka", "persistence", "journal", "snapshot-store"],
            CheckHealthAsync),
    ];

    /// <summary>Returns a configuration that contains only the given section, at its original path.</summary>
    public static Config ExtractSection(Config config, string path) => Enumerable.Reverse(path.Split('.'))
        .Aggregate(config.GetConfig(path), static (inner, key) => GroupSections.WrapSection(key, inner.Root));

    public override void Validate(RaftBuilder builder, Config settings)
    {
        if (builder.UsesApplicationActorSystem)
        {
            throw new RaftConfigurationException(
                "AddPersistence does not combine with UseApplicationActorSystem: entities write until their actor system has "
                + "terminated, so the servers must outlive it. Remove UseApplicationActorSystem.");
        }

        if (builder.ClientSettings(new() { Group = group }).ClusterRole is { } role)
        {
            throw new RaftConfigurationException(
                $"AddPersistence does not combine with ClusterRole = '{role}'; list the entities' servers in raft.servers.");
        }

        _ = SettingsOf(settings);
    }

    public override void Configure(AkkaConfigurationBuilder application, Config settings)
    {
        foreach (var path in new[] { RaftPersistence.JournalPlugin, RaftPersistence.SnapshotPlugin, ReadJournalSection })
        {
            application.AddHocon(ExtractSection(EntitySettings.Reference, path), HoconAddMode.Append);
        }

        if (isDefaultPlugin)
        {
            application.AddHocon(
                $"""
                akka.persistence.journal.plugin = "{RaftPersistence.JournalPlugin}"
                akka.persistence.snapshot-store.plugin = "{RaftPersistence.SnapshotPlugin}"
                """,
                HoconAddMode.Prepend);
        }

        application
            .AddHocon(AkkaTimeouts.Raise(application.Configuration.Value, SettingsOf(settings)), HoconAddMode.Prepend)
            .AddHocon(RaftPersistence.DurableQueueDefaults, HoconAddMode.Append)
            .WithActors(static (system, _) => RaftPersistence.Get(system));
        if (journal is not null)
        {
            // WithJournal prepends values of its own, such as an unset serializer, so put the existing HOCON back on top.
            var before = application.Configuration.Value;
            application.WithJournal(new PluginOptions(), journal).AddHocon(before, HoconAddMode.Prepend);
        }
    }

    public override object Start(RaftRuntime runtime)
    {
        var client = runtime.ClientSettingsOf(group);
        var entities = EntityClient.Start(runtime.ActorSystem, SettingsOf(runtime.Settings.Config), client.Contacts);
        runtime.ActorSystem.RegisterOnTermination(entities.Changes.Close);
        return new EntityStore(runtime.GetClient(group), entities);
    }

    private async Task<HealthCheckResult> CheckHealthAsync(RaftRuntime runtime, CancellationToken cancellationToken)
    {
        var pending = await RaftHealthCheck.FindPendingBootstrapAsync(runtime, group, cancellationToken).ConfigureAwait(false);
        if (pending is { } result)
        {
            return result;
        }

        var health = await RaftPersistence.Get(runtime).Group.CheckAsync(cancellationToken).ConfigureAwait(false);
        var status = health.Status == PersistenceHealthStatus.Healthy ? HealthStatus.Healthy : HealthStatus.Unhealthy;
        return new HealthCheckResult(status, health.Description, health.Exception, health.Data);
    }

    private EntitySettings SettingsOf(Config settings) => new(settings, group);

    private Action<ActorSystem> Prepare(RuntimeSettings runtime) =>
        GroupDefinition.Local(group, static (_, feed) => new EntityLog(feed!), isWatched: true).Prepare(runtime);

    /// <summary>Identifies the Raft journal to Akka.Persistence.Hosting's journal builder.</summary>
    private sealed class PluginOptions() : JournalOptions(isDefault: false)
    {
        public override string Identifier { get; set; } = "raft";

        protected override Config InternalDefaultConfig => EntitySettings.Reference.GetConfig(RaftPersistence.JournalPlugin);
    }
}
