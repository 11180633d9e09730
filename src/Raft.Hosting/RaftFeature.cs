using Akka.Configuration;
using Akka.Hosting;

namespace Raft.Hosting;

/// <summary>
/// The startup hooks through which another package, such as Raft.Persistence, extends a <see cref="RaftRuntime"/>.
/// </summary>
/// <param name="name">The name of the builder method that adds the feature, for error messages.</param>
internal abstract class RaftFeature(string name)
{
    public string Name => name;

    /// <summary>
    /// The feature's default settings for the servers' actor system. Keys that it defines below <c>raft</c> are accepted as
    /// known settings.
    /// </summary>
    public virtual Config Defaults => Config.Empty;

    /// <summary>The records that declare those settings.</summary>
    public virtual IEnumerable<Type> SettingsRecords => [];

    /// <summary>Whether the feature requires a host with Akka.Hosting.</summary>
    public virtual bool RequiresAkkaHosting => false;

    public virtual IEnumerable<RaftHealthCheck> HealthChecks => [];

    /// <summary>Rejects invalid settings and conflicts with other features, before anything starts.</summary>
    /// <exception cref="RaftConfigurationException">
    /// The configuration is invalid. The message names the remedy.
    /// </exception>
    public virtual void Validate(RaftBuilder builder, Config settings)
    {
    }

    /// <summary>Configures the application's actor system, before it is created.</summary>
    public virtual void Configure(AkkaConfigurationBuilder application, Config settings)
    {
    }

    /// <summary>Runs after the servers have started.</summary>
    /// <returns>A service for <see cref="RaftRuntime.Find{TService}"/>, or null.</returns>
    public virtual object? Start(RaftRuntime runtime) => null;
}
