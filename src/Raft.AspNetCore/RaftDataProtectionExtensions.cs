using System.Text;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Raft.AspNetCore.DataProtection;
using Raft.Collections;

namespace Raft.AspNetCore;

/// <summary>ASP.NET Core's data protection keys in a Raft group.</summary>
public static class RaftDataProtectionExtensions
{
    /// <summary>
    /// Keeps the keys in a replicated dictionary, so that each process reads the others' cookies and tokens. Every process takes
    /// up a new or revoked key as soon as it hears of it. The keys are not encrypted unless you add <c>ProtectKeysWith…</c>.
    /// </summary>
    /// <param name="builder">What <c>AddDataProtection()</c> returns.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <param name="group">The group that holds it; see <see cref="CollectionsHostingExtensions"/>.</param>
    /// <exception cref="ArgumentException">The name is not allowed, or is that of a dictionary in another group.</exception>
    public static IDataProtectionBuilder PersistKeysToRaft(
        this IDataProtectionBuilder builder,
        string name = "data-protection",
        string group = CollectionsHostingExtensions.DefaultGroup)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services;
        CollectionsHostingExtensions.AddByName<Guid, string>(services, name, group);
        services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, provider) => options.XmlRepository =
            new DictionaryXmlRepository(provider.GetRequiredKeyedService<IReplicatedDictionary<Guid, string>>(name)));
        services.AddSingleton<XmlKeyManager>().AddSingleton<WatchfulKeyManager>();
        services.AddSingleton<IKeyManager>(static provider => provider.GetRequiredService<WatchfulKeyManager>());
        DecryptableKeyResolver.AddTo(services);
        services.AddSingleton<KeyChangeFilter>();
        CollectionsHostingExtensions.Follow(services, name, group, holdsUpStart: false, static (provider, copy, stopping) =>
            provider.GetRequiredService<KeyChangeFilter>()
                .Update(copy.Entries.Select(static entry => Encoding.UTF8.GetString(entry.Value.Span)))
                ? provider.GetRequiredService<WatchfulKeyManager>().RefreshAsync(provider.GetDataProtector("Raft"), stopping)
                : Task.CompletedTask);
        return builder;
    }
}
