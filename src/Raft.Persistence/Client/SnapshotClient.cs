using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Saves, loads and deletes the serialized snapshots of entities, part by part. Callers must have at most one change in
/// flight per entity.
/// </summary>
internal sealed class SnapshotClient(EntityClient client)
{
    /// <summary>
    /// Splits a snapshot into one save command per part, and sets the header's part count. The caller sets each command's
    /// expected revision.
    /// </summary>
    public static IEnumerable<SaveSnapshotPart> Split(string entity, SnapshotHeader header, ReadOnlyMemory<byte> bytes, int size)
    {
        var change = Guid.NewGuid();
        header = header with { Parts = Math.Max(1, (bytes.Length + size - 1) / size) };
        return Enumerable.Range(0, header.Parts).Select(part => new SaveSnapshotPart(
            entity, change, 0, header, part, bytes[(part * size)..Math.Min(bytes.Length, (part + 1) * size)]));
    }

    public async Task SaveAsync(string entity, SnapshotHeader header, ReadOnlyMemory<byte> bytes, TimeSpan? deadline = null)
    {
        var revision = await RevisionAsync(entity, deadline).ConfigureAwait(false);
        foreach (var part in Split(entity, header, bytes, client.Settings.PageBytes))
        {
            revision = await ChangeAsync(part with { Revision = revision }, deadline).ConfigureAwait(false);
        }
    }

    public async Task DeleteAsync(string entity, SnapshotRange range, TimeSpan? deadline = null)
    {
        var revision = await RevisionAsync(entity, deadline).ConfigureAwait(false);
        await ChangeAsync(new DeleteSnapshotRange(entity, Guid.NewGuid(), revision, range), deadline).ConfigureAwait(false);
    }

    /// <summary>Loads the snapshot with the highest sequence number in a range; null if there is none.</summary>
    public async Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(string entity, SnapshotRange range)
    {
        var deadline = client.Now + client.Settings.ReadTimeout;
        var find = new FindSnapshot(ValidateEntity(entity), range);
        while (await client.ReadAsync<EntityResult>(find, deadline).ConfigureAwait(false) is SnapshotPart first)
        {
            if (await ReadPartsAsync(entity, first).ConfigureAwait(false) is { } bytes)
            {
                return (first.Header, bytes);
            }
        }

        return null;
    }

    private static string ValidateEntity(string entity) => EntityLimits.ProblemOfEntity(entity) is { } problem
        ? throw new RaftPersistenceException($"The group cannot store this entity: {problem}.")
        : entity;

    /// <summary>
    /// Reads the remaining parts of a snapshot. Returns null if it was replaced or deleted in the meantime.
    /// </summary>
    private async Task<byte[]?> ReadPartsAsync(string entity, SnapshotPart first)
    {
        using var bytes = new MemoryStream();
        bytes.Write(first.Bytes.Span);
        for (var part = 1; part < first.Header.Parts; part++)
        {
            var read = new ReadSnapshotPart(entity, first.Header.Number, first.Stamp, part);
            if (await client.ReadAsync<EntityResult>(read).ConfigureAwait(false) is not SnapshotPart next)
            {
                return null;
            }

            bytes.Write(next.Bytes.Span);
        }

        return bytes.ToArray();
    }

    private async Task<long> RevisionAsync(string entity, TimeSpan? deadline) =>
        (await client.ReadAsync<EntityState>(new ReadEntity(ValidateEntity(entity)), deadline).ConfigureAwait(false)).Revision;

    // Do not retry with the new revision, because that could destroy a snapshot that a later incarnation has saved.
    private async Task<long> ChangeAsync(SnapshotChange change, TimeSpan? deadline) =>
        await client.ApplyAsync<EntityResult>(change, deadline).ConfigureAwait(false) is SnapshotsChanged changed
            ? changed.Revision
            : throw new RaftPersistenceException(
                $"Another incarnation concurrently changed the snapshots of '{change.Entity}'.", RaftOutcome.Unknown)
            {
                IsConflict = true,
            };
}
