namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// The heads that are ahead of their rows. Writing each at once would cost a page per event. Nothing is lost with them: the
/// events above <see cref="StateRow.HeadsTo"/> give them back.
/// </summary>
internal sealed class RecentHeads
{
    private Dictionary<string, EntityHead> _heads = [];

    /// <summary>Their memory, roughly.</summary>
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

    /// <summary>Writes them in the order of the table's pages, and forgets them.</summary>
    public void MoveTo(Database database)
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
