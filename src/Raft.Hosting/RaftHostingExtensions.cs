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
    /// single local server runs if no server is configured, and keeps its data between runs.
    /// <para>In the section <c>Raft</c>, white space around a value is ignored, and so is the case of a choice. A
    /// <c>host:port</c> gets the scheme of the process's transport, such as <c>akka.ssl.tcp</c> with TLS.</para>
    /// <para>Under build-time OpenAPI generation, <c>dotnet ef</c>, the Swashbuckle CLI and NSwag, the settings are ignored, no
    /// port or file is opened, and every request times out.</para>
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
}
