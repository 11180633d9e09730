using Raft.Hosting.Entities;
using Raft.Persistence.Messages;
using Raft.Persistence.Store;
using Raft.Persistence.Transfer;

namespace Raft.Persistence.Inspection;

/// <summary>
/// Shows the entities in the blocks of a backup, which must be added in order. It keeps only the selected entities' IDs, and the
/// headers of their snapshots.
/// </summary>
/// <param name="onlyEntity">The persistence ID to select; null for all.</param>
internal sealed class BackupInspector(string? onlyEntity)
{
    private readonly Dictionary<long, string> _names = [];
    private readonly Dictionary<long, SnapshotRow> _snapshots = [];

    public bool HasFoundEntity => _names.Count > 0;

    /// <summary>
    /// Returns the <see cref="EntityInfo"/>, <see cref="EntitySnapshotInfo"/> and <see cref="EventInfo"/> items of a block.
    /// </summary>
    /// <exception cref="InvalidDataException">The block has another format.</exception>
    public List<object> Add(ReadOnlyMemory<byte> block)
    {
        var views = new List<object>();
        var reader = TransferFormat.Open(block);
        while (reader.Remaining > 0)
        {
            switch (TransferFormat.Read(ref reader))
            {
                case EntityHead head when head.Name != ImportMarker.Entity && (onlyEntity is null || head.Name == onlyEntity):
                    _names[head.Id] = head.Name;
                    views.Add(new EntityInfo(head.Name, head.Highest, head.DeletedTo));
                    break;
                case SnapshotRow row when _names.ContainsKey(row.Entity):
                    _snapshots[row.Stamp] = row;
                    break;
                case PartRow { Part: 0 } part when _snapshots.Remove(part.Snapshot, out var snapshot):
                    views.Add(EntityViews.Of(_names[snapshot.Entity], snapshot.Header, part.Bytes.Span));
                    break;
                case EventRow row when _names.TryGetValue(row.Entity, out var name):
                    views.Add(EntityViews.Of(new StoredEvent(row.Position, name, row.Writer, row.Data)));
                    break;
            }
        }

        return views;
    }
}
