using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.DependencyInjection.Extensions;
using Microsoft.Extensions.Logging;
using Microsoft.Extensions.Options;
using Raft.Collections;
using Raft.Hosting.Dictionaries;

namespace Raft.Hosting;

/// <summary>Adds replicated dictionaries to a <see cref="RaftBuilder"/>, and gets them from its runtime.</summary>
public static class RaftDictionaryExtensions
{
    internal const string DefaultGroup = "collections";

    /// <summary>
    /// Adds a replicated dictionary that all processes share (docs/guide/collections.md). Inject
    /// <see cref="IReplicatedDictionary{TKey, TValue}"/>. If several dictionaries have the same key and value types, use the
    /// name as the service key.
    /// </summary>
    /// <param name="raft">The builder.</param>
    /// <param name="name">The dictionary's name. It must not be empty or contain <c>/</c>.</param>
    /// <param name="group">
    /// The group that stores the dictionary. This method adds the group, and several dictionaries may share it.
    /// </param>
    /// <exception cref="ArgumentException">A name is invalid or already in use.</exception>
    /// <exception cref="NotSupportedException">The key or value type is not supported.</exception>
    public static RaftBuilder AddDictionary<TKey, TValue>(
        this RaftBuilder raft, string name, string group = DefaultGroup)
        where TKey : notnull
        where TValue : notnull
    {
        ArgumentNullException.ThrowIfNull(raft);
        raft.AddKeyedDictionary<TKey, TValue>(name, group);
        raft.Services?.AddUnkeyedDictionary<TKey, TValue>(name);
        if (typeof(TKey) == typeof(string) && typeof(TValue) == typeof(long))
        {
            raft.Services?.AddRateLimitSupport();
        }

        return raft;
    }

    /// <summary>
    /// Adds a replicated dictionary of strings as a source of the host's configuration, with keys such as
    /// <c>Shop:Discount</c>. <c>IOptionsMonitor</c> reports each change in every process. To write a setting, inject
    /// <c>IReplicatedDictionary&lt;string, string&gt;</c> with the name as the service key (docs/guide/aspnet-core.md).
    /// </summary>
    /// <param name="raft">The builder.</param>
    /// <param name="configuration">The host's configuration. Sources that you add later take precedence.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <param name="optional">
    /// If <see langword="false"/> (the default), hosted services start only after the dictionary has been read. If
    /// <see langword="true"/>, the host starts immediately with the values of its other sources.
    /// </param>
    /// <param name="group">The group that stores the dictionary.</param>
    /// <exception cref="ArgumentException">A name is invalid or already in use.</exception>
    /// <exception cref="InvalidOperationException">The builder was not created by <c>AddRaft</c>.</exception>
    /// <remarks>
    /// If a key is removed, the other sources apply again. During an outage, each process keeps its last settings.
    /// <c>IOptions&lt;T&gt;.Value</c> has the shared settings once the dictionary has been read, but does not follow later
    /// changes. With <c>Raft:ReadyBeforeBootstrap</c>, the start does not wait for a group that does not serve yet.
    /// <para>A key that differs from another only in case is refused, because .NET's configuration cannot tell them apart. If two
    /// are written at the same moment, the first in ordinal order wins, and an error is logged.</para>
    /// </remarks>
    public static RaftBuilder AddSharedSettings(
        this RaftBuilder raft,
        IConfigurationBuilder configuration,
        string name = "settings",
        bool optional = false,
        string group = DefaultGroup)
    {
        ArgumentNullException.ThrowIfNull(raft);
        ArgumentNullException.ThrowIfNull(configuration);
        var services = raft.RequireServices(nameof(AddSharedSettings));
        raft.AddKeyedDictionary<string, string>(name, group);
        raft.SharedSettingsNames.Add(name);
        var source = new ReplicatedConfigurationProvider();
        configuration.Add(source);
        services.AddSingleton(source).Replace(ServiceDescriptor.Singleton(typeof(IOptions<>), typeof(SharedSettingsOptions<>)));
        services.Replace(ServiceDescriptor.Transient(typeof(IOptionsFactory<>), typeof(SharedSettingsFactory<>)));
        services.TryAddSingleton(provider => new RenamedSettings(provider, services));
        services.AddDictionaryFollower(name, group, delaysStart: !optional, (provider, copy, _) =>
        {
            source.Replace(copy, provider.GetRequiredService<ILogger<ReplicatedConfigurationProvider>>());
            return Task.CompletedTask;
        });
        return raft;
    }

    /// <summary>Returns a dictionary that was added with <c>AddDictionary</c>.</summary>
    /// <param name="runtime">The runtime.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <exception cref="InvalidOperationException">The builder has no such dictionary.</exception>
    public static IReplicatedDictionary<TKey, TValue> GetDictionary<TKey, TValue>(this RaftRuntime runtime, string name)
        where TKey : notnull
        where TValue : notnull
    {
        ArgumentNullException.ThrowIfNull(runtime);
        return new ReplicatedDictionary<TKey, TValue>(runtime.ClientOfDictionary(name), name)
        {
            HoldsSettings = runtime.Builder.SharedSettingsNames.Contains(name),
            CheckGroup = runtime.LocationOfDictionary(name) is { } location ? location.RequireAsync : null,
        };
    }
}
