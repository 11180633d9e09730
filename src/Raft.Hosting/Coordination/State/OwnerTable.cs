namespace Raft.Coordination.State;

/// <summary>The owners that live, and which of them expires next.</summary>
internal sealed class OwnerTable
{
    private readonly SortedSet<(long ExpiresAt, string Name)> _byExpiry;
    private ImmutableSortedDictionary<string, Owner> _owners;

    /// <summary>Makes a table of owners that a snapshot held, or of none.</summary>
    public OwnerTable(ImmutableSortedDictionary<string, Owner>? owners = null)
    {
        _owners = owners ?? ImmutableSortedDictionary.Create<string, Owner>(StringComparer.Ordinal);
        _byExpiry = new(
            _owners.Select(static owner => (owner.Value.ExpiresAt, owner.Key)),
            Comparer<(long ExpiresAt, string Name)>.Create(static (one, other) => one.ExpiresAt != other.ExpiresAt
                ? one.ExpiresAt.CompareTo(other.ExpiresAt)
                : string.CompareOrdinal(one.Name, other.Name)));
    }

    /// <summary>All of them, as they are now.</summary>
    public ImmutableSortedDictionary<string, Owner> All => _owners;

    public int Count => _owners.Count;

    public Owner? Find(string name) => _owners.GetValueOrDefault(name);

    /// <summary>Adds an owner, or replaces what is known of it.</summary>
    public void Set(string name, Owner owner)
    {
        if (_owners.TryGetValue(name, out var known))
        {
            _byExpiry.Remove((known.ExpiresAt, name));
        }

        _owners = _owners.SetItem(name, owner);
        _byExpiry.Add((owner.ExpiresAt, name));
    }

    public void Remove(string name)
    {
        if (_owners.TryGetValue(name, out var known))
        {
            _byExpiry.Remove((known.ExpiresAt, name));
            _owners = _owners.Remove(name);
        }
    }

    /// <summary>Forgets the older half of the owners that have nothing and are only remembered.</summary>
    public void MakeRoom()
    {
        var remembered = _owners
            .Where(static owner => owner.Value is { RememberedUntil: > 0, Resources.IsEmpty: true })
            .OrderBy(static owner => owner.Value.RememberedUntil)
            .ToArray();
        foreach (var owner in remembered.Take((remembered.Length + 1) / 2))
        {
            Remove(owner.Key);
        }
    }

    /// <summary>When the next owner's time is over; null if there is none.</summary>
    public long? NextExpiry => _byExpiry.Count > 0 ? _byExpiry.Min.ExpiresAt : null;

    /// <summary>An owner whose time is over; null if there is none.</summary>
    public string? NextExpired(long now) => _byExpiry.Count > 0 && _byExpiry.Min.ExpiresAt <= now ? _byExpiry.Min.Name : null;
}
