using Akka.Actor;
using Raft.Persistence.Migration;

namespace Raft.Persistence;

/// <summary>Imports the events and snapshots of other journals into the Raft journal. See docs/guide/sql-journals.md.</summary>
public static class JournalImport
{
    /// <summary>
    /// Copies all entities of the sources, verifies the copy, and moves the sources' projections to its end. Sequence numbers,
    /// timestamps, tags, manifests and writer IDs are preserved; events get new offsets. Progress is logged at the info level.
    /// </summary>
    /// <param name="application">
    /// An actor system that has the application's serializers and the sources' plugins, and whose Raft runtime was built with
    /// <c>AddPersistence</c>. Start its persistent actors only after the import.
    /// </param>
    /// <param name="sources">
    /// At least one source, such as the application's journal and Cluster Sharding's. Their writers must be stopped, unless
    /// <see cref="ImportOptions.CopyOnly"/> is set.
    /// </param>
    /// <param name="options">The options; null for the defaults.</param>
    /// <param name="cancellationToken">Interrupts the import. A later run resumes it.</param>
    /// <returns>A summary of what this run imported.</returns>
    /// <exception cref="ArgumentException">
    /// An option is invalid, or a source's plugin is misconfigured or has event adapters. Nothing was changed.
    /// </exception>
    /// <exception cref="NotSupportedException">The application's version of Akka.Persistence.Sql is not supported.</exception>
    /// <exception cref="RaftPersistenceException">
    /// The import is incomplete, and the message says why: an entity could not be read or stored, differs from its source, is
    /// in two sources, or wrote to the target before it was copied (<see cref="RaftPersistenceException.IsConflict"/>); a
    /// source has no entities; a projection has unread events or no stored offset; the target has data that the source has
    /// deleted or discarded; or the target is unavailable, or had data before its first import.
    /// </exception>
    /// <remarks>
    /// The call can be repeated after any failure, and can run in several processes at once; a run copies only what is
    /// missing. It never modifies the sources' data, or an entity that has already written to the target. Each run reads the
    /// sources again, and scans the events that were written since the import. It moves a projection only once.
    /// <para>From the start of a group's first import until a run without <see cref="ImportOptions.CopyOnly"/> succeeds, the
    /// recovery of its entities fails.</para>
    /// <para>After an import, the target's offsets start at a multiple of 10^15, and its queries reject every offset of the
    /// sources.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// akka.WithActors(async (system, _) => await JournalImport.RunAsync(system, [ImportSource.Sql()]));
    /// </code>
    /// </example>
    public static async Task<ImportReport> RunAsync(
        ActorSystem application,
        IReadOnlyCollection<ImportSource> sources,
        ImportOptions? options = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(sources);
        ArgumentOutOfRangeException.ThrowIfZero(sources.Count);
        options ??= new ImportOptions();
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Parallelism, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        return await new ImportRun(application, sources, options, cancellationToken).RunAsync().ConfigureAwait(false);
    }
}
