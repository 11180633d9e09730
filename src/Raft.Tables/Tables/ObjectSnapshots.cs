namespace Raft.Tables.Tables;

/// <summary>
/// Detects changes in place without running the application's code. It remembers the mutable fields of each object in a row,
/// grouped by field, so that one compiled loop compares them.
/// </summary>
/// <param name="inputs">The fields whose changes matter.</param>
internal sealed class ObjectSnapshots(IndexInputs inputs)
{
    private readonly Dictionary<ObjectLayout.Probe, Group> _groups = new(ReferenceEqualityComparer.Instance);
    private readonly Dictionary<TrackedRow, List<Entry>> _entries = [];

    /// <summary>Copies a row's objects. Returns false if a change of them could go unnoticed.</summary>
    public bool TryAdd(TrackedRow row)
    {
        if (ObjectLayout.FindMutableObjects(row.Value, inputs) is not { } objects)
        {
            return false;
        }

        var entries = from instance in objects
                      from probe in ObjectLayout.Of(instance.GetType()).GetProbes(inputs)
                      select GroupOf(probe).Add(row, instance);
        _entries.Add(row, [.. entries]);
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

    private Group GroupOf(ObjectLayout.Probe probe)
    {
        if (!_groups.TryGetValue(probe, out var group))
        {
            group = new Group(probe);
            _groups.Add(probe, group);
        }

        return group;
    }

    private sealed record Entry(TrackedRow Row, Group Group)
    {
        public int Position { get; set; }
    }

    private sealed class Group(ObjectLayout.Probe probe)
    {
        private readonly List<Entry> _entries = [];
        private Array _owners = Array.CreateInstance(probe.OwnerType, 4);
        private Array _values = Array.CreateInstance(probe.ValueType, 4);

        public Entry Add(TrackedRow row, object instance)
        {
            if (_entries.Count == _owners.Length)
            {
                _owners = Grow(_owners);
                _values = Grow(_values);
            }

            var entry = new Entry(row, this) { Position = _entries.Count };
            _owners.SetValue(instance, entry.Position);
            _values.SetValue(probe.Read(instance), entry.Position);
            _entries.Add(entry);
            return entry;
        }

        public void Remove(Entry entry)
        {
            var last = _entries[^1];
            Array.Copy(_owners, last.Position, _owners, entry.Position, length: 1);
            Array.Copy(_values, last.Position, _values, entry.Position, length: 1);
            _entries[entry.Position] = last;
            _entries.RemoveAt(last.Position);
            last.Position = entry.Position;
        }

        public void CollectChanged(List<TrackedRow> changed)
        {
            var findChanged = probe.FindChanged.Value;
            var position = findChanged(_owners, _values, 0, _entries.Count);
            while (position < _entries.Count)
            {
                changed.Add(_entries[position].Row);
                position = findChanged(_owners, _values, position + 1, _entries.Count);
            }
        }

        private static Array Grow(Array items)
        {
            var larger = Array.CreateInstanceFromArrayType(items.GetType(), 2 * items.Length);
            items.CopyTo(larger, 0);
            return larger;
        }
    }
}
