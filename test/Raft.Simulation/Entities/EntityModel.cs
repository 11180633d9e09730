using Raft.Persistence.Messages;
using Raft.Persistence.Store;

namespace Raft.Simulation.Entities;

/// <summary>
/// A reference model of the entity commands, built on lists that retain every event. It shares no code with the real
/// implementation.
/// </summary>
internal sealed class EntityModel
{
    private readonly Dictionary<string, Entity> _entities = [];
    private long _position;
    private long _term = TermGap.FirstTerm;

    /// <summary>All events by position, including deleted ones.</summary>
    public List<StoredEvent> Events { get; } = [];

    public Entity this[string name] => _entities.TryGetValue(name, out var entity) ? entity : _entities[name] = new Entity();

    /// <summary>Compares events by content, because record equality compares arrays by reference.</summary>
    public static bool AreEqual(IEnumerable<StoredEvent> one, IEnumerable<StoredEvent> other) =>
        EntityCodec.Encode(new EventPage([.. one], 0, 0)).SequenceEqual(EntityCodec.Encode(new EventPage([.. other], 0, 0)));

    public bool IsDeleted(StoredEvent stored) => stored.Data.Number <= this[stored.Entity].DeletedTo;

    public void EnterTerm(long term)
    {
        _position += Math.Clamp(term - _term, 0, TermGap.MaxTerms) * TermGap.OffsetsPerTerm;
        _term = Math.Max(_term, term);
    }

    public EntityResult Apply(EntityCommand command) => command switch
    {
        AppendEvents append => new EventsAppended([.. append.Writes.Select(Write)]),
        DeleteEvents delete => this[delete.Entity].Delete(delete.To),
        SnapshotChange change => this[change.Entity].Change(change),
        _ => throw new ArgumentException($"The model does not support {command.GetType().Name}.", nameof(command)),
    };

    private WriteResult Write(EntityWrite write)
    {
        var (entity, last) = (this[write.Entity], write.Events[^1].Number);
        if (entity.Highest == write.After)
        {
            entity.Writes.Add((write.Writer, last));
            foreach (var data in write.Events)
            {
                Events.Add(new StoredEvent(++_position, write.Entity, write.Writer, data));
                entity.Events.Add(Events[^1]);
            }
        }

        var status = entity.Writes.Contains((write.Writer, last)) ? EntityWriteStatus.Stored : EntityWriteStatus.Refused;
        return new WriteResult(last <= entity.DeletedTo ? EntityWriteStatus.Unknown : status, entity.Highest);
    }

    internal sealed class Entity
    {
        private readonly List<Guid> _changes = [];
        private List<SaveSnapshotPart> _parts = [];

        public List<StoredEvent> Events { get; } = [];

        public HashSet<(string Writer, long Last)> Writes { get; } = [];

        /// <summary>The snapshots, each as a list of its parts.</summary>
        public List<List<SaveSnapshotPart>> Snapshots { get; } = [];

        public long Highest => Events is [.., var last] ? last.Data.Number : 0;

        public long DeletedTo { get; private set; }

        public long Revision => _changes.Count;

        public bool Exists => Highest + Revision > 0;

        public EntityState Delete(long to) => new(Highest, DeletedTo = Math.Clamp(to, DeletedTo, Highest), Revision);

        public EntityResult Change(SnapshotChange change)
        {
            switch (change)
            {
                case { } when change.Revision == Revision - 1 && _changes[^1] == change.Change:
                    return new SnapshotsChanged(Revision);
                case { } when change.Revision != Revision:
                case SaveSnapshotPart { Part: > 0 } next when next.Part != _parts.Count || next.Change != _parts[0].Change:
                    return new RevisionOutdated(Revision);
                case SaveSnapshotPart save:
                    _parts = [.. _parts.Take(save.Part), save];
                    if (_parts.Count == save.Header.Parts)
                    {
                        Snapshots.RemoveAll(parts => parts[0].Header.Number == save.Header.Number);
                        Snapshots.Add(_parts);
                        _parts = [];
                    }

                    break;
                case DeleteSnapshotRange delete when Exists:
                    Snapshots.RemoveAll(parts => delete.Range.Contains(parts[0].Header));
                    _parts = [];
                    break;
                default:
                    return new SnapshotsChanged(0);
            }

            _changes.Add(change.Change);
            return new SnapshotsChanged(Revision);
        }
    }
}
