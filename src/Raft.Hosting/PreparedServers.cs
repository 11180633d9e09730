using Akka.Actor.Setup;
using Akka.Configuration;
using Akka.Event;
using Akka.Hosting;
using Akka.Remote;
using Microsoft.Extensions.Hosting;
using Raft.Actors.Common.Logging;
using Raft.Actors.Transport;

namespace Raft.Hosting;

/// <summary>
/// The startup sequence shared by all hosting modes: validates each group's settings and directory, opens the storage, and
/// starts the servers in an actor system that is created here or by Akka.Hosting.
/// </summary>
internal sealed class PreparedServers : IDisposable
{
    private readonly RuntimeSettings _settings;
    private readonly List<Action<ActorSystem>> _servers;
    private readonly RaftStorage? _storage;
    private bool _isStorageOwnedBySystem;

    /// <exception cref="RaftConfigurationException">A setting is invalid, or the storage cannot be opened.</exception>
    public PreparedServers(RuntimeSettings settings)
    {
        _settings = settings;
        _servers = settings.IsClientOnly
            ? []
            : [.. settings.Builder.Groups.Select(group => group.Prepare(settings))];
        if (!settings.IsClientOnly)
        {
            DictionaryLists.Check(settings);
            RenamedGroups.Check(settings);
            _storage = RaftStorage.Open(settings.Config);
        }
    }

    /// <summary>Starts the servers in a dedicated actor system. If that fails, nothing is left running.</summary>
    /// <param name="settings">The runtime's settings.</param>
    /// <param name="logging">The logging setup; see <see cref="SetupOf"/>.</param>
    public static RaftRuntime StartOwnSystem(RuntimeSettings settings, Setup? logging) => settings.WithSettingPaths(() =>
    {
        Remoting.RequireProtection(settings.Config);
        using var prepared = new PreparedServers(settings);
        var system = prepared.CreateSystem(logging);
        try
        {
            return prepared.Start(system);
        }
        catch
        {
            // Release the port and the files, so that the caller can try again.
            system.Terminate().Wait();
            throw;
        }
    });

    /// <summary>
    /// Creates the Akka setup of an actor system. Loggers specified in the configuration take precedence over
    /// <paramref name="logging"/>.
    /// </summary>
    /// <param name="config">The system's configuration.</param>
    /// <param name="logging">
    /// A <c>LoggerFactorySetup</c>, an <see cref="ApplicationLog"/>, or null for Akka's default.
    /// </param>
    public static ActorSystemSetup SetupOf(Config config, Setup? logging)
    {
        var logger = logging is ApplicationLog ? typeof(ApplicationLog.Forwarder) : typeof(RateLimitingLogger);
        var bootstrap = BootstrapSetup.Create();
        return logging is null
            ? ActorSystemSetup.Create(bootstrap.WithConfig(config), BriefAbsenceFilter.CreateSetup())
            : ActorSystemSetup.Create(
                bootstrap.WithConfig(config.WithFallback($"akka.loggers = [\"{logger.AssemblyQualifiedName}\"]")), logging);
    }

    /// <summary>Adds the settings and the storage to the application's actor system, before it is created.</summary>
    public void AddTo(AkkaConfigurationBuilder application)
    {
        application.AddHocon(_settings.Config, HoconAddMode.Prepend).AddSetup(new ValidatedKeys());
        if (_storage is not null)
        {
            _storage.AddTo(application.Setups);
            application.AddHocon(_storage.Config, HoconAddMode.Prepend);
        }
    }

    public RaftRuntime Start(ActorSystem system)
    {
        _storage?.ReleaseWith(system);
        _isStorageOwnedBySystem = true;
        if (_settings.OwnAddress is { } localAddress && localAddress.System != system.Name)
        {
            throw new RaftConfigurationException(
                $"raft.servers lists this server at {localAddress}, but its actor system is named '{system.Name}', so the others "
                + "cannot reach it; pass the name of AddAkka to UseApplicationActorSystem, and use it in full addresses");
        }

        if (_storage is not null)
        {
            RecordDictionaries(system);
        }

        foreach (var start in _servers)
        {
            start(system);
        }

        if (_settings.Local is { TemporaryDirectory: null })
        {
            Logging.GetLogger(system, typeof(PreparedServers)).Info(
                "Started a single local Raft server, because the environment is {Environment} and Raft:Servers is not set. "
                + "Its data is not replicated",
                Environments.Development);
        }

        return new RaftRuntime(_settings, system);
    }

    /// <summary>Releases the storage, unless an actor system has taken ownership of it.</summary>
    public void Dispose()
    {
        if (!_isStorageOwnedBySystem)
        {
            _storage?.Dispose();
        }
    }

    private static IEnumerable<Exception> ChainOf(Exception? failure)
    {
        for (; failure is not null; failure = failure.InnerException)
        {
            yield return failure;
        }
    }

    private void RecordDictionaries(ActorSystem system)
    {
        try
        {
            DictionaryLists.Record(_settings);
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // A server must start on a full disk, so that data can be deleted.
            Logging.GetLogger(system, typeof(PreparedServers)).Warning(
                "Failed to record the groups of the dictionaries, and tries again at the next start: {Reason}", failure.Message);
        }
    }

    private ActorSystem CreateSystem(Setup? logging)
    {
        var name = _settings.IsClientOnly ? "raft-client" : _settings.OwnAddress?.System ?? _settings.Builder.SystemName;
        var setup = SetupOf(_settings.Config, logging).And(new ValidatedKeys());
        try
        {
            return ActorSystem.Create(name, _storage?.Apply(setup) ?? setup);
        }
        catch (Exception failure) when (
            (RaftConfigurationException.FindIn(failure)
                ?? ChainOf(failure).FirstOrDefault(static inner => inner is RemoteTransportException)) is { } cause)
        {
            // Akka.NET wraps the exception that names the setting in several of its own.
            throw new RaftConfigurationException(cause.Message, failure);
        }
    }
}
