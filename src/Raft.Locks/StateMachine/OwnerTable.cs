namespace Raft.Locks.StateMachine;

/// <summary>The registered owners, indexed by name and by expiry time.</summary>
internal sealed class OwnerTable
{
    private readonly SortedSet<(long ExpiresAt, string Name)> _byExpiry;
    private ImmutableSortedDictionary<string, Owner> _owners;

    /// <summary>Creates a table with the owners from a snapshot, or an empty one.</summary>
    public OwnerTable(ImmutableSortedDictionary<string, Owner>? owners = null)
    {
        _owners = owners ?? ImmutableSortedDictionary.Create<string, Owner>(StringComparer.Ordinal);
        _byExpiry = new(
            _owners.Select(static owner => (owner.Value.ExpiresAt, owner.Key)),
            Comparer<(long ExpiresAt, string Name)>.Create(static (left, right) => left.ExpiresAt != right.ExpiresAt
                ? left.ExpiresAt.CompareTo(right.ExpiresAt)
                : string.CompareOrdinal(left.Name, right.Name)));
    }

    /// <summary>An immutable view of the current owners.</summary>
    public ImmutableSortedDictionary<string, Owner> All => _owners;

    public int Count => _owners.Count;

    public Owner? Find(string name) => _owners.GetValueOrDefault(name);

    /// <summary>Adds or replaces an owner.</summary>
    public void Set(string name, Owner owner)
    {
        if (_owners.TryGetValue(name, out var existing))
        {
            _byExpiry.Remove((existing.ExpiresAt, name));
        }

        _owners = _owners.SetItem(name, owner);
        _byExpiry.Add((owner.ExpiresAt, name));
    }

    public void Remove(string name)
    {
        if (_owners.TryGetValue(name, out var existing))
        {
            _byExpiry.Remove((existing.ExpiresAt, name));
            _owners = _owners.Remove(name);
        }
    }

    /// <summary>Evicts the older half of the retained owners that have no permits or queued claims.</summary>
    public void EvictIdle()
    {
        var idle = _owners
            .Where(static owner => owner.Value is { RememberedUntil: > 0, Resources.IsEmpty: true })
            .OrderBy(static owner => owner.Value.RememberedUntil)
            .ToArray();
        foreach (var owner in idle.Take((idle.Length + 1) / 2))
        {
            Remove(owner.Key);
        }
    }

    /// <summary>The earliest expiry time; null if there are no owners.</summary>
    public long? NextExpiry => _byExpiry.Count > 0 ? _byExpiry.Min.ExpiresAt : null;

    /// <summary>Returns the name of an expired owner; null if there is none.</summary>
    public string? NextExpired(long now) => _byExpiry.Count > 0 && _byExpiry.Min.ExpiresAt <= now ? _byExpiry.Min.Name : null;
}
