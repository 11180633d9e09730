using System.Data.Common;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>Imports the events and snapshots of another journal into a Raft group. See docs/guide/entities.md.</summary>
/// <remarks>
/// An import can be interrupted and run again; the next run copies only what is missing. It never modifies the source, or an
/// entity that has already written to the target group.
/// <para>After an import, the group's offsets start at a multiple of 10^15, and its queries reject every offset of the
/// source.</para>
/// </remarks>
public static class JournalImport
{
    /// <summary>
    /// Imports all entities from another Akka.Persistence journal. Sequence numbers, timestamps, tags, manifests and writer
    /// IDs are preserved; events get new offsets.
    /// </summary>
    /// <param name="application">
    /// An actor system that has the application's serializers and the source's plugins. Its Akka <c>Setup</c> must include a
    /// <c>RaftRuntime</c> built with <c>AddPersistence</c>.
    /// </param>
    /// <param name="options">The source plugins and the import settings.</param>
    /// <param name="cancellationToken">Interrupts the import. A later run resumes it.</param>
    /// <returns>A summary of what was imported.</returns>
    /// <exception cref="ArgumentException">
    /// An option is invalid, or the source journal has event adapters configured.
    /// </exception>
    /// <exception cref="RaftPersistenceException">
    /// An entity, named in the message, could not be read or stored. Or the target had data before its first import, so its
    /// offsets overlap the source's.
    /// </exception>
    public static async Task<ImportReport> RunAsync(
        ActorSystem application, ImportOptions options, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Parallelism, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        using var materializer = ActorMaterializer.Create(application);
        var source = new SourceJournal(application, options, materializer);

        // The two lists of persistence IDs are processed sequentially, so an entity that appears in both is never imported
        // twice concurrently.
        var lists = new[] { source.Entities(), options.MoreEntities }.Select(list => list.Where(options.Includes));
        var target = RaftPersistence.Get(application).Groups;
        await ImportedOffsets.StartEpochAsync(target, 0, options.AllowOverlappingOffsets, cancellationToken)
            .ConfigureAwait(false);
        return await RunAsync(source, lists, target, options.Parallelism, options.OnEntity, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Copies all entities from one Raft journal to another, for example to change the number of partitions. The
    /// application's types are not required. Sequence numbers, timestamps, tags, manifests and writer IDs are preserved;
    /// events get new offsets.
    /// </summary>
    /// <param name="source">The client of the group or partitions to copy from.</param>
    /// <param name="target">
    /// The client of the group or partitions to copy to. Their <c>max-command-bytes</c> must be at least the source's.
    /// </param>
    /// <param name="onEntity">
    /// An optional callback, invoked after each entity has been copied. Calls are never concurrent.
    /// </param>
    /// <param name="cancellationToken">Interrupts the copy. A later run resumes it.</param>
    /// <returns>A summary of what was copied.</returns>
    /// <exception cref="RaftPersistenceException">
    /// An entity, named in the message, could not be read or stored. Or the target had data before its first import, so its
    /// offsets overlap the source's.
    /// </exception>
    public static async Task<ImportReport> CopyAsync(
        EntityStore source,
        EntityStore target,
        Action<ImportedEntity>? onEntity = null,
        CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(target);
        var groups = new SourceGroups(source.Groups);
        var statistics = await source.Groups.ReadStatisticsAsync(cancellationToken).ConfigureAwait(false);
        var epoch = statistics.Max(static group => OffsetEpoch.Of(group.LastPosition));
        await ImportedOffsets.StartEpochAsync(target.Groups, epoch, allowsOverlap: false, cancellationToken)
            .ConfigureAwait(false);
        return await RunAsync(
            groups, [groups.Entities()], target.Groups, ImportOptions.DefaultParallelism, onEntity, cancellationToken)
            .ConfigureAwait(false);
    }

    /// <summary>Moves the offset of a projection that stores it in the journal to the end of the imported events.</summary>
    /// <param name="application">
    /// An actor system with the application's serializers and a connection to the import's target.
    /// </param>
    /// <param name="report">
    /// The result of the last <see cref="RunAsync(ActorSystem, ImportOptions, CancellationToken)"/> or
    /// <see cref="CopyAsync"/>.
    /// </param>
    /// <param name="projection">Describes the projection and how it stores its offset.</param>
    /// <param name="cancellationToken">Cancels the operation. The query on the source has no other timeout.</param>
    /// <returns>The offset that the projection will recover from now on.</returns>
    /// <exception cref="RaftPersistenceException">
    /// The projection has unread events in the source or has no stored offset, or the group's offsets overlap the source's;
    /// nothing was changed. Or the group is unavailable; retry the call.
    /// </exception>
    /// <remarks>
    /// Verifies that the projection has read the whole source, then appends an event with the new offset or replaces the
    /// snapshot that contains the old one. Call this method after the last import, while the projection is stopped. It is
    /// idempotent.
    /// </remarks>
    public static Task<Offset> CarryOverAsync(
        ActorSystem application, ImportReport report, StoredProjection projection, CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(report);
        ArgumentNullException.ThrowIfNull(projection);
        return new ProjectionCarryOver(application, projection, cancellationToken)
            .RunAsync(report.LastOffsets ?? Offset.Sequence(report.LastOffset));
    }

    /// <summary>
    /// Finds the entities that the read journal of Akka.Persistence.Sql does not list because they have no undeleted events.
    /// Pass the result as <see cref="ImportOptions.MoreEntities"/>.
    /// </summary>
    /// <param name="connection">An open connection to the source database.</param>
    /// <param name="query">
    /// A SQL query that selects distinct persistence IDs, or <see langword="null"/> to query the default tables.
    /// </param>
    /// <param name="cancellationToken">Cancels the query.</param>
    /// <returns>The persistence IDs.</returns>
    public static async IAsyncEnumerable<string> UnlistedSqlEntities(
        DbConnection connection, string? query = null, [EnumeratorCancellation] CancellationToken cancellationToken = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        using var command = connection.CreateCommand();

        // The journal keeps an entity's last deleted row. Every supported database treats '0' as false.
        command.CommandText = query ?? """
            SELECT persistence_id FROM journal UNION SELECT persistence_id FROM snapshot
            EXCEPT SELECT persistence_id FROM journal WHERE deleted = '0'
            """;
        command.CommandTimeout = 0;
        using var rows = await command.ExecuteReaderAsync(cancellationToken).ConfigureAwait(false);
        while (await rows.ReadAsync(cancellationToken).ConfigureAwait(false))
        {
            yield return rows.GetString(0);
        }
    }

    private static async Task<ImportReport> RunAsync(
        IEntitySource source,
        IEnumerable<IAsyncEnumerable<string>> lists,
        EntityGroups target,
        int parallelism,
        Action<ImportedEntity>? onEntity,
        CancellationToken cancellationToken)
    {
        var (report, reportLock) = (new ImportReport(0, 0, 0, 0, 0, 0, 0), new Lock());
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = parallelism, CancellationToken = cancellationToken };
        foreach (var entities in lists)
        {
            await Parallel.ForEachAsync(entities, parallel, ImportAsync).ConfigureAwait(false);
        }

        var last = await Task.WhenAll(target.All.Select(group => ImportedOffsets.FindEndAsync(group, cancellationToken)))
            .ConfigureAwait(false);
        return report with { LastOffset = last.Sum(), LastOffsets = target.Partitions is null ? null : new(last) };

        async ValueTask ImportAsync(string entity, CancellationToken stop)
        {
            var imported = await new EntityImport(source, target.For(entity), entity, stop).RunAsync().ConfigureAwait(false);
            lock (reportLock)
            {
                report = report.With(imported);
                onEntity?.Invoke(imported);
            }
        }
    }
}
