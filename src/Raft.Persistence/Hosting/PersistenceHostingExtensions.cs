using Akka.Configuration;
using Akka.Hosting;
using Akka.Persistence;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.Diagnostics.HealthChecks;
using Raft.Actors.Settings;
using Raft.Hosting;
using Raft.Persistence.Client;

namespace Raft.Persistence.Hosting;

/// <summary>Entities without a database, in a host that uses Akka.Hosting.</summary>
public static class PersistenceHostingExtensions
{
    /// <summary>
    /// Keeps the events and snapshots of all persistent actors in a Raft group, and runs this process's server of it. The server
    /// has an actor system and a port of its own, and ends after the application's actor system. The health check
    /// <c>raft-persistence</c> (tag <c>ready</c>) says whether the group answers. The server has the checks of
    /// <see cref="RaftHealthExtensions.WithRaftHealthChecks"/>. Timeouts of sharding, reliable delivery and recovery that are at
    /// Akka's defaults are raised to 10 s above <c>write-timeout</c> and <c>read-timeout</c>.
    /// </summary>
    /// <param name="builder">The builder of the application's actor system. Add your HOCON to it first.</param>
    /// <param name="server">The server's settings; null: <c>akka.persistence.raft</c> says all, or an
    /// <see cref="EntitySystem"/> is among the builder's setups.</param>
    /// <param name="isDefaultPlugin">False: the default plugins stay, and only actors that name
    /// <see cref="RaftPersistence.JournalPlugin"/> use the group.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong. Those of the server stop the host's start.</exception>
    public static AkkaConfigurationBuilder WithRaftPersistence(
        this AkkaConfigurationBuilder builder, RaftOptions? server = null, bool isDefaultPlugin = true)
    {
        ArgumentNullException.ThrowIfNull(builder);
        if (server is not null)
        {
            var section = server.ToConfig("any").GetConfig($"{GroupSections.Path}.any");
            builder.AddHocon(Below($"{EntitySettings.Path}.system.raft", section), HoconAddMode.Prepend);
        }

        foreach (var path in new[]
        {
            EntitySettings.Path, RaftPersistence.JournalPlugin, RaftPersistence.SnapshotPlugin, Query.RaftReadJournal.Identifier,
        })
        {
            builder.AddHocon(Below(path, RaftPersistence.Defaults.GetConfig(path)), HoconAddMode.Append);
        }

        if (isDefaultPlugin)
        {
            builder.AddHocon(
                $"""
                akka.persistence.journal.plugin = "{RaftPersistence.JournalPlugin}"
                akka.persistence.snapshot-store.plugin = "{RaftPersistence.SnapshotPlugin}"
                """,
                HoconAddMode.Prepend);
        }

        var settings = builder.Setups.OfType<EntitySystem>().FirstOrDefault()?.Groups.Settings
            ?? new EntitySettings(builder.Configuration.Value);
        builder
            .AddHocon(AkkaTimeouts.Raise(builder.Configuration.Value, settings), HoconAddMode.Prepend)
            .AddHocon(RaftPersistence.DurableQueueDefaults, HoconAddMode.Append);
        if (settings.HasServer)
        {
            var second = new SecondSystem(static system => RaftPersistence.Get(system).ActorSystem);
            RaftHealthExtensions.Add(builder.AddSetup(second), settings.Group, new RaftHealthOptions(), second.Of);
        }

        return builder.WithActors(static (system, _) => RaftPersistence.Get(system)).WithHealthCheck(
            "raft-persistence",
            static async (system, _, cancellation) =>
            {
                var health = await RaftPersistence.Get(system).Groups.CheckAsync(cancellation).ConfigureAwait(false);
                var status = health.Status switch
                {
                    PersistenceHealthStatus.Healthy => HealthStatus.Healthy,
                    PersistenceHealthStatus.Degraded => HealthStatus.Degraded,
                    _ => HealthStatus.Unhealthy,
                };
                return new HealthCheckResult(status, health.Description, health.Exception, health.Data);
            },
            HealthStatus.Unhealthy,
            ["raft", "ready"]);
    }

    /// <summary>Does the same with the server's settings from appsettings.json (<see cref="RaftConfiguration"/>).</summary>
    /// <param name="builder">The builder of the application's actor system.</param>
    /// <param name="section">The section with the settings.</param>
    /// <param name="isDefaultPlugin">False: the default plugins stay.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong.</exception>
    public static AkkaConfigurationBuilder WithRaftPersistence(
        this AkkaConfigurationBuilder builder, IConfigurationSection section, bool isDefaultPlugin = true) => builder
        .AddHocon(Below($"{EntitySettings.Path}.system", RaftConfiguration.Read(section)), HoconAddMode.Prepend)
        .WithRaftPersistence(server: null, isDefaultPlugin);

    /// <summary>Does the same in a process that runs no server, and so needs no disk.</summary>
    /// <param name="builder">The builder of the application's actor system. Add your HOCON to it first.</param>
    /// <param name="contacts">The servers' addresses, such as <c>akka.tcp://raft@10.0.0.1:4053</c>.</param>
    /// <param name="hostname">The host at which the servers reach this process with their answers.</param>
    /// <param name="port">The port for that, which is not the application's own; 0: any that is free.</param>
    /// <param name="isDefaultPlugin">As for
    /// <see cref="WithRaftPersistence(AkkaConfigurationBuilder, RaftOptions, bool)"/>.</param>
    /// <exception cref="RaftConfigurationException">A setting is wrong.</exception>
    public static AkkaConfigurationBuilder WithRaftPersistenceClient(
        this AkkaConfigurationBuilder builder,
        IEnumerable<string> contacts,
        string hostname,
        int port = 0,
        bool isDefaultPlugin = true) => builder
        .AddHocon(
            $$"""
            {{EntitySettings.Path}} {
              contacts = [{{string.Join(", ", contacts.Select(HoconText.Quote))}}]
              system.akka.remote.dot-netty.tcp { hostname = {{HoconText.Quote(hostname)}}, port = {{port}} }
            }
            """,
            HoconAddMode.Prepend)
        .WithRaftPersistence(server: null, isDefaultPlugin);

    private static Config Below(string path, Config section) =>
        Enumerable.Reverse(path.Split('.')).Aggregate(section, static (inner, name) => GroupSections.Under(name, inner.Root));
}
