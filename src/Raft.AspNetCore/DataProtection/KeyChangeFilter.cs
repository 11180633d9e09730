using System.Xml.Linq;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Decides which changes of the stored keys refresh the key ring. A key that was revoked from its creation does not. While the
/// date of <c>RevokeAllKeys</c> is in the future, as it is for a process whose clock is behind, each refresh creates such a key,
/// which would trigger the next refresh.
/// </summary>
internal sealed class KeyChangeFilter
{
    private HashSet<string>? _relevant;

    /// <summary>Records the stored elements, and returns whether they differ from the previous ones in a relevant way.</summary>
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
