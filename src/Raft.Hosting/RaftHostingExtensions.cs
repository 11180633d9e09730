using Akka.Hosting;
using Microsoft.Extensions.DependencyInjection;

namespace Raft.Hosting;

/// <summary>Runs Raft in a .NET host, such as a worker service or an ASP.NET Core application (docs/guide/hosting.md).</summary>
public static class RaftHostingExtensions
{
    /// <summary>
    /// Adds the groups that the builder declares to the host, configured from the section <c>Raft</c>, and registers their
    /// clients, health checks, metrics and traces. If the host also calls <c>AddAkka</c>, that actor system gets the
    /// persistence plugins, Akka leases and registry entries. Further calls add to the same builder.
    /// </summary>
    /// <param name="services">The host's services.</param>
    /// <param name="configure">Declares groups, dictionaries, locks and so on. It is called immediately.</param>
    /// <returns>The same service collection, for chaining.</returns>
    /// <remarks>
    /// The servers start before the hosted services, and stop after them and after the application's actor system. An invalid
    /// setting fails the host's startup with a <see cref="RaftConfigurationException"/>. In the Development environment, a
    /// single local server runs if no server is configured.
    /// </remarks>
    /// <example>
    /// <code>
    /// builder.Services.AddRaft(raft => raft.AddGroup&lt;Warehouse&gt;("stock").AddLocks());
    /// </code>
    /// </example>
    public static IServiceCollection AddRaft(this IServiceCollection services, Action<RaftBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(services);
        ArgumentNullException.ThrowIfNull(configure);
        var builder = services.GetOrAddBuilder();
        configure(builder);
        RescueMode.AddIfRequested(services, builder);
        if (builder.UsesApplicationActorSystem)
        {
            DeferredShutdownAkkaService.AddTo(services);
        }

        return services;
    }

    /// <summary>
    /// Adds the groups that the builder declares from inside <c>AddAkka</c>, or from <c>ConfigureAkka</c> of
    /// Akka.Hosting.TestKit. The service provider has been built by then, so clients cannot be injected: use
    /// <c>IRequiredActor&lt;TStateMachine&gt;</c> or <see cref="RaftRuntime.Of"/>. The servers stop right after this actor
    /// system.
    /// </summary>
    /// <param name="akka">
    /// The builder of the application's actor system. Call this method before your own <c>WithActors</c>.
    /// </param>
    /// <param name="provider">The host's services, for its configuration, environment and loggers.</param>
    /// <param name="configure">Declares groups, dictionaries, locks and so on.</param>
    /// <returns>The same Akka builder, for chaining.</returns>
    /// <exception cref="RaftConfigurationException">A setting is invalid, or the host starts Raft a second time.</exception>
    /// <example>
    /// <code>
    /// builder.Services.AddAkka("shop", (akka, provider) => akka.WithRaft(provider, raft => raft.AddPersistence()));
    /// </code>
    /// </example>
    public static AkkaConfigurationBuilder WithRaft(
        this AkkaConfigurationBuilder akka, IServiceProvider provider, Action<RaftBuilder> configure)
    {
        ArgumentNullException.ThrowIfNull(akka);
        ArgumentNullException.ThrowIfNull(provider);
        ArgumentNullException.ThrowIfNull(configure);
        var builder = new RaftBuilder(services: null);
        configure(builder);
        var hosted = new HostedRuntime(builder, provider);

        // Register the shutdown first, so that the servers stop even if a later startup step fails.
        hosted.Configure(akka.WithActors((system, _) => hosted.StopAfter(system)));
        foreach (var check in RaftHealthCheck.AllOf(builder))
        {
            akka.WithHealthCheck(
                check.Name, (_, _, cancellationToken) => check.RunAsync(hosted.Runtime, cancellationToken),
                check.Failure, check.Tags);
        }

        return akka;
    }
}
