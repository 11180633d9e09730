using System.Net;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;

namespace Raft.Aspire;

/// <summary>Raft groups in Aspire's app host (docs/aspire.md).</summary>
public static class RaftResourceExtensions
{
    /// <summary>
    /// Runs a project several times on this machine, as the resources <c>{name}-1</c>, <c>{name}-2</c>, … with the server ids
    /// <c>n1</c>, <c>n2</c>, … They are the servers of all groups that the project adds by <c>services.AddRaft</c>. Their
    /// data is in <c>data/{name}</c> beside the app host's project. A server that was healthy and dies starts again.
    /// </summary>
    /// <typeparam name="TProject">The project. Its launch profile is not used: all servers would ask for its ports.</typeparam>
    /// <param name="builder">The app host.</param>
    /// <param name="name">The beginning of the resources' names.</param>
    /// <param name="servers">How many; at least 1. A group remembers its members: delete its data after a change.</param>
    /// <param name="firstPort">The port at which the others reach the first server; the next servers have the next ports.</param>
    /// <param name="healthPath">The project's path for health checks; null if it has none, or serves no HTTP.</param>
    /// <returns>The servers, for further settings. Never let one wait for another: none is healthy before all run.</returns>
    /// <exception cref="ArgumentException">A number is out of range, or another resource has one of the ports.</exception>
    /// <exception cref="NotSupportedException">The app host publishes, and does not run.</exception>
    public static IReadOnlyList<IResourceBuilder<ProjectResource>> AddRaftGroup<TProject>(
        this IDistributedApplicationBuilder builder,
        [ResourceName] string name,
        int servers = 3,
        int firstPort = 4051,
        string? healthPath = "/health")
        where TProject : IProjectMetadata, new()
    {
        ArgumentNullException.ThrowIfNull(builder);
        ArgumentException.ThrowIfNullOrEmpty(name);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(servers);
        ArgumentOutOfRangeException.ThrowIfNegativeOrZero(firstPort);
        ArgumentOutOfRangeException.ThrowIfGreaterThan(firstPort, IPEndPoint.MaxPort - servers + 1);
        if (!builder.ExecutionContext.IsRunMode)
        {
            throw new NotSupportedException(
                $"Group '{name}' cannot be published: its servers would have no lasting disks and names, and lose their data. "
                + "Add it only if builder.ExecutionContext.IsRunMode, and deploy it as a StatefulSet.");
        }

        var all = Enumerable.Range(1, servers).Select(number => (Number: number, Port: firstPort + number - 1)).ToArray();
        if (builder.Resources.FirstOrDefault(resource => resource.Annotations.OfType<EndpointAnnotation>()
            .Any(endpoint => all.Any(server => server.Port == endpoint.Port))) is { } other)
        {
            throw new ArgumentException(
                $"Group '{name}' needs the ports {firstPort} to {all[^1].Port}, and '{other.Name}' has one; choose others.",
                nameof(firstPort));
        }

        // As one value it replaces the project's own list. Single keys would be added to that.
        var list = string.Join(',', all.Select(static server => $"n{server.Number}@127.0.0.1:{server.Port}"));
        builder.Services.AddHostedService<ServerRestarter>();
        return [.. all.Select(server => Add(server.Number, server.Port))];

        IResourceBuilder<ProjectResource> Add(int number, int port)
        {
            var server = builder.AddProject<TProject>($"{name}-{number}", static project => project.ExcludeLaunchProfile = true)
                .WithAnnotation(new RaftServerAnnotation())
                .WithHttpEndpoint()

                // The group keeps this address in its log, and Akka.Remote takes only messages to the one at which it listens.
                .WithEndpoint(port, port, scheme: "tcp", name: "raft", isProxied: false)
                .WithEnvironment("Raft__ServerId", "n" + number)
                .WithEnvironment("Raft__Servers", list)
                .WithEnvironment("Raft__Storage__Directory", Path.Combine(builder.AppHostDirectory, "data", name))
                .WithEnvironment("DOTNET_ENVIRONMENT", builder.Environment.EnvironmentName)

                // Aspire kills some 12 s after SIGTERM. A leader hands over after the services, which may take 30 s by default.
                .WithEnvironment("DOTNET_SHUTDOWNTIMEOUTSECONDS", "5");
            return healthPath is null ? server : server.WithHttpHealthCheck(healthPath);
        }
    }
}
