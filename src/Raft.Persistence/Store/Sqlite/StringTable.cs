using Raft.Actors.Protocol.Primitives;

namespace Raft.Persistence.Store.Sqlite;

/// <summary>
/// Interns manifests and tags as integer IDs, with a bounded cache. IDs are local to this server and never change once
/// committed. The empty string has ID 0.
/// </summary>
internal sealed class StringTable(Database database)
{
    private const int MaxCachedBytes = 2 * 1024 * 1024;

    private readonly Dictionary<string, long> _ids = [];
    private readonly Dictionary<long, string> _strings = [];
    private int _cachedBytes;

    /// <summary>Decodes the string IDs in an event's <c>tags</c> column.</summary>
    public static List<long> Unpack(ReadOnlySpan<byte> packed)
    {
        var ids = new List<long>();
        for (var reader = WireReader.FromSpan(packed); reader.Remaining > 0;)
        {
            ids.Add(reader.Index());
        }

        return ids;
    }

    public byte[] Pack(ImmutableArray<string> tags)
    {
        if (tags.IsEmpty)
        {
            return [];
        }

        var writer = new WireWriter(tags.Length);
        foreach (var tag in tags)
        {
            writer.Index(FindOrAdd(tag));
        }

        return writer.ToArray();
    }

    public long? Find(string text)
    {
        if (text.Length == 0)
        {
            return 0;
        }

        if (_ids.TryGetValue(text, out var cached))
        {
            return cached;
        }

        if (database["SELECT id FROM word WHERE text = ?"].With(text).Scalar() is { } id)
        {
            return AddToCache(id, text);
        }

        return null;
    }

    public long FindOrAdd(string text)
    {
        if (Find(text) is { } id)
        {
            return id;
        }

        database["INSERT INTO word (text) VALUES (?)"].With(text).Run();
        return AddToCache(database.LastRowId, text);
    }

    public string GetString(long id)
    {
        if (id == 0)
        {
            return string.Empty;
        }

        if (!_strings.TryGetValue(id, out var text))
        {
            using var row = database["SELECT text FROM word WHERE id = ?"].With(id);
            row.Expect("a manifest or a tag");
            AddToCache(id, text = row.Text(0));
        }

        return text;
    }

    public void ClearCache()
    {
        _ids.Clear();
        _strings.Clear();
        _cachedBytes = 0;
    }

    private long AddToCache(long id, string text)
    {
        if (_cachedBytes > MaxCachedBytes)
        {
            ClearCache();
        }

        (_ids[text], _strings[id]) = (id, text);
        _cachedBytes += 100 + (2 * text.Length);
        return id;
    }
}
