namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// A write-back cache of entity metadata (<see cref="EntityHead"/>) that is newer than its database row. Writing the row
/// immediately would cost one page write per event. After a crash, the cache is rebuilt from the events after
/// <see cref="StateRow.HeadsTo"/>.
/// </summary>
internal sealed class RecentHeads
{
    private Dictionary<string, EntityHead> _heads = [];

    /// <summary>The approximate memory used by the cache, in bytes.</summary>
    public long Bytes { get; private set; }

    public EntityHead? Find(string name) => _heads.GetValueOrDefault(name);

    public void Put(EntityHead head)
    {
        var count = _heads.Count;
        _heads[head.Name] = head;
        Bytes += (_heads.Count - count) * SizeOf(head.Name);
    }

    public void Remove(string name) => Bytes -= _heads.Remove(name) ? SizeOf(name) : 0;

    public RecentHeads Copy() => new() { _heads = new(_heads), Bytes = Bytes };

    /// <summary>Writes the cached entity metadata to the database in page order, and clears the cache.</summary>
    public void FlushTo(Database database)
    {
        var update = database["UPDATE entity SET last = ?, highest = ?, stretch = ? WHERE id = ?"];
        foreach (var head in _heads.Values.OrderBy(static head => head.Id))
        {
            update.With(head.Last).With(head.Highest).With(head.Stretch).With(head.Id).Run();
        }

        _heads.Clear();
        Bytes = 0;
    }

    private static int SizeOf(string name) => 180 + (2 * name.Length);
}
