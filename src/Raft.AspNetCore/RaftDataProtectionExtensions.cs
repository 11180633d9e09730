using System.Text;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Raft.AspNetCore.DataProtection;
using Raft.Collections;
using Raft.Hosting;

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
    /// <param name="group">The group that holds it, which this call adds to the builder of <c>AddRaft</c>.</param>
    /// <exception cref="ArgumentException">The name is not allowed, or is that of a dictionary in another group.</exception>
    public static IDataProtectionBuilder PersistKeysToRaft(
        this IDataProtectionBuilder builder,
        string name = "data-protection",
        string group = RaftBuilder.DefaultDictionaryGroup)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services;
        services.AddRaft(raft => raft.AddKeyedDictionary<Guid, string>(name, group));
        services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, provider) => options.XmlRepository =
            new DictionaryXmlRepository(provider.GetRequiredKeyedService<IReplicatedDictionary<Guid, string>>(name)));
        services.AddSingleton<XmlKeyManager>().AddSingleton<WatchfulKeyManager>();
        services.AddSingleton<IKeyManager>(static provider => provider.GetRequiredService<WatchfulKeyManager>());
        DecryptableKeyResolver.AddTo(services);
        services.AddSingleton<KeyChangeFilter>();
        services.AddDictionaryFollower(name, group, delaysStart: false, static (provider, copy, stopping) =>
            provider.GetRequiredService<KeyChangeFilter>()
                .Update(copy.Entries.Select(static entry => Encoding.UTF8.GetString(entry.Value.Span)))
                ? provider.GetRequiredService<WatchfulKeyManager>().RefreshAsync(provider.GetDataProtector("Raft"), stopping)
                : Task.CompletedTask);
        return builder;
    }
}
