using System.Collections.Concurrent;
using Akka.Actor.Setup;
using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Client;

namespace Raft.Hosting;

/// <summary>
/// The clients of a host's groups, by the groups' names. It is among the setups of the actor system's builder, because a builder
/// keeps nothing else of ours. A client starts when the system does, or earlier if a service asks for it: the constructor of a
/// background service runs before the system's actors start.
/// </summary>
internal sealed class HostedClients : Setup
{
    private readonly ConcurrentDictionary<string, Func<ActorSystem, RaftClientSettings>> _settings = new(StringComparer.Ordinal);
    private readonly ConcurrentDictionary<string, Lazy<RaftClient>> _started = new(StringComparer.Ordinal);
    private string? _unnamed;

    public static HostedClients Of(AkkaConfigurationBuilder builder)
    {
        if (builder.Setups.OfType<HostedClients>().FirstOrDefault() is { } known)
        {
            return known;
        }

        var clients = new HostedClients();
        builder.AddSetup(clients);
        return clients;
    }

    public static HostedClients Of(IServiceProvider provider) => Of(provider.GetRequiredService<AkkaConfigurationBuilder>());

    /// <summary>Adds a client that can be started.</summary>
    /// <param name="group">The group's name.</param>
    /// <param name="isUnnamed">Whether it is the one that is meant where no group is named.</param>
    /// <param name="settings">Its settings, once the actor system has an address.</param>
    public void Add(string group, bool isUnnamed, Func<ActorSystem, RaftClientSettings> settings)
    {
        if (!_settings.TryAdd(group, settings))
        {
            throw new ArgumentException($"The host has a client of group '{group}' already.", nameof(group));
        }

        _unnamed ??= isUnnamed ? group : null;
    }

    public RaftClient Start(ActorSystem system, string group) => _started.GetOrAdd(
        group, name => new Lazy<RaftClient>(() => RaftClient.Start(system, _settings[name](system)))).Value;

    /// <summary>The client of a group.</summary>
    /// <exception cref="InvalidOperationException">The host has none.</exception>
    public RaftClient Named(IServiceProvider provider, string group) => _settings.ContainsKey(group)
        ? Start(provider.GetRequiredService<ActorSystem>(), group)
        : throw new InvalidOperationException(
            $"The host has no client of group '{group}', only of {string.Join(", ", _settings.Keys.Order())}; "
            + $"add WithRaft(\"{group}\", …) or WithRaftClient(\"{group}\", …) to the actor system, or correct the name.");

    /// <summary>The client that is meant where no group is named, or one that the application has registered itself.</summary>
    public RaftClient Unnamed(IServiceProvider provider) => _unnamed is { } group
        ? Named(provider, group)
        : new RaftClient(provider.GetRequiredService<IRequiredActor<RaftClient>>().ActorRef);
}
