using Raft.Tables.Formats;

namespace Raft.Tables.Inspection;

/// <summary>Collects a page within its limits. An item that exceeds the size limit gets a page of its own.</summary>
internal sealed class PageBuilder(int maxItems, long maxBytes)
{
    private readonly List<RawJson> _items = [];
    private long _bytes;

    public bool TryAdd(object item)
    {
        var json = DataFormat.Write(item);
        if (_items.Count > 0 && (_items.Count >= maxItems || _bytes + json.Length > maxBytes))
        {
            return false;
        }

        _items.Add(RawJson.Of(json));
        _bytes += json.Length;
        return true;
    }

    public byte[] Write(byte[]? next, LogReach? reach = null) =>
        DataFormat.Write(new DataPage<RawJson>(_items, next) { Reach = reach });
}
