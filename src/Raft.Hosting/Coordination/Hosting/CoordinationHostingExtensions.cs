using Microsoft.Extensions.DependencyInjection;
using Raft.Actors.Client;
using Raft.Coordination.Client;

namespace Raft.Coordination.Hosting;

/// <summary>Locks and leases in a host that uses Akka.Hosting.</summary>
public static class CoordinationHostingExtensions
{
    /// <summary>
    /// Lets <see cref="CoordinationClient"/> be injected. It uses the injected <see cref="RaftClient"/>, or with a group's name
    /// the one of that group: see <c>AddRaftClient</c> and <c>AddRaftServer</c> of Raft.Hosting. When all services of the host
    /// have stopped, it gives back what is still held.
    /// </summary>
    /// <param name="services">The services.</param>
    /// <param name="group">The name of the group, or of a partitioned state; null: the only group.</param>
    /// <param name="settings">How this process holds what it acquires; null: the defaults.</param>
    public static IServiceCollection AddRaftCoordination(
        this IServiceCollection services, string? group = null, CoordinationSettings? settings = null)
    {
        services.AddSingleton(provider => new CoordinationService(() =>
            group is null ? new CoordinationClient(provider.GetRequiredService<RaftClient>(), settings)
            : provider.GetKeyedService<KeyedClients>(group) is { } slots ? new CoordinationClient(slots.For, settings)
            : new CoordinationClient(provider.GetRequiredKeyedService<RaftClient>(group), settings)));
        services.AddHostedService(static provider => provider.GetRequiredService<CoordinationService>());
        return services.AddSingleton(static provider => provider.GetRequiredService<CoordinationService>().Client);
    }
}
