using System.Xml.Linq;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Decides whether a change to the stored Data Protection keys requires a key ring refresh. Keys that were already revoked
/// when they were created are ignored, to prevent an endless loop: while the date passed to <c>RevokeAllKeys</c> is in the
/// future (as it is for a process whose clock is behind), each refresh creates such a key.
/// </summary>
internal sealed class KeyChangeFilter
{
    private HashSet<string>? _relevant;

    /// <summary>
    /// Records the stored XML elements, and returns whether they have changed since the last call, ignoring keys created
    /// before the latest <c>RevokeAllKeys</c> date.
    /// </summary>
    public bool Update(IEnumerable<string> stored)
    {
        var elements = stored.Select(static xml => (Xml: xml, Parsed: XElement.Parse(xml))).ToList();
        var revokedBefore = elements
            .Where(static element => (string?)element.Parsed.Element("key")?.Attribute("id") == "*")
            .Max(static element => (DateTimeOffset?)element.Parsed.Element("revocationDate"));
        var previous = _relevant;
        _relevant =
        [
            .. elements.Where(element => !((DateTimeOffset?)element.Parsed.Element("creationDate") < revokedBefore))
                .Select(static element => element.Xml),
        ];
        return previous is null || !previous.SetEquals(_relevant);
    }
}
