using System.Reflection;
using System.Text;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Options;
using Raft.Actors.Serialization.Json;
using Raft.Collections.StateMachine;

namespace Raft.Hosting.Dictionaries;

/// <summary>
/// Finds what a renamed property of an options type leaves in its section: a shared setting that no options type reads, together
/// with a property that no source sets.
/// </summary>
/// <param name="provider">The host's container.</param>
/// <param name="services">Its registrations, which show the options types that are bound to the configuration.</param>
internal sealed class RenamedSettings(IServiceProvider provider, IServiceCollection services)
{
    private readonly ReplicatedConfigurationProvider[] _sources = [.. provider.GetServices<ReplicatedConfigurationProvider>()];

    /// <summary>Returns whether a type may be the application's, so that a release can rename its properties.</summary>
    public static bool Covers(Type type) => type.Namespace?.Split('.')[0] is not ("System" or "Microsoft");

    /// <summary>Describes a property that may have been renamed, with the remedies; null if there is none.</summary>
    /// <param name="type">The options type.</param>
    /// <param name="reads">The reads that have bound a value of it.</param>
    public string? Find(Type type, SettingReads reads)
    {
        var unbound = _sources.SelectMany(static source => source.InheritedKeys)
            .Where(key => reads.FindUnbound(key) is not null)
            .ToList();
        return unbound is [] || provider.GetService<IConfiguration>() is not { } configuration
            ? null
            : new SettingReads { IsProbe = true }.Record(() => Find(type, reads, unbound, configuration));
    }

    /// <summary>Returns a type and the application's types that it contains, at any depth.</summary>
    private static List<Type> FindNested(Type root)
    {
        List<Type> types = [root];
        for (var i = 0; i < types.Count; i++)
        {
            var type = types[i];
            var properties = Covers(type) && !type.IsArray ? type.GetProperties().Select(static one => one.PropertyType) : [];
            var parts = properties.Concat(type.GenericTypeArguments).Append(type.GetElementType()).OfType<Type>();
            types.AddRange([.. parts.Except(types)]);
        }

        return types.FindAll(Covers);
    }

    // A later source hides a shared setting from the binder.
    private static bool IsInEffect(string key, IConfiguration configuration)
    {
        var reads = new SettingReads();
        reads.Record(() => configuration[key]);
        return reads.Contains(key);
    }

    private string? Find(Type type, SettingReads reads, List<string> unbound, IConfiguration configuration)
    {
        var types = FindNested(type);
        var removed = types.SelectMany(static one => one.GetCustomAttributes<RemovedPropertyAttribute>())
            .Select(static attribute => attribute.Name)
            .ToHashSet(StringComparer.OrdinalIgnoreCase);
        var computed = types.SelectMany(static one => one.GetProperties())
            .GroupBy(static property => property.Name)
            .Where(static named => named.All(static one => !one.CanWrite && ValueModel.BackingFieldOf(one) is null))
            .Select(static named => named.Key)
            .ToHashSet();
        var unset = reads.Properties.FirstOrDefault(
            path => !computed.Contains(ConfigurationPath.GetSectionKey(path)) && !configuration.GetSection(path).Exists());
        var suspects = unbound.FindAll(key => !removed.Contains(NameOf(key)) && IsInEffect(key, configuration));
        if (unset is null || suspects is [])
        {
            return null;
        }

        var others = BindAllTypes();
        return suspects.Find(key => !others.Contains(key)) is { } setting
            ? $"'{type.Name}' has no property for the shared setting '{KeySpelling.Format(Encoding.UTF8.GetBytes(setting))}', "
                + $"and nothing sets '{unset}', which would read as its default. If the property was renamed, give it "
                + $"[ConfigurationKeyName(\"{NameOf(setting)}\")], or move the setting with 'raftctl kv put' and 'raftctl kv "
                + $"delete'. Otherwise delete the setting, give the type [RemovedProperty(\"{NameOf(setting)}\")], or set "
                + $"'{unset}' in any source"
            : null;

        string NameOf(string key) => ConfigurationPath.GetSectionKey(reads.FindUnbound(key)!);
    }

    /// <summary>Returns what all options types read, because several may share a section.</summary>
    private SettingReads BindAllTypes()
    {
        var factories = services.Select(static service => service.ServiceType)
            .Where(static type => type.IsConstructedGenericType
                && type.GetGenericTypeDefinition() == typeof(IOptionsChangeTokenSource<>))
            .Select(static type => type.GenericTypeArguments[0])
            .Where(Covers)
            .Distinct()
            .Select(type => provider.GetService(typeof(IOptionsFactory<>).MakeGenericType(type)))
            .OfType<IBoundOptionsFactory>();
        var reads = new SettingReads { IsProbe = true };
        return reads.Record(() =>
        {
            factories.ToList().ForEach(static factory => factory.BindAll());
            return reads;
        });
    }
}
