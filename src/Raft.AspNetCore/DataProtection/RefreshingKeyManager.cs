using System.Diagnostics.CodeAnalysis;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Refreshes the key ring when another process changes the keys. By default ASP.NET Core refreshes it only once a day. That
/// is not enough, because the servers of a new group all wait for the first election, find no key, and each create their own.
/// </summary>
[SuppressMessage("Design", "CA1001",
    Justification = "Key rings keep the tokens, and a CancellationTokenSource without a timer holds no resources.")]
internal sealed class RefreshingKeyManager(XmlKeyManager keys) : IKeyManager
{
    private static readonly TimeSpan PollInterval = TimeSpan.FromMilliseconds(100);

    private readonly Lock _lock = new();

    // Null until a key ring refresh has started after the last change.
    private volatile CancellationTokenSource? _expiration;

    public IReadOnlyCollection<IKey> GetAllKeys() => keys.GetAllKeys();

    public CancellationToken GetCacheExpirationToken()
    {
        lock (_lock)
        {
            return (_expiration ??= new CancellationTokenSource()).Token;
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
    /// Expires the key ring, and then uses the protector until a refresh starts. ASP.NET Core refreshes an expired ring only
    /// when it is used, and that first use still gets the old ring, so it must not be left to a user's request. The loop is
    /// needed because a refresh that started before the change may still be in progress.
    /// </summary>
    public async Task RefreshAsync(IDataProtector protector, CancellationToken stopping)
    {
        Expire();
        while (_expiration is null)
        {
            protector.Protect([0]);
            await Task.Delay(PollInterval, stopping).ConfigureAwait(false);
        }
    }

    private void Expire()
    {
        lock (_lock)
        {
            _expiration?.Cancel();
            _expiration = null;
        }
    }
}
