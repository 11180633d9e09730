using System.Text;
using Microsoft.AspNetCore.DataProtection;
using Microsoft.AspNetCore.DataProtection.KeyManagement;
using Microsoft.AspNetCore.DataProtection.XmlEncryption;
using Microsoft.Extensions.Hosting;
using Raft.AspNetCore.DataProtection;
using Raft.Collections;

namespace Raft.Hosting;

/// <summary>Extension methods that store ASP.NET Core Data Protection keys in a Raft group.</summary>
public static class RaftDataProtectionExtensions
{
    /// <summary>
    /// Stores the key ring in a replicated dictionary, so that every process can read cookies and tokens protected by the
    /// others.
    /// </summary>
    /// <param name="builder">The builder returned by <c>AddDataProtection()</c>.</param>
    /// <param name="name">The name of the dictionary. The default is <c>data-protection</c>.</param>
    /// <param name="group">
    /// The group that stores the dictionary. This method adds it to the <c>AddRaft</c> builder. The default is
    /// <c>collections</c>.
    /// </param>
    /// <returns>The same builder, for chaining.</returns>
    /// <exception cref="ArgumentException">
    /// The name is invalid, or is already used by a dictionary in another group.
    /// </exception>
    /// <remarks>
    /// Each process picks up a new or revoked key as soon as it receives the change. The keys are cached, so a running
    /// process serves requests while the group is down, but one that starts then cannot protect or unprotect data until the group
    /// responds.
    /// <para>Every client of the group can read the dictionary. So outside Development, the host refuses to start unless you call
    /// a <c>ProtectKeysWith…</c> method, or set <see cref="KeyManagementOptions.XmlEncryptor"/> to a
    /// <see cref="NullXmlEncryptor"/>.</para>
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.Services.AddDataProtection().PersistKeysToRaft().ProtectKeysWithCertificate(certificate);
    /// </code>
    /// </example>
    public static IDataProtectionBuilder PersistKeysToRaft(
        this IDataProtectionBuilder builder,
        string name = "data-protection",
        string group = RaftDictionaryExtensions.DefaultGroup)
    {
        ArgumentNullException.ThrowIfNull(builder);
        var services = builder.Services;
        services.AddRaft(raft => raft.AddKeyedDictionary<Guid, string>(name, group));
        if (services.GetOrAddBuilder().Tool is not null)
        {
            // ASP.NET Core reads the key ring at startup, and would wait for the group.
            return builder.AddKeyManagementOptions(static options =>
            {
                options.XmlRepository = new MemoryXmlRepository();
                options.XmlEncryptor = new NullXmlEncryptor();
            });
        }

        services.AddOptions<KeyManagementOptions>().Configure<IServiceProvider>((options, provider) => options.XmlRepository =
            new DictionaryXmlRepository(
                provider.GetRequiredKeyedService<IReplicatedDictionary<Guid, string>>(name),
                provider.GetService<IHostApplicationLifetime>()));
        services.AddOptions<KeyManagementOptions>()
            .Validate<IServiceProvider>(
                static (options, provider) => options.XmlEncryptor is not null
                    || (provider.GetService<IHostEnvironment>() is { } environment && environment.IsDevelopment()),
                $"PersistKeysToRaft would store the data protection keys unencrypted in '{name}', so every client of group "
                + $"'{group}' and every reader of an export could forge cookies. Call ProtectKeysWithCertificate or another "
                + "ProtectKeysWith method. If you trust them all, call "
                + "AddKeyManagementOptions(keys => keys.XmlEncryptor = new NullXmlEncryptor())")
            .ValidateOnStart();
        services.AddSingleton<XmlKeyManager>().AddSingleton<RefreshingKeyManager>();
        services.AddSingleton<IKeyManager>(static provider => provider.GetRequiredService<RefreshingKeyManager>());
        DecryptableKeyResolver.AddTo(services);
        services.AddSingleton<KeyChangeFilter>();
        services.AddDictionaryFollower(name, group, delaysStart: false, static (provider, copy, stopping) =>
            provider.GetRequiredService<KeyChangeFilter>()
                .Update(copy.Entries.Select(static entry => Encoding.UTF8.GetString(entry.Value.Span)))
                ? provider.GetRequiredService<RefreshingKeyManager>().RefreshAsync(provider.GetDataProtector("Raft"), stopping)
                : Task.CompletedTask);
        return builder;
    }
}
