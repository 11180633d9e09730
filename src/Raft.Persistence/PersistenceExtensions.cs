using Akka.Persistence.Hosting;
using Microsoft.Extensions.DependencyInjection;
using OpenTelemetry.Metrics;
using Raft.Persistence;

namespace Raft.Hosting;

/// <summary>Adds Akka.Persistence to a <see cref="RaftBuilder"/> (docs/guide/entities.md).</summary>
public static class PersistenceExtensions
{
    /// <summary>
    /// Stores the events and snapshots of persistent actors in a Raft group, and registers its journal, snapshot store and
    /// read journal as plugins of Akka.Hosting's actor system. The settings are in <c>Raft:Persistence</c> (reference.conf).
    /// </summary>
    /// <param name="raft">The builder.</param>
    /// <param name="journal">
    /// Adds event adapters, as for any journal of Akka.Persistence.Hosting; null (the default) for none.
    /// </param>
    /// <param name="group">The group's name.</param>
    /// <param name="isDefaultPlugin">
    /// Whether to make these the default plugins. If false, only actors that name <see cref="RaftPersistence.JournalPlugin"/>
    /// and <see cref="RaftPersistence.SnapshotPlugin"/> use them.
    /// </param>
    /// <returns>The same builder, for chaining.</returns>
    /// <exception cref="ArgumentException">The name is malformed or already in use.</exception>
    /// <exception cref="InvalidOperationException">The method was already called on this builder.</exception>
    /// <remarks>
    /// The health check <c>raft-persistence</c> is unhealthy while the group does not respond. It has the tag <c>ready</c>,
    /// and the tags of Akka.Persistence's own checks: <c>akka</c>, <c>persistence</c>, <c>journal</c> and
    /// <c>snapshot-store</c>.
    /// <para>Sharding, reliable delivery and recovery timeouts that are at Akka's defaults are raised to 10 seconds above
    /// <c>write-timeout</c> and <c>read-timeout</c>. Reliable delivery's durable queue needs Akka.Cluster, which supplies its
    /// serializer; otherwise the journal rejects its writes, which would lose their messages
    /// (test/Workarounds/akka-durable-queue-without-cluster.sh).</para>
    /// <para>Each event and snapshot is deserialized once when it is written, and rejected unless it equals the original. Akka's
    /// default serializer omits false, 0 and null, and drops private fields, the comparers of collections and the seconds of a
    /// <c>TimeOnly</c>. If your serializer reads a type back as a newer one, persist the newer type.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.Services.AddRaft(raft => raft
    ///     .AddPersistence(journal => journal.AddWriteEventAdapter&lt;Tagger&gt;("tagger", [typeof(IOrderEvent)])));
    /// </code>
    /// </example>
    public static RaftBuilder AddPersistence(
        this RaftBuilder raft,
        Action<AkkaPersistenceJournalBuilder>? journal = null,
        string group = "entities",
        bool isDefaultPlugin = true)
    {
        ArgumentNullException.ThrowIfNull(raft);
        if (raft.Features.Exists(static feature => feature is PersistenceFeature))
        {
            throw new InvalidOperationException("A process has one Raft journal; call AddPersistence once.");
        }

        var feature = new PersistenceFeature(group, journal, isDefaultPlugin);
        raft.Add(feature.Group, []).Features.Add(feature);
        raft.Services?.AddSingleton(static provider => RaftPersistence.Get(provider.GetRequiredService<RaftRuntime>()))
            .ConfigureOpenTelemetryMeterProvider(static metrics => metrics.AddMeter(RaftPersistence.MeterName));
        return raft;
    }
}
