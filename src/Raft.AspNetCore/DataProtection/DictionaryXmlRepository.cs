using System.Xml.Linq;
using Microsoft.AspNetCore.DataProtection.Repositories;
using Microsoft.Extensions.Hosting;
using Raft.Collections;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Stores Data Protection keys and revocations in a replicated dictionary. It blocks because the interface is synchronous;
/// ASP.NET Core calls it only to refresh the key ring.
/// </summary>
internal sealed class DictionaryXmlRepository(IReplicatedDictionary<Guid, string> elements, IHostApplicationLifetime? lifetime)
    : IXmlRepository
{
    // The first read blocks the host's start, which a stop must end. Later, requests need their keys while the host stops.
    private CancellationToken Cancellation =>
        lifetime is { ApplicationStarted.IsCancellationRequested: false } ? lifetime.ApplicationStopping : CancellationToken.None;

    public IReadOnlyCollection<XElement> GetAllElements() =>
        [.. elements.GetAllAsync(cancellationToken: Cancellation).GetAwaiter().GetResult().Value.Values.Select(XElement.Parse)];

    /// <summary>
    /// Stores an element under a new GUID, because the friendly name need not be unique and nothing may be overwritten.
    /// </summary>
    public void StoreElement(XElement element, string friendlyName) =>
        elements.SetAsync(Guid.NewGuid(), element.ToString(SaveOptions.DisableFormatting)).GetAwaiter().GetResult();
}
