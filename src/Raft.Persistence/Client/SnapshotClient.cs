using Raft.Persistence.Messages;

namespace Raft.Persistence.Client;

/// <summary>
/// Saves, loads and deletes the serialized snapshots of entities, part by part. Callers must have at most one change in
/// flight per entity.
/// </summary>
/// <param name="client">The group's client.</param>
/// <param name="epoch">The <see cref="EntityEpoch"/> of the changes.</param>
internal sealed class SnapshotClient(EntityClient client, long epoch = EntityEpoch.Any)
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
    public async Task<(SnapshotHeader Header, byte[] Bytes)?> LoadAsync(string entity, SnapshotRange range) =>
        (await LoadWithEpochAsync(entity, range).ConfigureAwait(false)).Snapshot;

    /// <summary>Loads a snapshot like <see cref="LoadAsync"/>, and also returns the epoch in which it was read.</summary>
    public async Task<((SnapshotHeader Header, byte[] Bytes)? Snapshot, long Epoch)> LoadWithEpochAsync(
        string entity, SnapshotRange range)
    {
        var deadline = client.Now + client.Settings.ReadTimeout;
        var find = new FindSnapshot(ValidateEntity(entity), range);
        while (true)
        {
            var (found, foundIn) = await client.ReadWithEpochAsync<EntityResult>(find, deadline).ConfigureAwait(false);
            if (found is not SnapshotPart first)
            {
                return (null, foundIn);
            }

            if (await ReadPartsAsync(entity, first, foundIn).ConfigureAwait(false) is { } bytes)
            {
                return ((first.Header, bytes), foundIn);
            }
        }
    }

    private static string ValidateEntity(string entity) => EntityLimits.ProblemOfEntity(entity) is { } problem
        ? throw new RaftPersistenceException($"The group cannot store this entity: {problem}.")
        : entity;

    /// <summary>
    /// Reads the remaining parts of a snapshot. Returns null if it was replaced or deleted in the meantime.
    /// </summary>
    private async Task<byte[]?> ReadPartsAsync(string entity, SnapshotPart first, long foundIn)
    {
        using var bytes = new MemoryStream();
        bytes.Write(first.Bytes.Span);
        for (var part = 1; part < first.Header.Parts; part++)
        {
            var read = new ReadSnapshotPart(entity, first.Header.Number, first.Stamp, part);
            var (found, readIn) = await client.ReadWithEpochAsync<EntityResult>(read).ConfigureAwait(false);

            // A restored group issues the same stamps again, to other snapshots.
            if (found is not SnapshotPart next || readIn != foundIn)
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
        await client.ApplyAsync<EntityResult>(change with { Epoch = epoch }, deadline).ConfigureAwait(false)
            is SnapshotsChanged changed
            ? changed.Revision
            : throw new RaftPersistenceException(
                $"Another incarnation concurrently changed the snapshots of '{change.Entity}'.", RaftOutcome.Unknown)
            {
                IsConflict = true,
            };
}
