using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Raft.Collections;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Stores Data Protection keys and revocations in a replicated dictionary. It blocks because the interface is synchronous;
/// ASP.NET Core calls it only to refresh the key ring.
/// </summary>
internal sealed class DictionaryXmlRepository(IReplicatedDictionary<Guid, string> elements) : IXmlRepository
{
    public IReadOnlyCollection<XElement> GetAllElements() =>
        [.. elements.GetAllAsync().GetAwaiter().GetResult().Value.Values.Select(XElement.Parse)];

    /// <summary>
    /// Stores an element under a new GUID, because the friendly name need not be unique and nothing may be overwritten.
    /// </summary>
    public void StoreElement(XElement element, string friendlyName) =>
        elements.SetAsync(Guid.NewGuid(), element.ToString(SaveOptions.DisableFormatting)).GetAwaiter().GetResult();
}
