using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Raft.Collections;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Keys and revocations in a dictionary. It blocks, as the interface demands; ASP.NET Core calls it only to renew its key ring.
/// </summary>
internal sealed class DictionaryXmlRepository(IReplicatedDictionary<Guid, string> elements) : IXmlRepository
{
    public IReadOnlyCollection<XElement> GetAllElements() =>
        [.. elements.GetAllAsync().GetAwaiter().GetResult().Value.Values.Select(XElement.Parse)];

    /// <summary>The friendly name need not be unique, and nothing may be overwritten.</summary>
    public void StoreElement(XElement element, string friendlyName) =>
        elements.SetAsync(Guid.NewGuid(), element.ToString(SaveOptions.DisableFormatting)).GetAwaiter().GetResult();
}
