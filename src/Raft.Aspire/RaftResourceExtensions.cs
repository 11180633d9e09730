using System.Net;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Microsoft.Extensions.DependencyInjection;
using Raft.Aspire;

namespace Raft.Hosting;

/// <summary>Extension methods that run Raft groups in an Aspire app host (docs/guide/hosting.md).</summary>
public static class RaftResourceExtensions
{
    /// <summary>
    /// Runs several instances of a project on the local machine, as the servers of every group that the project registers
    /// with <c>services.AddRaft</c>.
    /// </summary>
    /// <typeparam name="TProject">
    /// The project to run. Its launch profile is ignored, because all servers would bind the same ports.
    /// </typeparam>
    /// <param name="builder">The app host's builder.</param>
    /// <param name="name">The prefix of the resource names.</param>
    /// <param name="servers">
    /// The number of servers; at least 1, and 3 by default. A group persists its membership, so delete its data after
    /// changing this number.
    /// </param>
    /// <param name="firstPort">
    /// The Raft port of the first server, 4051 by default. The other servers use consecutive ports.
    /// </param>
    /// <param name="healthPath">
    /// The path of the project's health check, <c>/health</c> by default; <see langword="null"/> if the project has none or
    /// serves no HTTP.
    /// </param>
    /// <returns>
    /// The server resources, for further configuration. Never make one wait for another: none becomes healthy until all are
    /// running. Another project may wait for them, with <c>WithReference(server).WaitFor(server)</c> for each.
    /// </returns>
    /// <exception cref="ArgumentException">A number is out of range, or another resource uses one of the ports.</exception>
    /// <exception cref="NotSupportedException">The app host is in publish mode.</exception>
    /// <remarks>
    /// The resources are named <c>{name}-1</c>, <c>{name}-2</c>, … and have the server ids <c>n1</c>, <c>n2</c>, …. Their
    /// data is stored in <c>data/{name}</c> in the app host's directory. A server that crashes after it was healthy is
    /// restarted.
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.AddRaftGroup&lt;Projects.Shop&gt;("shop");
    /// </code>
    /// </example>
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
                $"Group '{name}' cannot be published: its servers would have no persistent disks or stable names, and would "
                + "lose their data. Add it only if builder.ExecutionContext.IsRunMode, and deploy it as a StatefulSet.");
        }

        var all = Enumerable.Range(1, servers).Select(number => (Number: number, Port: firstPort + number - 1)).ToArray();
        if (builder.Resources.FirstOrDefault(resource => resource.Annotations.OfType<EndpointAnnotation>()
            .Any(endpoint => all.Any(server => server.Port == endpoint.Port))) is { } other)
        {
            throw new ArgumentException(
                $"Group '{name}' needs the ports {firstPort} to {all[^1].Port}, but '{other.Name}' uses one of them; choose "
                    + "other ports.",
                nameof(firstPort));
        }

        // A single value replaces the project's own server list, whereas indexed keys would be merged with it.
        var list = string.Join(',', all.Select(static server => $"n{server.Number}@127.0.0.1:{server.Port}"));
        builder.Services.AddHostedService<ServerRestarter>();
        return [.. all.Select(server => Add(server.Number, server.Port))];

        IResourceBuilder<ProjectResource> Add(int number, int port)
        {
            var server = builder.AddProject<TProject>($"{name}-{number}", static project => project.ExcludeLaunchProfile = true)
                .WithAnnotation(new RaftServerAnnotation())
                .WithHttpEndpoint()

                // The port is not proxied: the group stores this address in its log, and Akka.Remote accepts only messages
                // addressed to the one it listens on.
                .WithEndpoint(port, port, scheme: "tcp", name: "raft", isProxied: false)
                .WithEnvironment("Raft__ServerId", "n" + number)
                .WithEnvironment("Raft__Servers", list)
                .WithEnvironment("Raft__Storage__Directory", Path.Combine(builder.AppHostDirectory, "data", name))
                .WithEnvironment("Raft__AutoInit", "true")
                .WithEnvironment("DOTNET_ENVIRONMENT", builder.Environment.EnvironmentName)

                // Aspire kills a process about 12 s after SIGTERM. Leadership is transferred only after the hosted services
                // have stopped, which may take 30 s by default.
                .WithEnvironment("DOTNET_SHUTDOWNTIMEOUTSECONDS", "5");
            return healthPath is null ? server : server.WithHttpHealthCheck(healthPath);
        }
    }
}
