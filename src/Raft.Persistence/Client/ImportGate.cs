using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Refuses recoveries while a group's first import is unfinished, because an entity would start with only some of its events.
/// Thread-safe.
/// </summary>
/// <remarks>
/// It reads the <see cref="ImportMarker"/> once per epoch, so other recoveries cost no extra read. That suffices because an
/// import into an empty group starts an epoch, which also makes the group refuse the writes of entities that recovered earlier.
/// </remarks>
internal sealed class ImportGate(EntityClient group)
{
    private const long NoEpoch = -1;

    private long _openEpoch = NoEpoch;

    /// <summary>Runs a recovery's read, and returns its result and its epoch.</summary>
    /// <exception cref="RaftPersistenceException">The import is unfinished, or a read failed.</exception>
    public async Task<(T Result, long Epoch)> ReadAsync<T>(string entity, Func<Task<(T Result, long Epoch)>> read)
    {
        // The check must precede the read: an import that finished between them would hide that the read was incomplete.
        var open = Volatile.Read(ref _openEpoch);
        while (true)
        {
            if (open != NoEpoch && await read().ConfigureAwait(false) is var found && found.Epoch == open)
            {
                return found;
            }

            open = await RequireOpenAsync(entity).ConfigureAwait(false);
            Volatile.Write(ref _openEpoch, open);
        }
    }

    private async Task<long> RequireOpenAsync(string entity)
    {
        var (marker, point) = await group.ReadVersionedAsync<EntityState>(new ReadEntity(ImportMarker.Entity), default)
            .ConfigureAwait(false);
        if (ImportMarker.IsUnfinished(marker, point.Version))
        {
            throw new RaftPersistenceException(
                $"'{entity}' cannot recover, because the import into group {group.Name} has not finished, and may not have "
                + "copied all of its events. Let JournalImport.RunAsync finish without CopyOnly, and then restart the actor.");
        }

        return point.Version.Epoch;
    }
}
