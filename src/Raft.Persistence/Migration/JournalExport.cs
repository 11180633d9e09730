using Akka.Actor;
using Raft.Persistence.Migration;

namespace Raft.Persistence;

/// <summary>Copies the Raft journal's events and snapshots into Akka.Persistence.Sql. See docs/guide/sql-journals.md.</summary>
public static class JournalExport
{
    /// <summary>
    /// Copies all entities into empty SQL tables, verifies the copy, and translates the projections' offsets. Bytes, sequence
    /// numbers, timestamps, tags and the order of all events are preserved. The Raft journal is not changed. All events get the
    /// same writer ID, so that the SQL plugin's replay filter discards none.
    /// </summary>
    /// <param name="application">
    /// An actor system that has the application's serializers and the SQL plugins' settings, and whose Raft runtime was built
    /// with <c>AddPersistence</c>. No persistent actor may run meanwhile, in any process.
    /// </param>
    /// <param name="target">The SQL plugins, and what to copy.</param>
    /// <param name="cancellationToken">Interrupts the export.</param>
    /// <returns>The totals, and the projections' new offsets.</returns>
    /// <exception cref="ArgumentException">
    /// <see cref="ExportTarget.Offsets"/> is not set, or a SQL plugin is misconfigured or has event adapters. Nothing was
    /// changed.
    /// </exception>
    /// <exception cref="NotSupportedException">The application's version of Akka.Persistence.Sql is not supported.</exception>
    /// <exception cref="RaftPersistenceException">
    /// The tables are not empty, a projection's offset is not one of the group, an entity wrote meanwhile, or an entity could not
    /// be copied or differs from its copy. An export does not resume: empty the tables before you run it again.
    /// </exception>
    /// <example><code>var report = await JournalExport.RunAsync(system, new ExportTarget { Offsets = [] });</code></example>
    public static async Task<ExportReport> RunAsync(
        ActorSystem application, ExportTarget target, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(target);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(target.Timeout, TimeSpan.Zero);
        if (!target.IsOffsetsSet)
        {
            throw new ArgumentException(
                $"{nameof(ExportTarget)}.{nameof(ExportTarget.Offsets)} is not set, and a projection that kept its Raft offset "
                + "would skip every SQL event. Nothing was exported. Set it to the offsets that your projections store outside "
                + $"the journal, or to [] if there are none. Add each persistent one with {nameof(ExportTarget.WithProjection)}.",
                nameof(target));
        }

        return await new ExportRun(application, target, cancellationToken).RunAsync().ConfigureAwait(false);
    }
}
