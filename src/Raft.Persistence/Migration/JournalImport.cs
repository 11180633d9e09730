using System.Data.Common;
using System.Runtime.CompilerServices;
using Akka.Actor;
using Akka.Persistence.Query;
using Akka.Streams;
using Raft.Persistence.Client;
using Raft.Persistence.Messages;

namespace Raft.Persistence.Migration;

/// <summary>
/// Copies the events and snapshots of another journal into a group (docs/entities-operations.md). It may be interrupted and run
/// again, and then copies what is missing. It never changes the source, nor an entity that has written in the group. The
/// group's offsets start at 10^15 or a multiple of it, and its queries refuse every offset of the source.
/// </summary>
public static class JournalImport
{
    /// <summary>Copies all entities. Numbers, timestamps, tags, manifests and writers stay; offsets are new.</summary>
    /// <param name="application">An actor system with the application's serializers, the source's plugins, and
    /// a <c>RaftRuntime</c> with <c>AddPersistence</c> among its setups.</param>
    /// <param name="options">The source.</param>
    /// <param name="cancellation">Interrupts it.</param>
    /// <exception cref="ArgumentException">An option is wrong, or the journal has event adapters.</exception>
    /// <exception cref="RaftPersistenceException">An entity cannot be read or stored; the message names it. Or the target had
    /// data before its first import, so that its offsets overlap the source's.</exception>
    public static async Task<ImportReport> RunAsync(
        ActorSystem application, ImportOptions options, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(options);
        ArgumentOutOfRangeException.ThrowIfLessThan(options.Parallelism, 1);
        ArgumentOutOfRangeException.ThrowIfLessThanOrEqual(options.Timeout, TimeSpan.Zero);
        using var materializer = ActorMaterializer.Create(application);
        var source = new SourceJournal(application, options, materializer);

        // One list after the other, so that an entity of both is not copied twice at a time.
        var lists = new[] { source.Entities(), options.MoreEntities }.Select(list => list.Where(options.Includes));
        var target = RaftPersistence.Get(application).Groups;
        await ImportedOffsets.StartEpochAsync(target, 0, options.AllowOverlappingOffsets, cancellation).ConfigureAwait(false);
        return await RunAsync(source, lists, target, options.Parallelism, options.OnEntity, cancellation).ConfigureAwait(false);
    }

    /// <summary>
    /// Copies all entities from one Raft journal to another, such as one with another number of partitions. It needs none of the
    /// application's types. Numbers, timestamps, tags, manifests and writers stay; offsets are new.
    /// </summary>
    /// <param name="source">The way to the old group or partitions.</param>
    /// <param name="target">The way to the new ones. Give them the source's <c>max-command-bytes</c>, or more.</param>
    /// <param name="onEntity">Is told of each entity when it is done, one call at a time.</param>
    /// <param name="cancellation">Interrupts it.</param>
    /// <exception cref="RaftPersistenceException">An entity cannot be read or stored; the message names it. Or the target had
    /// data before its first import, so that its offsets overlap the source's.</exception>
    public static async Task<ImportReport> CopyAsync(
        EntityStore source,
        EntityStore target,
        Action<ImportedEntity>? onEntity = null,
        CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(source);
        ArgumentNullException.ThrowIfNull(target);
        var groups = new SourceGroups(source.Groups);
        var held = await source.Groups.ReadStatisticsAsync(cancellation).ConfigureAwait(false);
        var epoch = held.Max(static one => OffsetEpoch.Of(one.LastPosition));
        await ImportedOffsets.StartEpochAsync(target.Groups, epoch, allowsOverlap: false, cancellation).ConfigureAwait(false);
        return await RunAsync(
            groups, [groups.Entities()], target.Groups, ImportOptions.DefaultParallelism, onEntity, cancellation)
            .ConfigureAwait(false);
    }

    /// <summary>
    /// Moves a projection that stores its offset in the journal to the end of the imported events. It checks that the projection
    /// has read the whole source, then appends an event with the new offset, or replaces the snapshot that has the old one.
    /// Call it after the last import, while the projection is stopped. A repeated call changes nothing.
    /// </summary>
    /// <param name="application">An actor system with the application's serializers, and the way to the import's target.</param>
    /// <param name="report">The result of the last <see cref="RunAsync(ActorSystem, ImportOptions, CancellationToken)"/> or
    /// <see cref="CopyAsync"/>.</param>
    /// <param name="projection">The projection.</param>
    /// <param name="cancellation">Interrupts it. There is no other limit on the source's query.</param>
    /// <returns>The offset that the projection now recovers.</returns>
    /// <exception cref="RaftPersistenceException">The projection has unread events in the source, or has no stored offset, or the
    /// group's offsets overlap the source's; nothing was changed. Or the group is unavailable; call it again.</exception>
    public static Task<Offset> CarryOverAsync(
        ActorSystem application, ImportReport report, StoredProjection projection, CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(application);
        ArgumentNullException.ThrowIfNull(report);
        ArgumentNullException.ThrowIfNull(projection);
        return new ProjectionCarryOver(application, projection, cancellation)
            .RunAsync(report.LastOffsets ?? Offset.Sequence(report.LastOffset));
    }

    /// <summary>
    /// The entities that the read journal of Akka.Persistence.Sql does not list, for <see cref="ImportOptions.MoreEntities"/>.
    /// </summary>
    /// <param name="connection">An open connection to the source's database.</param>
    /// <param name="query">Selects the persistence ids, each once. Null: the query for the default tables.</param>
    /// <param name="cancellation">Interrupts it.</param>
    public static async IAsyncEnumerable<string> UnlistedSqlEntities(
        DbConnection connection, string? query = null, [EnumeratorCancellation] CancellationToken cancellation = default)
    {
        ArgumentNullException.ThrowIfNull(connection);
        using var command = connection.CreateCommand();

        // The journal keeps an entity's last deleted row. '0' is false to each kind of database.
        command.CommandText = query ?? """
            SELECT persistence_id FROM journal UNION SELECT persistence_id FROM snapshot
            EXCEPT SELECT persistence_id FROM journal WHERE deleted = '0'
            """;
        command.CommandTimeout = 0;
        using var rows = await command.ExecuteReaderAsync(cancellation).ConfigureAwait(false);
        while (await rows.ReadAsync(cancellation).ConfigureAwait(false))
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
        CancellationToken cancellation)
    {
        var (report, counting) = (new ImportReport(0, 0, 0, 0, 0, 0, 0), new Lock());
        var parallel = new ParallelOptions { MaxDegreeOfParallelism = parallelism, CancellationToken = cancellation };
        foreach (var entities in lists)
        {
            await Parallel.ForEachAsync(entities, parallel, ImportAsync).ConfigureAwait(false);
        }

        var last = await Task.WhenAll(target.All.Select(group => ImportedOffsets.FindEndAsync(group, cancellation)))
            .ConfigureAwait(false);
        return report with { LastOffset = last.Sum(), LastOffsets = target.Partitions is null ? null : new(last) };

        async ValueTask ImportAsync(string entity, CancellationToken stop)
        {
            var imported = await new EntityImport(source, target.For(entity), entity, stop).RunAsync().ConfigureAwait(false);
            lock (counting)
            {
                report = report.With(imported);
                onEntity?.Invoke(imported);
            }
        }
    }
}
