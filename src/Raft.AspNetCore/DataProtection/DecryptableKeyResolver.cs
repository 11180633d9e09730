using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.KeyManagement.Internal;

namespace Raft.AspNetCore.DataProtection;

/// <summary>
/// Chooses the default Data Protection key among those that this process can decrypt. ASP.NET Core considers only the newest
/// key, and creates another if it cannot decrypt that one. With Raft, every new key makes all processes refresh their key
/// rings, so processes with different certificates would replace each other's key forever.
/// </summary>
internal sealed partial class DecryptableKeyResolver(IDefaultKeyResolver inner, ILogger<DecryptableKeyResolver> logger)
    : IDefaultKeyResolver
{
    /// <summary>Registers this resolver as a decorator of the existing default key resolver.</summary>
    public static void AddTo(IServiceCollection services)
    {
        var registered = services.Last(static service =>
            service.ServiceType == typeof(IDefaultKeyResolver) && !service.IsKeyedService);
        services.AddSingleton<IDefaultKeyResolver>(provider => ActivatorUtilities.CreateInstance<DecryptableKeyResolver>(
            provider,
            registered.ImplementationInstance
                ?? registered.ImplementationFactory?.Invoke(provider)
                ?? ActivatorUtilities.CreateInstance(provider, registered.ImplementationType!)));
    }

    public DefaultKeyResolution ResolveDefaultKeyPolicy(DateTimeOffset now, IEnumerable<IKey> allKeys)
    {
        var keys = allKeys.ToList();
        var resolution = inner.ResolveDefaultKeyPolicy(now, keys);
        return resolution.DefaultKey is null && keys.RemoveAll(key => !key.IsRevoked && !CanDecrypt(key)) > 0
            ? inner.ResolveDefaultKeyPolicy(now, keys)
            : resolution;
    }

    [LoggerMessage(
        LogLevel.Warning,
        "Failed to decrypt data protection key {KeyId}, so this process cannot read data protected with it: {Reason} "
            + "During a certificate rollout, pass both certificates to UnprotectKeysWithAnyCertificate")]
    private static partial void LogUndecryptable(ILogger logger, Guid keyId, string reason);

    private bool CanDecrypt(IKey key)
    {
        try
        {
            return key.CreateEncryptor() is not null;
        }
        catch (Exception failure)
        {
            // Decryptors are plugins, and each has its own exception types.
            LogUndecryptable(logger, key.KeyId, failure.Message);
            return false;
        }
    }
}
