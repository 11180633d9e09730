using Raft.Actors.Serialization.Json;

namespace Raft.Actors.Typed.Tables;

/// <summary>
/// Detects changes in place without running the application's code. It keeps a shallow copy of each mutable object in a row,
/// grouped by type, so that one compiled loop compares them.
/// </summary>
/// <param name="inputs">The fields whose changes matter.</param>
internal sealed class ObjectSnapshots(IndexInputs inputs)
{
    private readonly Dictionary<ObjectLayout, Group> _groups = [];
    private readonly Dictionary<TrackedRow, List<Entry>> _entries = [];

    /// <summary>Copies a row's objects. Returns false if a change of them could go unnoticed.</summary>
    public bool TryAdd(TrackedRow row)
    {
        if (ObjectLayout.FindMutableObjects(row.Value, inputs) is not { } objects)
        {
            return false;
        }

        _entries.Add(row, objects.ConvertAll(instance => GroupOf(instance).Add(row, instance)));
        return true;
    }

    public void Remove(TrackedRow row)
    {
        if (_entries.Remove(row, out var entries))
        {
            entries.ForEach(static entry => entry.Group.Remove(entry));
        }
    }

    /// <summary>Returns the row of each object that differs from its copy.</summary>
    public List<TrackedRow> FindChanged()
    {
        var changed = new List<TrackedRow>();
        foreach (var group in _groups.Values)
        {
            group.CollectChanged(changed);
        }

        return changed;
    }

    private Group GroupOf(object instance)
    {
        var layout = ObjectLayout.Of(instance.GetType());
        if (!_groups.TryGetValue(layout, out var group))
        {
            group = new Group(layout);
            _groups.Add(layout, group);
        }

        return group;
    }

    private sealed record Entry(TrackedRow Row, Group Group)
    {
        public int Position { get; set; }
    }

    private sealed class Group(ObjectLayout layout)
    {
        private readonly List<Entry> _entries = [];
        private (object Instance, object Copy)[] _pairs = new (object, object)[4];

        public Entry Add(TrackedRow row, object instance)
        {
            if (_entries.Count == _pairs.Length)
            {
                Array.Resize(ref _pairs, 2 * _pairs.Length);
            }

            var entry = new Entry(row, this) { Position = _entries.Count };
            _pairs[entry.Position] = (instance, ValueModel.CloneMembers(instance));
            _entries.Add(entry);
            return entry;
        }

        public void Remove(Entry entry)
        {
            var last = _entries[^1];
            _pairs[entry.Position] = _pairs[last.Position];
            _entries[entry.Position] = last;
            _entries.RemoveAt(last.Position);
            last.Position = entry.Position;
        }

        public void CollectChanged(List<TrackedRow> changed)
        {
            var position = layout.FindDifferent(_pairs, 0, _entries.Count);
            while (position < _entries.Count)
            {
                changed.Add(_entries[position].Row);
                position = layout.FindDifferent(_pairs, position + 1, _entries.Count);
            }
        }
    }
}
