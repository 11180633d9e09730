using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Renews the key ring when another process has changed the keys. ASP.NET Core by itself looks once a day. But the servers of a
/// new group all wait for the first election, find no key, and each makes its own.
/// </summary>
[SuppressMessage("Design", "CA1001", Justification = "Key rings keep the tokens, and a source without a timer holds nothing.")]
internal sealed class WatchfulKeyManager(XmlKeyManager keys) : IKeyManager
{
    private static readonly TimeSpan Pause = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();

    // Null while no key ring has been begun since the last change.
    private volatile CancellationTokenSource? _fresh;

    public IReadOnlyCollection<IKey> GetAllKeys() => keys.GetAllKeys();

    public CancellationToken GetCacheExpirationToken()
    {
        lock (_lock)
        {
            return (_fresh ??= new CancellationTokenSource()).Token;
        }
    }

    public IKey CreateNewKey(DateTimeOffset activationDate, DateTimeOffset expirationDate)
    {
        var key = keys.CreateNewKey(activationDate, expirationDate);
        Expire();
        return key;
    }

    public void RevokeKey(Guid keyId, string? reason = null)
    {
        keys.RevokeKey(keyId, reason);
        Expire();
    }

    public void RevokeAllKeys(DateTimeOffset revocationDate, string? reason = null)
    {
        keys.RevokeAllKeys(revocationDate, reason);
        Expire();
    }

    /// <summary>
    /// Only a use renews an expired key ring, and that use still gets the old one. So this makes the use, and not a user's
    /// request. It takes a second one if a renewal from before the change is under way.
    /// </summary>
    public async Task RefreshAsync(IDataProtector protector, CancellationToken stopping)
    {
        Expire();
        while (_fresh is null)
        {
            protector.Protect([0]);
            await Task.Delay(Pause, stopping).ConfigureAwait(false);
        }
    }

    private void Expire()
    {
        lock (_lock)
        {
            _fresh?.Cancel();
            _fresh = null;
        }
    }
}
