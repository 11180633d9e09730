using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;
using Raft.Actors.Client;
using Raft.Collections.Client;
using Raft.Collections.Hosting;
using Raft.Collections.KeyValue;
using Raft.Hosting;

namespace Raft.Collections;

/// <summary>
/// Dictionaries in a host. The first call that names a group runs this process's server of it, as the configuration's section
/// <c>Raft</c> says; unless the services have a client of that group already (<c>AddRaftClient(group)</c>), or a
/// partitioned state of that name (docs/partitions.md).
/// </summary>
public static class CollectionsHostingExtensions
{
    /// <summary>The group that holds the dictionaries unless you name another.</summary>
    public const string DefaultGroup = ConfiguredGroups.Collections;

    /// <summary>
    /// Lets an <see cref="IReplicatedDictionary{TKey, TValue}"/> be injected. If several have the same types, inject each by its
    /// name: <c>[FromKeyedServices("prices")]</c>.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="name">Tells dictionaries apart. Not empty, and without <c>/</c>.</param>
    /// <param name="group">The group that holds it.</param>
    /// <exception cref="ArgumentException">The name is not allowed, or is that of a dictionary in another group.</exception>
    /// <exception cref="NotSupportedException">The type of the keys or of the values is not allowed.</exception>
    public static IServiceCollection AddReplicatedDictionary<TKey, TValue>(
        this IServiceCollection services, string name, string group = DefaultGroup)
        where TKey : notnull
        where TValue : notnull
    {
        AddByName<TKey, TValue>(services, name, group);
        services.AddSingleton(new Candidate<TKey, TValue>(name));
        return services.AddSingleton(static provider =>
        {
            var names = provider.GetServices<Candidate<TKey, TValue>>().Select(static one => one.Name).Distinct().ToArray();
            return names is [var only]
                ? provider.GetRequiredKeyedService<IReplicatedDictionary<TKey, TValue>>(only)
                : throw new InvalidOperationException(
                    $"The dictionaries {string.Join(", ", names)} have the same types; "
                    + $"say which you mean: [FromKeyedServices(\"{names[0]}\")].");
        });
    }

    /// <summary>
    /// Lays a dictionary of texts over the configuration, with keys such as <c>Shop:Discount</c>. <c>IOptionsMonitor</c> sees a
    /// change in every process. To write, inject <c>IReplicatedDictionary&lt;string, string&gt;</c> by the name.
    /// </summary>
    /// <param name="builder">The host's builder. Sources that you add later win over this one.</param>
    /// <param name="name">The dictionary's name.</param>
    /// <param name="optional">False: no hosted service starts until the group has answered. True: the host starts at once with
    /// what its other sources say.</param>
    /// <param name="group">The group that holds it.</param>
    /// <exception cref="ArgumentException">The name is not allowed, or is that of a dictionary in another group.</exception>
    public static IHostApplicationBuilder AddReplicatedConfiguration(
        this IHostApplicationBuilder builder, string name = "settings", bool optional = false, string group = DefaultGroup)
    {
        ArgumentNullException.ThrowIfNull(builder);
        AddByName<string, string>(builder.Services, name, group);
        var source = new ReplicatedConfigurationProvider();
        builder.Configuration.Add(source);
        Follow(builder.Services, name, group, holdsUpStart: !optional, (_, copy, _) =>
        {
            source.Replace(copy);
            return Task.CompletedTask;
        });
        return builder;
    }

    internal static void AddByName<TKey, TValue>(IServiceCollection services, string name, string group)
        where TKey : notnull
        where TValue : notnull
    {
        var format = new DictionaryFormat<TKey, TValue>(name);
        if (services.Select(static service => service.ImplementationInstance).OfType<Place>()
            .FirstOrDefault(place => place.Name == name && place.Group != group) is { } other)
        {
            throw new ArgumentException($"Group '{other.Group}' has a dictionary '{name}' too; rename one.", nameof(name));
        }

        if (!services.Any(service => Equals(service.ServiceKey, group)
            && (service.ServiceType == typeof(RaftClient) || service.ServiceType == typeof(KeyedClients))))
        {
            services.AddRaftGroup(group, static changes => new KeyValueStateMachine(changes));
        }

        services.AddSingleton(new Place(name, group)).AddKeyedSingleton<IReplicatedDictionary<TKey, TValue>>(
            name, (provider, _) => new ReplicatedDictionary<TKey, TValue>(ClientOf(provider, name, group), format));
    }

    /// <summary>Adds a <see cref="DictionaryFollower"/>.</summary>
    internal static void Follow(
        IServiceCollection services,
        string name,
        string group,
        bool holdsUpStart,
        Func<IServiceProvider, KeyValueCopy, CancellationToken, Task> changed) =>
        services.AddSingleton<IHostedService>(provider => new DictionaryFollower(
            ClientOf(provider, name, group),
            name,
            holdsUpStart,
            (copy, stopping) => changed(provider, copy, stopping),
            provider.GetRequiredService<ILogger<DictionaryFollower>>()));

    /// <summary>A dictionary lives in one slot, so that it has transactions and one order of changes there too.</summary>
    private static RaftClient ClientOf(IServiceProvider provider, string name, string group) =>
        provider.GetKeyedService<KeyedClients>(group)?.For(name) ?? provider.GetRequiredKeyedService<RaftClient>(group);

    private sealed record Place(string Name, string Group);

    /// <summary>A dictionary that may be meant where only its types are named.</summary>
    private sealed record Candidate<TKey, TValue>(string Name);
}
